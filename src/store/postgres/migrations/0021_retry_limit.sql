ALTER TABLE outbox.dispatch_outbox ADD retry_limit text;
