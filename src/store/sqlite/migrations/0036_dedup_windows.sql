ALTER TABLE main.dispatch_outbox ADD COLUMN dedup_until REAL;
ALTER TABLE main.dispatch_outbox ADD COLUMN kept_until REAL;
