ALTER TABLE main.dispatch_outbox ADD COLUMN settled_attempt INTEGER;
