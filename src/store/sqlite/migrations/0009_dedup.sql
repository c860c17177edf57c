ALTER TABLE main.dispatch_outbox ADD COLUMN dedup_released INTEGER NOT NULL DEFAULT 0;
ALTER TABLE main.dispatch_outbox ADD COLUMN replaced_by TEXT;
ALTER TABLE main.dispatch_outbox ADD COLUMN traceparent TEXT;
