ALTER TABLE outbox.dispatch_outbox ADD COLUMN first_due_at float8;
CREATE INDEX dispatch_first_due ON outbox.dispatch_outbox (coalesce(first_due_at, created_at))
  WHERE status = 'pending' AND (first_due_at IS NOT NULL OR source = 'scheduler');
