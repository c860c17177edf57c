ALTER TABLE main.dispatch_outbox ADD COLUMN ready INTEGER NOT NULL DEFAULT 1 CONSTRAINT ready_is_0_or_1 CHECK (ready IN (0, 1));

CREATE TABLE main.dispatch_holds (
  id INTEGER PRIMARY KEY,
  deliver_to TEXT,
  kind TEXT,
  ordering_key TEXT,
  note TEXT,
  created_at REAL NOT NULL,
  ends_at REAL,
  actor TEXT NOT NULL,
  CONSTRAINT created_at_is_finite CHECK (abs(created_at) <= 1e15),
  CONSTRAINT ends_at_is_finite CHECK (abs(ends_at) <= 1e15)
) STRICT;

CREATE TABLE main.dispatch_destinations (
  deliver_to TEXT NOT NULL PRIMARY KEY,
  due_at REAL,
  flight INTEGER NOT NULL DEFAULT 0,
  failures INTEGER NOT NULL DEFAULT 0,
  failed_at REAL,
  open_until REAL,
  wake_at REAL AS (max(due_at, coalesce(open_until, due_at))),
  CONSTRAINT failures_is_not_negative CHECK (failures >= 0)
) STRICT, WITHOUT ROWID;

CREATE TABLE main.dispatch_told (
  topic TEXT NOT NULL PRIMARY KEY,
  text TEXT NOT NULL,
  since REAL NOT NULL,
  told_at REAL NOT NULL
) STRICT, WITHOUT ROWID;

UPDATE main.dispatch_outbox SET ready = 0
WHERE status IN ('pending', 'delivering') AND ordering_key IS NOT NULL AND seq NOT IN (
  SELECT min(seq) FROM main.dispatch_outbox
  WHERE status IN ('pending', 'delivering') GROUP BY ordering_key);
INSERT INTO main.dispatch_destinations (deliver_to, due_at, flight)
SELECT deliver_to, min(next_attempt_at) FILTER (WHERE ready = 1),
  count(*) FILTER (WHERE status = 'delivering')
FROM main.dispatch_outbox WHERE status IN ('pending', 'delivering') GROUP BY deliver_to;
