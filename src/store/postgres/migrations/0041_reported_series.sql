ALTER TABLE outbox.dispatch_failing_series ADD last_seq bigint, ADD limit_s float8;
