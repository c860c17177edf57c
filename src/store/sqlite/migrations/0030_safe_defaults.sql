ALTER TABLE main.dispatch_handler_kinds ADD COLUMN is_assumed INTEGER NOT NULL DEFAULT 0;
ALTER TABLE main.dispatch_outbox ADD COLUMN refunds INTEGER;
ALTER TABLE main.dispatch_outbox ADD COLUMN was_due_at REAL;
