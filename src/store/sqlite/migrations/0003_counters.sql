CREATE TABLE main.dispatch_figures (
  one INTEGER PRIMARY KEY DEFAULT 1,
  pending INTEGER NOT NULL DEFAULT 0,
  delivering INTEGER NOT NULL DEFAULT 0,
  delivered INTEGER NOT NULL DEFAULT 0,
  acked INTEGER NOT NULL DEFAULT 0,
  dead_letter INTEGER NOT NULL DEFAULT 0,
  expired INTEGER NOT NULL DEFAULT 0,
  open_circuits INTEGER NOT NULL DEFAULT 0,
  claims INTEGER NOT NULL DEFAULT 0,
  lag_sum_s REAL NOT NULL DEFAULT 0,
  lag_100ms INTEGER NOT NULL DEFAULT 0,
  lag_500ms INTEGER NOT NULL DEFAULT 0,
  lag_1s INTEGER NOT NULL DEFAULT 0,
  lag_5s INTEGER NOT NULL DEFAULT 0,
  lag_15s INTEGER NOT NULL DEFAULT 0,
  lag_1m INTEGER NOT NULL DEFAULT 0,
  lag_5m INTEGER NOT NULL DEFAULT 0,
  lag_15m INTEGER NOT NULL DEFAULT 0,
  lag_1h INTEGER NOT NULL DEFAULT 0,
  lag_6h INTEGER NOT NULL DEFAULT 0,
  lag_1d INTEGER NOT NULL DEFAULT 0,
  CONSTRAINT there_is_one_row CHECK (one = 1)
) STRICT;

CREATE TABLE main.dispatch_counters (
  kind TEXT NOT NULL,
  name TEXT NOT NULL,
  reason TEXT NOT NULL,
  n INTEGER NOT NULL,
  PRIMARY KEY (kind, name, reason),
  CONSTRAINT name_is_known CHECK (name IN ('attempts', 'dead_letters', 'dead'))
) STRICT, WITHOUT ROWID;

CREATE TABLE main.dispatch_kinds (kind TEXT NOT NULL PRIMARY KEY) STRICT, WITHOUT ROWID;

ALTER TABLE main.dispatch_destinations ADD COLUMN opened_at REAL;
UPDATE main.dispatch_destinations SET opened_at = coalesce(failed_at, open_until)
WHERE open_until IS NOT NULL;

-- Counts the existing messages and their history. The lag of past claims is not known.
INSERT INTO main.dispatch_figures
  (pending, delivering, delivered, acked, dead_letter, expired, open_circuits)
SELECT count(*) FILTER (WHERE status = 'pending'), count(*) FILTER (WHERE status = 'delivering'),
  count(*) FILTER (WHERE status = 'delivered'), count(*) FILTER (WHERE status = 'acked'),
  count(*) FILTER (WHERE status = 'dead_letter'), count(*) FILTER (WHERE status = 'expired'),
  (SELECT count(*) FROM main.dispatch_destinations WHERE open_until IS NOT NULL)
FROM main.dispatch_outbox;
INSERT INTO main.dispatch_kinds (kind)
SELECT o.kind FROM main.status_transitions t JOIN main.dispatch_outbox o ON o.id = t.entity_id
WHERE t.entity_type = 'dispatch' AND (t.previous_status = 'delivering' OR t.status = 'dead_letter')
GROUP BY o.kind ORDER BY min(t.id) LIMIT 100;
WITH history AS (
  SELECT t.*, CASE WHEN o.kind IN main.dispatch_kinds THEN o.kind ELSE '' END AS kind
  FROM main.status_transitions t JOIN main.dispatch_outbox o ON o.id = t.entity_id
  WHERE t.entity_type = 'dispatch')
INSERT INTO main.dispatch_counters (kind, name, reason, n)
SELECT '', 'dead', reason_code, count(*) FROM main.dispatch_outbox
WHERE status = 'dead_letter' GROUP BY reason_code
UNION ALL
SELECT kind, 'dead_letters', reason_code, count(*) FROM history
WHERE status = 'dead_letter' GROUP BY kind, reason_code
UNION ALL
SELECT kind, 'attempts', CASE
    WHEN status IN ('delivering', 'expired') THEN 'lost'
    WHEN reason_code = 'dispatch.dead_letter.max_attempts' AND actor <> (
      SELECT c.actor FROM main.status_transitions c
      WHERE c.entity_id = t.entity_id AND c.id < t.id ORDER BY c.id DESC LIMIT 1) THEN 'lost'
    ELSE reason_code END AS result, count(*)
FROM history t WHERE previous_status = 'delivering' GROUP BY kind, result;
