ALTER TABLE main.dispatch_outbox ADD COLUMN refunds INTEGER;
ALTER TABLE main.dispatch_outbox ADD COLUMN was_due_at REAL;
