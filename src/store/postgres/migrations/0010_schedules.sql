CREATE TABLE outbox.dispatch_schedules (
  name text COLLATE "C" PRIMARY KEY,
  last_at float8,
  last_id text COLLATE "C",
  served text NOT NULL
);
