ALTER TABLE outbox.dispatch_runners ADD COLUMN priorities text;
