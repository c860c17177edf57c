-- For whoever asks whether it works: who delivers, what happened by the minute, since when a
-- destination fails. And for receivers that take one message at a time: when the last one was sent.

-- Who delivers from this database: each `run` from its first commit on, and the latest of those that
-- were started with --once.
--
--   holder     host, PID namespace, pid and process start time
--   once       1: `run --once`
--   since      when it began
--   claimed    `run --once`: whether anything was due
--   ended_at   `run`: null while it lives, and for ever if it was killed
--   version    of the program
--   path       where it looks for commands
CREATE TABLE main.dispatch_runners (
  id INTEGER PRIMARY KEY,
  holder TEXT NOT NULL UNIQUE,
  once INTEGER NOT NULL,
  since REAL NOT NULL,
  claimed INTEGER NOT NULL DEFAULT 0,
  ended_at REAL,
  version TEXT NOT NULL,
  path TEXT NOT NULL,

  CONSTRAINT once_is_0_or_1 CHECK (once IN (0, 1)),
  CONSTRAINT claimed_is_0_or_1 CHECK (claimed IN (0, 1)),
  CONSTRAINT since_is_finite CHECK (abs(since) <= 1e15),
  CONSTRAINT ended_at_is_finite CHECK (abs(ended_at) <= 1e15)
) STRICT;

-- The running totals as they were when a minute began in which something happened. What happened
-- between two rows happened in the minute of the first one.
--
--   at          epoch seconds, a whole minute; older than a day, one for a quarter of an hour
--   delivered   attempts that succeeded
--   failed      attempts that did not
--   died        dispatches that died
--   expired     dispatches that were not delivered in time
--   waiting     dispatches that were pending at the end of the previous row's period
CREATE TABLE main.dispatch_samples (
  at INTEGER NOT NULL PRIMARY KEY,
  delivered INTEGER NOT NULL,
  failed INTEGER NOT NULL,
  died INTEGER NOT NULL,
  expired INTEGER NOT NULL,
  waiting INTEGER NOT NULL DEFAULT 0
) STRICT;

-- Until when deaths are known to a person: `status` asks for nobody because of them.
ALTER TABLE main.dispatch_figures ADD COLUMN seen_until REAL;
-- How many dispatches were ever not delivered in time. `expired` falls when they are deleted.
ALTER TABLE main.dispatch_figures ADD COLUMN expired_ever INTEGER NOT NULL DEFAULT 0;
-- How many were pending at the end of the latest minute in dispatch_samples.
ALTER TABLE main.dispatch_figures ADD COLUMN pending_sampled INTEGER NOT NULL DEFAULT 0;

-- The first finds the newest dead letter of a reason. The second counts dead letters without
-- sorting them, and without reading the table, over which they lie scattered.
CREATE INDEX main.dispatch_dead ON dispatch_outbox (reason_code, updated_at)
  WHERE status = 'dead_letter';
CREATE INDEX main.dispatch_dead_to
  ON dispatch_outbox (reason_code, deliver_to, updated_at, expires_at, kind, ordering_key, status)
  WHERE status = 'dead_letter';

-- The first failure since the last success.
ALTER TABLE main.dispatch_destinations ADD COLUMN failing_since REAL;

-- Where `dispatch.pace` keeps starts apart: until when nothing more starts, and the latest start by
-- the clock that nobody can set. The walk of a claim goes by `next_at` from now on, so that nobody
-- pays for destinations whose next start is ahead.
ALTER TABLE main.dispatch_destinations ADD COLUMN paced_until REAL;
ALTER TABLE main.dispatch_destinations ADD COLUMN paced_boot TEXT;
ALTER TABLE main.dispatch_destinations ADD COLUMN paced_s REAL;
ALTER TABLE main.dispatch_destinations
  ADD COLUMN next_at REAL AS (max(wake_at, coalesce(paced_until, wake_at)));
DROP INDEX main.dispatch_wake;
CREATE INDEX main.dispatch_wake ON dispatch_destinations (flight, next_at);
CREATE INDEX main.dispatch_paced ON dispatch_destinations (paced_until)
  WHERE paced_until IS NOT NULL;

