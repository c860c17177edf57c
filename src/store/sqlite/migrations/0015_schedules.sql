CREATE TABLE main.dispatch_schedules (
  name TEXT NOT NULL PRIMARY KEY,
  last_at REAL,
  last_id TEXT,
  served TEXT NOT NULL
) STRICT, WITHOUT ROWID;
