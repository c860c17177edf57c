-- Lets claims skip destinations that have only kinds without a route.

-- The expression keeps the planner from choosing this index where dispatch_lane is meant.
CREATE INDEX dispatch_lane_by_kind ON outbox.dispatch_outbox ((kind || ''), to_key)
  WHERE status IN ('pending', 'delivering') AND ready AND NOT is_later AND moving_hold IS NULL;

-- The kinds that have a lane, in order. Each costs one index search.
CREATE FUNCTION outbox.lane_kinds() RETURNS TABLE (kind text) LANGUAGE sql STABLE AS $$
  WITH RECURSIVE kinds (kind) AS (
    (SELECT o.kind || '' FROM outbox.dispatch_in_lane o ORDER BY 1 LIMIT 1)
    UNION ALL
    SELECT n.* FROM kinds k CROSS JOIN LATERAL (
      SELECT o.kind || '' FROM outbox.dispatch_in_lane o
      WHERE o.kind || '' > k.kind ORDER BY 1 LIMIT 1) n)
  SELECT * FROM kinds
$$;

-- The waiting kinds that have a route. Null if all have one, or if there are too many to search.
CREATE FUNCTION outbox.kinds_to_search(t outbox.claim_terms) RETURNS text[]
LANGUAGE plpgsql STABLE AS $$
DECLARE
  max_kinds constant integer := 64;
BEGIN
  IF t.fallback_s IS NOT NULL AND t.leases = jsonb_strip_nulls(t.leases) THEN RETURN NULL; END IF;
  RETURN (
    SELECT coalesce(array_agg(kind) FILTER (WHERE is_routed), '{}')
    FROM (
      SELECT kind, outbox.lease_of(t, kind) IS NOT NULL AS is_routed
      FROM outbox.lane_kinds() LIMIT max_kinds + 1) waiting
    HAVING count(*) <= max_kinds AND NOT bool_and(is_routed));
END $$;

-- Like `destinations_after`, but only destinations with a lane of these kinds. Null means any kind.
CREATE FUNCTION outbox.destinations_with(kinds text[], after_key text)
RETURNS TABLE (to_key text, deliver_to text, kind text, due_at float8) LANGUAGE sql STABLE AS $$
  WITH RECURSIVE walk (to_key) AS (
    SELECT after_key COLLATE "C"
    UNION ALL
    SELECT (
      SELECT min(n.to_key) FROM unnest(kinds) k (kind) CROSS JOIN LATERAL (
        SELECT o.to_key FROM outbox.dispatch_in_lane o
        WHERE (o.kind || '', o.to_key) > (k.kind, w.to_key) AND o.kind || '' <= k.kind
        ORDER BY o.kind || '', o.to_key LIMIT 1) n)
    FROM walk w WHERE w.to_key IS NOT NULL)
  SELECT * FROM outbox.destinations_after(after_key) WHERE kinds IS NULL
  UNION ALL
  SELECT lane.* FROM walk w CROSS JOIN LATERAL (
    SELECT o.to_key, o.deliver_to, o.kind, o.next_attempt_at FROM outbox.dispatch_in_lane o
    WHERE o.to_key = w.to_key ORDER BY o.kind, o.next_attempt_at LIMIT 1) lane
  WHERE kinds IS NOT NULL AND w.to_key > after_key
$$;

-- The rule is that of schema/claim.sql, applied to destinations that have a routed kind.
CREATE OR REPLACE FUNCTION outbox.choose(t outbox.claim_terms, INOUT walked_to text, OUT chosen bigint[])
LANGUAGE plpgsql STABLE AS $$
DECLARE
  live constant record := outbox.live_claims(t.now);
  has_holds constant boolean := EXISTS (SELECT FROM outbox.dispatch_holds);
  has_circuits constant boolean := EXISTS (SELECT FROM outbox.dispatch_destinations);
  kinds constant text[] := outbox.kinds_to_search(t);
  enough constant integer := t.at_most + cardinality(live.to_keys) + 8;
