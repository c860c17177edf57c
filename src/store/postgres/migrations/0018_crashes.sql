ALTER TABLE outbox.dispatch_outbox ADD settled_attempt integer;
