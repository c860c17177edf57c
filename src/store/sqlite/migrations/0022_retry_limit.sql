ALTER TABLE main.dispatch_outbox ADD COLUMN retry_limit TEXT;
