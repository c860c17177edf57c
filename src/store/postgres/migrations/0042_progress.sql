CREATE TABLE outbox.dispatch_progress (
  seq bigint PRIMARY KEY,
  at float8 NOT NULL,
  value text NOT NULL
) WITH (vacuum_truncate = false);
