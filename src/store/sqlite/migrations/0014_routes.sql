ALTER TABLE main.dispatch_outbox ADD COLUMN backoff_until REAL;
ALTER TABLE main.dispatch_destinations ADD COLUMN route TEXT;

CREATE TABLE main.dispatch_routes (
  kind TEXT NOT NULL PRIMARY KEY,
  has_circuit INTEGER NOT NULL,
  fallback_after_s REAL,
  applied_to INTEGER
) STRICT, WITHOUT ROWID;

CREATE TABLE main.dispatch_fallbacks (
  seq INTEGER PRIMARY KEY,
  due_at REAL NOT NULL,
  late_at REAL,
  copy_id TEXT
) STRICT;

-- Tells `carryOverSql` that no runner has stored its routes yet. The first runner clears it.
INSERT INTO main.dispatch_routes (kind, has_circuit, applied_to)
SELECT '', FALSE, 9007199254740991 WHERE EXISTS (SELECT 1 FROM main.dispatch_outbox);
