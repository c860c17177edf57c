ALTER TABLE main.dispatch_outbox ADD COLUMN limit_is_default INTEGER;
