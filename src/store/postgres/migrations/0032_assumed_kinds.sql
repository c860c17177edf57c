ALTER TABLE outbox.dispatch_handler_kinds ADD is_assumed boolean NOT NULL DEFAULT false;
