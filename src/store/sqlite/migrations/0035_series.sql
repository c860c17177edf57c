ALTER TABLE main.dispatch_outbox ADD COLUMN spare_lease_s REAL;
ALTER TABLE main.dispatch_outbox ADD COLUMN outdated_copy_id TEXT;
CREATE TABLE main.dispatch_failing_series (
  dedup_key TEXT NOT NULL PRIMARY KEY,
  down_since REAL,
  first_seq INTEGER NOT NULL,
  failing_s REAL NOT NULL,
  failed_at REAL NOT NULL,
  dead_token TEXT
) STRICT, WITHOUT ROWID;
