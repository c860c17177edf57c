ALTER TABLE outbox.dispatch_schema ADD COLUMN revision integer NOT NULL DEFAULT 2;
