ALTER TABLE outbox.dispatch_outbox ADD outdated_copy_id text COLLATE "C";
CREATE TABLE outbox.dispatch_failing_series (
  dedup_key text COLLATE "C" PRIMARY KEY,
  down_since float8,
  first_seq bigint NOT NULL,
  failing_s float8 NOT NULL,
  failed_at float8 NOT NULL,
  dead_token text
);
