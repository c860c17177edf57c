ALTER TABLE main.dispatch_outbox ADD COLUMN first_due_at REAL;
