-- Metrics that cost little to read. Triggers append each transition to dispatch_uncounted, and
-- runners aggregate those into counters and samples. The views add the rest, so they are exact.

CREATE FUNCTION outbox.lag_bounds() RETURNS float8[] LANGUAGE sql IMMUTABLE AS $$
  SELECT '{0.1, 0.5, 1, 5, 15, 60, 300, 900, 3600, 21600, 86400}'::float8[]
$$;

CREATE FUNCTION outbox.start_of(at float8, period_s integer) RETURNS bigint
LANGUAGE sql IMMUTABLE AS $$
  SELECT pg_catalog.floor(at / period_s)::bigint * period_s
$$;

-- The first hundred kinds, which are counted under their own names. The others share an empty one.
CREATE VIEW outbox.dispatch_kinds AS
SELECT kind
FROM (
  SELECT kind, '-infinity'::float8 AS at FROM outbox.dispatch_counters WHERE kind <> ''
  UNION ALL
  SELECT kind, at FROM outbox.dispatch_uncounted
  WHERE old_status = 'delivering' OR status IN ('delivering', 'dead_letter')) counted
GROUP BY kind ORDER BY min(at), kind LIMIT 100;

-- What these rows of dispatch_uncounted add to the counters; null means all rows. Under the name
-- `sample` it also returns what they add to the samples, with `what` as the reason.
CREATE FUNCTION outbox.rises(moves tid[])
RETURNS TABLE (minute bigint, name text, kind text, reason text, n float8) LANGUAGE sql STABLE AS $$
  SELECT m.minute, r.name,
    CASE
      WHEN r.name NOT IN ('attempts', 'dead_letters', 'claims', 'lag_s') THEN ''
      WHEN m.kind = ANY (ARRAY(SELECT kind FROM outbox.dispatch_kinds)) THEN m.kind
      ELSE '' END,
    r.reason, r.n
  FROM (
    SELECT outbox.start_of(at, 60) AS minute, kind, old_status, old_reason_code, status,
      reason_code,
      CASE WHEN is_lost THEN 'lost' WHEN old_status = 'delivering' THEN reason_code END AS result,
      CASE WHEN lag_s IS NOT NULL THEN coalesce(
        (SELECT min(le) FROM unnest(outbox.lag_bounds()) le WHERE lag_s <= le), 'infinity')
      END AS bound,
      count(*) AS n, sum(lag_s) AS lag_s
    FROM outbox.dispatch_uncounted
    WHERE moves IS NULL OR ctid = ANY (moves)
    GROUP BY 1, 2, 3, 4, 5, 6, 7, 8) m
  CROSS JOIN LATERAL (
    VALUES
      ('status', status, n, status IS NOT NULL),
      ('status', old_status, -n, old_status IS NOT NULL),
      ('dead', reason_code, n, status = 'dead_letter'),
      ('dead', old_reason_code, -n, old_status = 'dead_letter'),
      ('attempts', result, n, result IS NOT NULL),
      ('dead_letters', reason_code, n, status = 'dead_letter'),
      ('claims', bound::text, n, status = 'delivering'),
      ('lag_s', '', lag_s, status = 'delivering'),
      ('sample',
        CASE WHEN result IN ('dispatch.delivered.transport_ok', 'dispatch.acked.consumer')
          THEN 'delivered' ELSE 'failed' END,
        n, result NOT IN ('dispatch.pending.released', 'dispatch.pending.config_fault')),
      ('sample', 'died', n, status = 'dead_letter'),
      ('sample', 'expired', n, reason_code = 'dispatch.expired.deadline'),
      ('sample', 'waiting', n, status = 'pending'),
      ('sample', 'waiting', -n, old_status = 'pending')
  ) r (name, reason, n, applies)
  WHERE r.applies
$$;

-- The counters as they are now.
CREATE VIEW outbox.dispatch_totals AS
SELECT name, kind, reason, sum(n) AS n
FROM (
  SELECT name, kind, reason, n FROM outbox.dispatch_counters
  UNION ALL
  SELECT name, kind, reason, n FROM outbox.rises(NULL) WHERE name <> 'sample') parts
GROUP BY name, kind, reason;

-- The samples as they are now. `waiting` is how many were pending at the end of the period.
CREATE VIEW outbox.dispatch_series AS
SELECT at,
  coalesce(sum(n) FILTER (WHERE what = 'delivered'), 0) AS delivered,
  coalesce(sum(n) FILTER (WHERE what = 'failed'), 0) AS failed,
  coalesce(sum(n) FILTER (WHERE what = 'died'), 0) AS died,
  coalesce(sum(n) FILTER (WHERE what = 'expired'), 0) AS expired,
  (SELECT n FROM outbox.dispatch_totals WHERE name = 'status' AND reason = 'pending')
    - coalesce(sum(sum(n) FILTER (WHERE what = 'waiting')) OVER later, 0) AS waiting
FROM (
  SELECT at, what, n FROM outbox.dispatch_samples
  UNION ALL
  SELECT minute, reason, n FROM outbox.rises(NULL) WHERE name = 'sample') parts
GROUP BY at
WINDOW later AS (ORDER BY at DESC ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING);

