CREATE TABLE main.dispatch_progress (
  seq INTEGER PRIMARY KEY,
  at REAL NOT NULL,
  value TEXT NOT NULL
) STRICT;
