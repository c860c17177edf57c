ALTER TABLE outbox.dispatch_outbox ADD COLUMN backoff_until float8;
ALTER TABLE outbox.dispatch_destinations
  ADD COLUMN throttled_at float8, ADD COLUMN route text COLLATE "C";

CREATE TABLE outbox.dispatch_routes (
  kind text COLLATE "C" PRIMARY KEY,
  has_circuit boolean NOT NULL,
  fallback_after_s float8,
  applied_to bigint
);

CREATE TABLE outbox.dispatch_fallbacks (
  seq bigint PRIMARY KEY,
  due_at float8 NOT NULL,
  late_at float8,
  copy_id text COLLATE "C"
);
CREATE INDEX dispatch_late ON outbox.dispatch_fallbacks (late_at, seq) WHERE late_at IS NOT NULL;

-- Tells `carryOverSql` that no runner has stored its routes yet. The first runner clears it.
INSERT INTO outbox.dispatch_routes (kind, has_circuit, applied_to) VALUES ('', FALSE, 9007199254740991);
