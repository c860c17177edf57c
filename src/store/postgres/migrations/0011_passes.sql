CREATE TABLE outbox.dispatch_passes (
  token uuid PRIMARY KEY DEFAULT gen_random_uuid(),
  at float8 NOT NULL
);
