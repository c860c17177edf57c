ALTER TABLE main.dispatch_outbox ADD COLUMN lost_attempt INTEGER;
CREATE TABLE main.dispatch_aside_lanes (
  kind TEXT NOT NULL, deliver_to TEXT NOT NULL, terms INTEGER, wakes_at REAL, PRIMARY KEY (kind, deliver_to)
) STRICT, WITHOUT ROWID;
