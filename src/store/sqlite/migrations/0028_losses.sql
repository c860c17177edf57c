CREATE TABLE main.dispatch_past_holds (
  deliver_to TEXT,
  kind TEXT,
  ordering_key TEXT,
  began_at REAL NOT NULL,
  ended_at REAL NOT NULL
) STRICT;