-- Until when dead letters count as seen. If the clock was set back, that ends before new ones.
CREATE FUNCTION outbox.seen_until(now float8) RETURNS float8 LANGUAGE sql STABLE AS $$
  SELECT least(seen_until, CASE WHEN seen_until > now THEN (
    SELECT min(at) - 0.001 FROM outbox.dispatch_uncounted
    WHERE status = 'dead_letter' AND at <= now) END)
  FROM outbox.dispatch_seen
$$;

-- Joins samples that are older than a day, and deletes those older than a week. Samples from before
-- the clock was set back count for this minute.
CREATE FUNCTION outbox.thin_samples(minute bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  DELETE FROM outbox.dispatch_samples WHERE at <= minute - 7 * 86400 - 900;
  WITH misplaced AS (
    DELETE FROM outbox.dispatch_samples
    WHERE at > minute OR (at < minute - 86400 AND at % 900 <> 0)
    RETURNING *)
  INSERT INTO outbox.dispatch_samples AS s (at, what, n)
  SELECT CASE WHEN at > minute THEN minute ELSE outbox.start_of(at, 900) END, what, sum(n)
  FROM misplaced GROUP BY 1, 2
  ON CONFLICT (at, what) DO UPDATE SET n = s.n + excluded.n;
END $$;

-- Aggregates a batch of moves, unless somebody else is doing so. Returns whether more may wait.
CREATE FUNCTION outbox.count_moves() RETURNS boolean LANGUAGE plpgsql
SET jit = off SET plan_cache_mode = force_custom_plan SET max_parallel_workers_per_gather = 0 AS $$
DECLARE
  at_most constant integer := 5000;
  moves tid[];
BEGIN
  IF NOT pg_try_advisory_xact_lock('outbox.dispatch_counters'::regclass::oid::integer, 0) THEN
    RETURN false;
  END IF;
  moves := ARRAY(SELECT ctid FROM outbox.dispatch_uncounted LIMIT at_most);
  IF moves = '{}' THEN RETURN false; END IF;
  UPDATE outbox.dispatch_seen SET seen_until = outbox.seen_until(outbox.clock())
  WHERE seen_until > outbox.clock();
  WITH risen AS (SELECT * FROM outbox.rises(moves)),
  counted AS (
    INSERT INTO outbox.dispatch_counters AS c (name, kind, reason, n)
    SELECT name, kind, reason, sum(n) FROM risen WHERE name <> 'sample' GROUP BY 1, 2, 3
    ON CONFLICT (name, kind, reason) DO UPDATE SET n = c.n + excluded.n)
  INSERT INTO outbox.dispatch_samples AS s (at, what, n)
  SELECT minute, reason, sum(n) FROM risen WHERE name = 'sample' GROUP BY 1, 2
  ON CONFLICT (at, what) DO UPDATE SET n = s.n + excluded.n;
  DELETE FROM outbox.dispatch_uncounted WHERE ctid = ANY (moves);
  PERFORM outbox.thin_samples(outbox.start_of(outbox.clock(), 60));
  RETURN cardinality(moves) = at_most;
END $$;

-- Corrects the counts of existing messages. The differences come from one snapshot, so they stay
-- right while others write.
CREATE FUNCTION outbox.recount() RETURNS boolean LANGUAGE plpgsql SET jit = off AS $$
DECLARE
  differences constant outbox.dispatch_counters[] := ARRAY(
    WITH actual AS (
      SELECT status, reason_code, count(*) AS n FROM outbox.dispatch_outbox GROUP BY 1, 2)
    SELECT (name, '', reason, sum(n))::outbox.dispatch_counters
    FROM (
      SELECT name, reason, -n AS n FROM outbox.dispatch_totals WHERE name IN ('status', 'dead')
      UNION ALL SELECT 'status', status, n FROM actual
      UNION ALL SELECT 'dead', reason_code, n FROM actual WHERE status = 'dead_letter') parts
    GROUP BY name, reason HAVING sum(n) <> 0);
BEGIN
  IF cardinality(differences) = 0 THEN RETURN false; END IF;
  -- A concurrent fold would lock the same rows in another order.
  LOCK outbox.dispatch_counters IN SHARE ROW EXCLUSIVE MODE;
  INSERT INTO outbox.dispatch_counters AS c SELECT * FROM unnest(differences)
  ON CONFLICT (name, kind, reason) DO UPDATE SET n = c.n + excluded.n;
  INSERT INTO outbox.dispatch_samples AS s (at, what, n)
  SELECT outbox.start_of(outbox.clock(), 60), 'waiting', n
  FROM unnest(differences) WHERE reason = 'pending'
  ON CONFLICT (at, what) DO UPDATE SET n = s.n + excluded.n;
  RETURN true;
END $$;

CREATE FUNCTION outbox.dispatch_truncated() RETURNS trigger LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  DELETE FROM outbox.status_transitions WHERE entity_type = 'dispatch';
  DELETE FROM outbox.dispatch_fallbacks;
  DELETE FROM outbox.dispatch_progress;
  PERFORM outbox.recount();
  RETURN NULL;
END $$;
CREATE TRIGGER dispatch_truncated AFTER TRUNCATE ON outbox.dispatch_outbox
FOR EACH STATEMENT EXECUTE FUNCTION outbox.dispatch_truncated();
