ALTER TABLE outbox.dispatch_outbox ADD limit_is_default integer;