BEGIN
  WITH walk AS (
    SELECT * FROM outbox.destinations_with(kinds, walked_to)
    UNION ALL
    SELECT * FROM outbox.destinations_with(kinds, '')
    WHERE walked_to <> '' AND to_key <= walked_to COLLATE "C"
  ), open AS MATERIALIZED (
    SELECT w.*, flight,
      least(
        outbox.limit_of(t, d.open_until) - flight,
        CASE WHEN t.pace_s = 0 THEN t.at_most WHEN d.paced_until > t.now THEN 0 ELSE 1 END) AS room
    FROM walk w
    CROSS JOIN LATERAL (SELECT cardinality(array_positions(live.to_keys, w.to_key)) AS flight) f
    LEFT JOIN LATERAL (
      SELECT open_until, paced_until FROM outbox.dispatch_destinations
      WHERE has_circuits AND to_key = w.to_key LIMIT 1) d ON true
  ), offer AS MATERIALIZED (
    SELECT d.to_key, d.flight, d.room, first.seqs, first.due_ats
    FROM open d
    CROSS JOIN LATERAL (
      SELECT array_agg(seq) AS seqs, array_agg(next_attempt_at) AS due_ats
      FROM outbox.lanes_of(d.to_key, d.kind, d.due_at) l
      CROSS JOIN LATERAL (
        SELECT o.seq, o.next_attempt_at FROM outbox.dispatch_in_lane o
        WHERE o.to_key = d.to_key AND o.kind = l.kind
          AND o.next_attempt_at BETWEEN l.due_at AND t.due_by
          AND o.attempt < o.max_attempts AND (o.expires_at IS NULL OR o.expires_at > t.now)
          AND o.seq <> ALL (t.in_hand)
          AND (o.ordering_key IS NULL OR (
            o.ordering_key <> ALL (live.ordering_keys)
            AND o.seq = outbox.first_of_key(o.ordering_key)
            AND (
              NOT has_holds
              OR outbox.hold_on(o.deliver_to, o.kind, o.ordering_key, t.now) IS NULL)))
        ORDER BY o.next_attempt_at, o.seq
        LIMIT d.room) o
      WHERE outbox.lease_of(t, l.kind) IS NOT NULL
        AND (NOT has_holds OR outbox.hold_on(d.deliver_to, l.kind, NULL, t.now) IS NULL)) first
    WHERE d.room > 0 AND first.seqs IS NOT NULL
    LIMIT enough
  ), ranked AS (
    SELECT seq, due_at, flight, room,
      row_number() OVER (PARTITION BY to_key COLLATE "C" ORDER BY due_at, seq) AS place
    FROM (SELECT to_key, flight, room, unnest(seqs) AS seq, unnest(due_ats) AS due_at FROM offer) o
  )
  SELECT
    coalesce((SELECT to_key FROM offer OFFSET enough - 1), ''),
    ARRAY(
      SELECT seq FROM ranked WHERE place <= room
      ORDER BY flight + place, due_at, seq LIMIT t.at_most)
  INTO walked_to, chosen;
END $$;

-- Ten kinds at most, other than these, whose due dispatches wait for neither a hold nor a circuit.
CREATE OR REPLACE FUNCTION outbox.due_kinds(known text[], due_by float8) RETURNS text[] LANGUAGE plpgsql
SET jit = off SET plan_cache_mode = force_generic_plan
SET enable_seqscan = off SET enable_bitmapscan = off SET enable_sort = off AS $$
DECLARE
  present constant float8 := outbox.clock();
BEGIN
  due_by := least(due_by, present);
  RETURN ARRAY(
    SELECT k.kind FROM outbox.lane_kinds() k
    WHERE CASE WHEN k.kind <> ALL (known) THEN EXISTS (
      SELECT FROM outbox.destinations_with(ARRAY[k.kind], '') w
      WHERE outbox.hold_on(w.deliver_to, k.kind, NULL, present) IS NULL
        AND NOT EXISTS (
          SELECT FROM outbox.dispatch_destinations d
          WHERE d.to_key = w.to_key AND d.open_until > due_by OFFSET 0)
        AND EXISTS (
          SELECT FROM outbox.dispatch_in_lane o
          WHERE o.to_key = w.to_key AND o.kind = k.kind AND o.next_attempt_at <= due_by
            AND outbox.hold_on(o.deliver_to, o.kind, o.ordering_key, present) IS NULL
          ORDER BY o.next_attempt_at OFFSET 0)) END
    LIMIT 10);
END $$;

-- Alerts for expired dispatches. `alerts -> 'on'` lists the statuses that cause an alert; without
-- it, only dead letters do.

-- Of these overdue dispatches, the first two of each status that need an alert, if `alerts` lacks
-- one of them; otherwise null. The rule is that of `needsAlert` in src/core/alert.ts.
CREATE OR REPLACE FUNCTION outbox.unannounced(t outbox.claim_terms, seqs bigint[], alerts jsonb)
RETURNS json LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN (
    SELECT json_agg(ended)
    FROM (
      SELECT o.seq, o.id, o.kind, o.deliver_to, o.attempt, e.reason_code, e.last_error,
        row_number() OVER (PARTITION BY e.status ORDER BY array_position(seqs, o.seq)) AS place
      FROM outbox.dispatch_outbox o CROSS JOIN outbox.ending(o, t.now) e
      WHERE o.seq = ANY (seqs) AND o.kind <> 'dead_letter'
        AND coalesce(alerts -> 'on', '["dead_letter"]') ? e.status
        AND (e.status = 'dead_letter' OR (
          e.reason_code = 'dispatch.expired.deadline'
          AND (o.kind = 'revival_ping' OR o.attempt > 0 OR e.last_error IS NOT NULL)))) ended
    WHERE place <= 2
    HAVING NOT bool_and(alerts ? ended.seq::text));
END $$;

-- Enqueues the alerts for those of these dispatches that were dead-lettered or have expired.
CREATE OR REPLACE FUNCTION outbox.enter_alerts(t outbox.claim_terms, seqs bigint[], alerts jsonb)
RETURNS void LANGUAGE plpgsql SET lock_timeout = '100ms' AS $$
DECLARE
  alert jsonb;
BEGIN
  FOR alert IN
    SELECT alerts -> seq::text FROM outbox.dispatch_outbox
    WHERE seq = ANY (seqs) AND alerts ? seq::text
      AND (status = 'dead_letter' OR reason_code = 'dispatch.expired.deadline')
    ORDER BY array_position(seqs, seq) LIMIT 4 -- two for each status
  LOOP
    IF (outbox.enter(alert -> 'first', t.due_by)).outcome = 'duplicate' THEN
      PERFORM outbox.enter(alert -> 'more', NULL);
    END IF;
  END LOOP;
EXCEPTION WHEN OTHERS THEN
  RAISE WARNING 'dispatch: an alert was not entered: %', SQLERRM;
END $$;