-- A receiver marks a dispatch as handled with one INSERT, which stands first in the transaction of
-- its own changes: they commit together, and the second time it is refused. NULL is the consumer
-- `default`. An entry that was begun and never done counts for a day: no SQL can see whether its
-- process lives.
CREATE VIEW main.dispatch_handled AS
SELECT dispatch_id, consumer FROM dispatch_inbox WHERE done_at IS NOT NULL;

CREATE TRIGGER main.dispatch_handled_enters INSTEAD OF INSERT ON dispatch_handled
BEGIN
  SELECT CASE
    WHEN done_at IS NOT NULL THEN RAISE(ABORT, 'dispatch: this message is handled already')
    WHEN begun_at > CAST(strftime('%s', 'now') AS REAL) - 86400
      THEN RAISE(ABORT, 'dispatch: somebody else handles this message now')
  END
  FROM dispatch_inbox
  WHERE consumer = coalesce(NEW.consumer, 'default') AND dispatch_id = NEW.dispatch_id;
  DELETE FROM dispatch_inbox
  WHERE consumer = coalesce(NEW.consumer, 'default') AND dispatch_id = NEW.dispatch_id;
  INSERT INTO dispatch_inbox (consumer, dispatch_id, begun_at, done_at)
  SELECT coalesce(NEW.consumer, 'default'), NEW.dispatch_id, at, at
  FROM (SELECT CAST(strftime('%s', 'now') AS REAL) AS at);
  SELECT RAISE(ABORT, 'dispatch: the mark was not written')
  WHERE NOT EXISTS (
    SELECT 1 FROM dispatch_inbox
    WHERE consumer = coalesce(NEW.consumer, 'default') AND dispatch_id = NEW.dispatch_id);
END;

-- Dispatches that are on their way to another database: set aside here, perhaps there already. Their
-- hold says where they go. It names the empty text, which no dispatch has.
--
--   hold    the row of dispatch_holds that says where they go
--   token   new each time that one is set aside; the other database decides once for each
ALTER TABLE main.dispatch_holds ADD COLUMN moving_to TEXT;
CREATE TABLE main.dispatch_moving (
  seq INTEGER PRIMARY KEY,
  hold INTEGER NOT NULL,
  token TEXT NOT NULL
) STRICT;

DROP VIEW main.dispatch_turn;
CREATE VIEW main.dispatch_turn AS
SELECT seq, waits_for, held_by, waits_for IS NULL AND held_by IS NULL AS may_go
FROM (
  SELECT
    o.seq,
    (
      SELECT p.seq FROM dispatch_outbox p INDEXED BY dispatch_line
      WHERE p.ordering_key = o.ordering_key
        AND p.ordering_key IS NOT NULL
        AND p.status IN ('pending', 'delivering')
        AND p.seq < o.seq
      ORDER BY p.seq
      LIMIT 1
    ) AS waits_for,
    coalesce(
      (SELECT m.hold FROM dispatch_moving m WHERE m.seq = o.seq),
      (
        SELECT h.id FROM dispatch_holds h
        WHERE (h.deliver_to IS NULL OR h.deliver_to = o.deliver_to)
          AND (h.kind IS NULL OR h.kind = o.kind)
          AND (h.ordering_key IS NULL OR h.ordering_key = o.ordering_key)
        ORDER BY h.id
        LIMIT 1
      )) AS held_by
  FROM dispatch_outbox o);

CREATE TRIGGER main.dispatch_moving_begins AFTER INSERT ON dispatch_moving
BEGIN
  UPDATE dispatch_outbox SET ready = 0 WHERE seq = NEW.seq AND ready = 1;
END;

CREATE TRIGGER main.dispatch_moving_ends AFTER DELETE ON dispatch_moving
BEGIN
  UPDATE dispatch_outbox SET ready = 1
  WHERE seq = OLD.seq
    AND ready = 0
    AND (SELECT may_go FROM dispatch_turn t WHERE t.seq = dispatch_outbox.seq);
END;
