ALTER TABLE main.dispatch_destinations ADD COLUMN throttled_at REAL;
ALTER TABLE main.dispatch_destinations ADD COLUMN throttled_until REAL;

CREATE TABLE main.dispatch_lanes (
  kind TEXT NOT NULL,
  deliver_to TEXT NOT NULL,
  paced_until REAL NOT NULL,
  paced_boot TEXT,
  paced_s REAL,
  PRIMARY KEY (kind, deliver_to)
) STRICT, WITHOUT ROWID;
