-- Changes how dispatches are claimed and settled. ../schema describes the replaced functions.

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

-- Per-route limits, rate-limited destinations and handlers.

--   route_limits   `per_destination` by kind
--   route_paces    `pace_s` by kind
--   skip           the destinations to leave out, by kind
--   for_handlers   whether the caller is a library worker; null for programs that predate this
--   look_ahead_s   ignore paces, and pauses that end within this time
ALTER TYPE outbox.claim_terms
  ADD ATTRIBUTE route_limits jsonb, ADD ATTRIBUTE route_paces jsonb, ADD ATTRIBUTE skip jsonb,
  ADD ATTRIBUTE for_handlers boolean, ADD ATTRIBUTE look_ahead_s float8;

-- The end of the pause that the receiver asked for. It stays set until a probe gets through.
ALTER TABLE outbox.dispatch_destinations ADD COLUMN throttled_until float8;
CREATE INDEX dispatch_throttled ON outbox.dispatch_destinations (throttled_until)
  WHERE throttled_until IS NOT NULL;

-- The latest start in each lane that is waiting for its route's own pace.
CREATE TABLE outbox.dispatch_lanes (
  to_key text COLLATE "C",
  kind text COLLATE "C",
  paced_at float8 NOT NULL,
  paced_until float8 NOT NULL,
  PRIMARY KEY (to_key, kind)
);

-- The leases without the kinds that belong to handlers, unless the caller runs handlers. A kind may
-- be reserved in the commit of its first message, so call this in the snapshot that reads messages.
CREATE FUNCTION outbox.allowed_leases(t outbox.claim_terms) RETURNS jsonb
LANGUAGE plpgsql STABLE AS $$
BEGIN
  IF t.for_handlers THEN RETURN t.leases; END IF;
  RETURN t.leases || coalesce(
    (SELECT jsonb_object_agg(kind, NULL::float8) FROM outbox.dispatch_handler_kinds), '{}');
END $$;

-- What a limit is counted over: the lane if its kind is in `own`, otherwise the destination.
CREATE FUNCTION outbox.scope_of(own jsonb, key text, kind text) RETURNS text
LANGUAGE sql IMMUTABLE AS $$
  SELECT CASE WHEN own ? kind THEN length(kind)::text || ':' || kind ELSE ':' END || key
$$;

CREATE FUNCTION outbox.live_scopes(t outbox.claim_terms) RETURNS text[] LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN ARRAY(
    SELECT outbox.scope_of(t.route_limits, to_key, kind) FROM outbox.dispatch_outbox
    WHERE status = 'delivering' AND next_attempt_at > t.now ORDER BY next_attempt_at);
END $$;

-- How many more claims `per_destination` allows in a lane, given the scopes of the live ones.
CREATE FUNCTION outbox.free_slots(t outbox.claim_terms, key text, kind text, scopes text[])
RETURNS integer LANGUAGE sql IMMUTABLE AS $$
  SELECT coalesce((t.route_limits ->> kind)::integer, t.per_destination)
    - cardinality(array_positions(scopes, outbox.scope_of(t.route_limits, key, kind)))
$$;

CREATE FUNCTION outbox.pace_of(t outbox.claim_terms, kind text) RETURNS float8
LANGUAGE sql IMMUTABLE AS $$
  SELECT coalesce((t.route_paces ->> kind)::float8, t.pace_s)
$$;

-- When the pace allows the next start in a lane; null if it sets no limit.
CREATE FUNCTION outbox.next_start(t outbox.claim_terms, key text, lane_kind text) RETURNS float8
LANGUAGE plpgsql STABLE AS $$
BEGIN
  IF outbox.pace_of(t, lane_kind) = 0 THEN RETURN NULL; END IF;
  IF t.route_paces ? lane_kind THEN
    RETURN (SELECT paced_until FROM outbox.dispatch_lanes WHERE to_key = key AND kind = lane_kind);
  END IF;
  RETURN (SELECT paced_until FROM outbox.dispatch_destinations WHERE to_key = key);
END $$;

-- How many live claims a circuit and a pause allow: none while they last, then a single probe.
CREATE FUNCTION outbox.probe_limit(t outbox.claim_terms, open_until float8, throttled_until float8)
RETURNS integer LANGUAGE sql IMMUTABLE AS $$
  SELECT CASE
    WHEN throttled_until > t.now + coalesce(t.look_ahead_s, 0) THEN 0
    WHEN open_until IS NOT NULL AND t.failures > 0 THEN (open_until <= t.due_by)::integer
    WHEN throttled_until IS NOT NULL AND t.look_ahead_s IS NULL THEN 1
    ELSE 2147483647 END
$$;

CREATE FUNCTION outbox.lane_room(t outbox.claim_terms, destination text, kind text, scopes text[])
RETURNS integer LANGUAGE plpgsql STABLE AS $$
DECLARE
  key constant text := outbox.short_key(destination);
BEGIN
  RETURN least(greatest(0, outbox.free_slots(t, key, kind, scopes)), CASE
    WHEN t.skip -> kind ? destination THEN 0
    WHEN t.look_ahead_s IS NOT NULL THEN 1
    WHEN outbox.pace_of(t, kind) = 0 THEN t.at_most
    WHEN outbox.next_start(t, key, kind) > t.now THEN 0
    ELSE 1 END);
END $$;

-- Takes candidates in order, and drops those whose slot or paced start an earlier one has used.
CREATE FUNCTION outbox.within_shared_limits(t outbox.claim_terms, candidates bigint[], scopes text[])
RETURNS bigint[] LANGUAGE plpgsql STABLE AS $$
DECLARE
  candidate bigint;
  o record;
  started text[] := '{}';
  chosen bigint[] := '{}';
BEGIN
  FOREACH candidate IN ARRAY candidates LOOP
    EXIT WHEN cardinality(chosen) >= t.at_most;
    SELECT to_key, kind, outbox.scope_of(t.route_paces, to_key, kind) AS pace_scope INTO o
    FROM outbox.dispatch_outbox WHERE seq = candidate;
    CONTINUE WHEN outbox.free_slots(t, o.to_key, o.kind, scopes) <= 0 OR o.pace_scope = ANY (started);
    IF outbox.pace_of(t, o.kind) > 0 THEN started := started || o.pace_scope; END IF;
    scopes := scopes || outbox.scope_of(t.route_limits, o.to_key, o.kind);
    chosen := chosen || candidate;
  END LOOP;
  RETURN chosen;
END $$;

-- The first claimable dispatches of a lane. The planner inlines this function.
CREATE FUNCTION outbox.due_in_lane(
  t outbox.claim_terms, key text, lane_kind text, first_due_at float8, live_keys text[],
  has_holds boolean, room integer
) RETURNS TABLE (seq bigint, next_attempt_at float8) LANGUAGE sql STABLE AS $$
  SELECT o.seq, o.next_attempt_at FROM outbox.dispatch_in_lane o
  WHERE o.to_key = key AND o.kind = lane_kind
    AND o.next_attempt_at BETWEEN first_due_at AND t.due_by
    AND o.attempt < o.max_attempts AND (o.expires_at IS NULL OR o.expires_at > t.now)
    AND o.seq <> ALL (t.in_hand)
    AND (o.ordering_key IS NULL OR (
      o.ordering_key <> ALL (live_keys)
      AND o.seq = outbox.first_of_key(o.ordering_key)
      AND (NOT has_holds OR outbox.hold_on(o.deliver_to, o.kind, o.ordering_key, t.now) IS NULL)))
  ORDER BY o.next_attempt_at, o.seq
  LIMIT room
$$;

-- The rule is that of schema/claim.sql, applied to destinations that have a routed kind. Where
-- limits differ between lanes, each lane offers what it could start if it were alone.
CREATE OR REPLACE FUNCTION outbox.choose(t outbox.claim_terms, INOUT walked_to text, OUT chosen bigint[])
LANGUAGE plpgsql STABLE AS $$
DECLARE
  live constant record := outbox.live_claims(t.now);
  has_holds constant boolean := EXISTS (SELECT FROM outbox.dispatch_holds);
  has_circuits constant boolean := EXISTS (SELECT FROM outbox.dispatch_destinations);
  is_by_lane constant boolean :=
    num_nonnulls(t.route_limits, t.route_paces, t.skip, t.look_ahead_s) > 0;
  scopes constant text[] := CASE WHEN is_by_lane THEN outbox.live_scopes(t) END;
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
        outbox.probe_limit(t, d.open_until, d.throttled_until) - flight,
        CASE WHEN NOT is_by_lane THEN least(
          t.per_destination - flight,
          CASE WHEN t.pace_s = 0 THEN t.at_most WHEN d.paced_until > t.now THEN 0 ELSE 1 END)
        END) AS room
    FROM walk w
    CROSS JOIN LATERAL (SELECT cardinality(array_positions(live.to_keys, w.to_key)) AS flight) f
    LEFT JOIN LATERAL (
      SELECT open_until, paced_until, throttled_until FROM outbox.dispatch_destinations
      WHERE has_circuits AND to_key = w.to_key LIMIT 1) d ON true
  ), offer AS MATERIALIZED (
    SELECT d.to_key, d.flight, d.room, first.seqs, first.due_ats
    FROM open d
    CROSS JOIN LATERAL (
      SELECT array_agg(seq) AS seqs, array_agg(next_attempt_at) AS due_ats
      FROM outbox.lanes_of(d.to_key, d.kind, d.due_at) l
      CROSS JOIN outbox.due_in_lane(
        t, d.to_key, l.kind, l.due_at, live.ordering_keys, has_holds,
        CASE WHEN is_by_lane THEN outbox.lane_room(t, d.deliver_to, l.kind, scopes) ELSE d.room END) o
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
      ORDER BY flight + place, due_at, seq LIMIT CASE WHEN NOT is_by_lane THEN t.at_most END)
  INTO walked_to, chosen;
  IF is_by_lane AND t.look_ahead_s IS NULL THEN
    chosen := outbox.within_shared_limits(t, chosen, scopes);
  END IF;
END $$;

-- If there is at most one lane, without a hold, pace, circuit or pause, there is nothing to
-- compare, and starting the query in `choose` would be the main cost. Otherwise returns null.
CREATE FUNCTION outbox.choose_in_only_lane(t outbox.claim_terms) RETURNS bigint[]
LANGUAGE plpgsql STABLE AS $$
DECLARE
  lane record;
  live record;
  room integer;
BEGIN
  IF t.pace_s > 0 OR num_nonnulls(t.route_limits, t.route_paces, t.skip) > 0 THEN RETURN NULL; END IF;
  SELECT *,
    (to_key, kind) = (
      SELECT to_key, kind FROM outbox.dispatch_in_lane ORDER BY to_key DESC, kind DESC LIMIT 1)
    AND NOT EXISTS (SELECT FROM outbox.dispatch_holds)
    AND (
      SELECT coalesce(open_until, throttled_until) FROM outbox.dispatch_destinations
      WHERE to_key = first.to_key) IS NULL AS is_simple
  INTO lane
  FROM (
    SELECT to_key, kind, next_attempt_at FROM outbox.dispatch_in_lane
    ORDER BY to_key, kind, next_attempt_at LIMIT 1) first;
  IF NOT FOUND THEN RETURN '{}'; END IF;
  IF NOT lane.is_simple OR outbox.lease_of(t, lane.kind) IS NULL THEN RETURN NULL; END IF;
  live := outbox.live_claims(t.now);
  room := t.per_destination - cardinality(array_positions(live.to_keys, lane.to_key));
  RETURN ARRAY(
    SELECT seq FROM outbox.due_in_lane(
      t, lane.to_key, lane.kind, lane.next_attempt_at, live.ordering_keys, false,
      greatest(0, least(room, t.at_most))));
END $$;

CREATE OR REPLACE FUNCTION outbox.choose_quickly(
  t outbox.claim_terms, INOUT walked_to text, OUT chosen bigint[]
) LANGUAGE plpgsql STABLE AS $$
DECLARE
  one_each outbox.claim_terms;
  choice record;
BEGIN
  t.leases := outbox.allowed_leases(t);
  IF walked_to = '' THEN chosen := outbox.choose_in_only_lane(t); END IF;
  IF chosen IS NOT NULL THEN RETURN; END IF;
  one_each := t;
  IF walked_to <> '' THEN one_each.per_destination := 1; END IF;
  choice := outbox.choose(one_each, walked_to);
  IF walked_to <> '' AND cardinality(choice.chosen) < t.at_most THEN
    choice := outbox.choose(t, walked_to);
  END IF;
  walked_to := choice.walked_to;
  chosen := choice.chosen;
END $$;

-- Adds pauses and per-route limits. Older programs get only the refusals that they know.
CREATE OR REPLACE FUNCTION outbox.obstacle(t outbox.claim_terms, o outbox.dispatch_outbox) RETURNS text
LANGUAGE plpgsql STABLE AS $$
DECLARE
  live constant record := outbox.live_claims(t.now);
  flight constant integer := cardinality(array_positions(live.to_keys, o.to_key));
  d outbox.dispatch_destinations;
BEGIN
  t.leases := outbox.allowed_leases(t);
  SELECT * INTO d FROM outbox.dispatch_destinations WHERE to_key = o.to_key;
  RETURN CASE
    WHEN o.attempt >= o.max_attempts OR o.expires_at <= t.now THEN 'expired'
    WHEN o.next_attempt_at > t.due_by THEN 'not due'
    WHEN outbox.lease_of(t, o.kind) IS NULL THEN 'no route'
    WHEN o.moving_hold IS NOT NULL
      OR outbox.hold_on(o.deliver_to, o.kind, o.ordering_key, t.now) IS NOT NULL
      THEN 'held'
    WHEN o.ordering_key = ANY (live.ordering_keys) OR o.seq <> outbox.first_of_key(o.ordering_key)
      THEN 'behind its key'
    WHEN flight >= outbox.probe_limit(t, d.open_until, NULL) THEN 'circuit open'
    WHEN flight >= outbox.probe_limit(t, NULL, d.throttled_until)
      THEN CASE WHEN t.for_handlers IS NULL THEN 'destination full' ELSE 'rate limited' END
    WHEN outbox.free_slots(t, o.to_key, o.kind, outbox.live_scopes(t)) <= 0 THEN 'destination full'
    WHEN outbox.next_start(t, o.to_key, o.kind) > t.now THEN 'too soon'
  END;
END $$;

-- Tells the trigger dispatch_moves whether the caller's UPDATE records its own transitions. The
-- trigger still checks every row, and records the updates that other triggers make.
CREATE FUNCTION outbox.batch_history(is_on boolean) RETURNS text LANGUAGE sql AS $$
  SELECT set_config(
    'outbox_history.batch_depth', CASE WHEN is_on THEN pg_trigger_depth() + 1 ELSE 0 END::text, true)
$$;

CREATE OR REPLACE FUNCTION outbox.claim(t outbox.claim_terms, chosen bigint[]) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  setting text := outbox.batch_history(true);
BEGIN
  WITH claimed AS (
    UPDATE outbox.dispatch_outbox o
    SET status = 'delivering', reason_code = 'dispatch.delivering.attempt', attempt = attempt + 1,
      lock_token = t.seed || lpad(to_hex(array_position(chosen, seq)), 8, '0'), holder = t.holder,
      reason_summary = 'attempt ' || (attempt + 1) || ' of ' || max_attempts || CASE
        WHEN status = 'delivering' THEN '; the runner of attempt ' || attempt || ' vanished'
        ELSE '' END,
      next_attempt_at = t.now + outbox.lease_of(t, kind), is_later = true, ready = true,
      metadata = '{"attempt":' || (attempt + 1) || '}', updated_at = t.now, source = 'scheduler',
      actor = t.holder
    WHERE seq = ANY (chosen)
    RETURNING seq, id, kind, status, reason_code, reason_summary, metadata
  ), moved AS (
    -- The statement's snapshot still shows the rows as they were.
    SELECT * FROM claimed c CROSS JOIN LATERAL (
      SELECT status, reason_code, next_attempt_at FROM outbox.dispatch_outbox
      WHERE seq = c.seq LIMIT 1) previous (old_status, old_reason_code, due_at)
  ), history AS (
    INSERT INTO outbox.status_transitions (
      entity_id, previous_status, status, reason_code, reason_summary, source, actor, created_at,
      metadata)
    SELECT id, old_status, status, reason_code, reason_summary, 'scheduler', t.holder, t.now,
      metadata
    FROM moved)
  INSERT INTO outbox.dispatch_uncounted (
    at, kind, old_status, old_reason_code, status, reason_code, lag_s, is_lost)
  SELECT t.now, kind, old_status, old_reason_code, status, reason_code,
    greatest(0, t.now - due_at), old_status = 'delivering'
  FROM moved;
  setting := outbox.batch_history(false);
  IF t.pace_s > 0 OR t.route_paces IS NOT NULL THEN PERFORM outbox.note_starts(t, chosen); END IF;
END $$;

CREATE OR REPLACE FUNCTION outbox.note_starts(t outbox.claim_terms, seqs bigint[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO outbox.dispatch_destinations (to_key, deliver_to, paced_at, paced_until)
  SELECT to_key, deliver_to, t.now, t.now + t.pace_s
  FROM outbox.dispatch_outbox
  WHERE seq = ANY (seqs) AND t.pace_s > 0 AND t.route_paces -> kind IS NULL
  ON CONFLICT (to_key) DO UPDATE SET paced_at = t.now, paced_until = t.now + t.pace_s;
  INSERT INTO outbox.dispatch_lanes (to_key, kind, paced_at, paced_until)
  SELECT to_key, kind, t.now, t.now + outbox.pace_of(t, kind)
  FROM outbox.dispatch_outbox WHERE seq = ANY (seqs) AND (t.route_paces ->> kind)::float8 > 0
  ON CONFLICT (to_key, kind) DO UPDATE SET paced_at = t.now, paced_until = excluded.paced_until;
END $$;

-- A library worker has its own options, so it leaves the circuits and paces of runners alone.
CREATE OR REPLACE FUNCTION outbox.apply_terms(t outbox.claim_terms) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  IF t.route_paces IS NOT NULL THEN
    UPDATE outbox.dispatch_lanes
    SET paced_at = least(paced_at, t.now),
      paced_until = least(paced_at, t.now) + outbox.pace_of(t, kind)
    WHERE t.route_paces ? kind AND paced_until <> least(paced_at, t.now) + outbox.pace_of(t, kind);
    DELETE FROM outbox.dispatch_lanes WHERE paced_until <= t.now;
  END IF;
  IF t.for_handlers THEN RETURN; END IF;
  IF NOT EXISTS (SELECT FROM outbox.dispatch_destinations) THEN RETURN; END IF;
  IF t.failures = 0 THEN
    UPDATE outbox.dispatch_destinations
    SET failures = 0, failed_at = NULL, opened_at = NULL, open_until = NULL
    WHERE open_until IS NOT NULL;
  ELSE
    UPDATE outbox.dispatch_destinations SET open_until = least(failed_at, t.now) + t.cooldown_s
    WHERE open_until > t.due_by AND open_until > least(failed_at, t.now) + t.cooldown_s;
  END IF;
  IF t.pace_s = 0 THEN
    UPDATE outbox.dispatch_destinations SET paced_at = NULL, paced_until = NULL
    WHERE paced_until IS NOT NULL;
  ELSE
    UPDATE outbox.dispatch_destinations
    SET paced_at = least(paced_at, t.now), paced_until = least(paced_at, t.now) + t.pace_s
    WHERE paced_until > t.now - t.pace_s AND paced_until <> least(paced_at, t.now) + t.pace_s;
  END IF;
END $$;

-- Starts and ends pauses. An outcome has `pause_s` if it was rate limited, and otherwise `began_at`
-- if it was sent. An attempt that began before the end of a pause is not its probe.
CREATE FUNCTION outbox.note_pauses(t outbox.claim_terms, outcomes jsonb, results text[])
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  s record;
BEGIN
  IF NOT outcomes @? '$[*].pause_s'
    AND NOT EXISTS (SELECT FROM outbox.dispatch_destinations WHERE throttled_until IS NOT NULL)
  THEN
    RETURN;
  END IF;
  FOR s IN
    SELECT * FROM ROWS FROM (
      jsonb_to_recordset(outcomes) AS (deliver_to text, pause_s float8, began_at float8),
      unnest(results)) o (deliver_to, pause_s, began_at, result)
    WHERE result <> 'lost'
  LOOP
    IF s.pause_s IS NULL THEN
      UPDATE outbox.dispatch_destinations SET throttled_until = NULL
      WHERE to_key = outbox.short_key(s.deliver_to) AND throttled_until <= s.began_at;
    ELSE
      INSERT INTO outbox.dispatch_destinations AS d (to_key, deliver_to, throttled_until)
      VALUES (outbox.short_key(s.deliver_to), s.deliver_to, t.now + s.pause_s)
      ON CONFLICT (to_key) DO UPDATE
      SET throttled_until = greatest(d.throttled_until, excluded.throttled_until);
    END IF;
  END LOOP;
END $$;

-- The seconds until a dispatch may start that only a pace or a short pause delays; null if none.
CREATE OR REPLACE FUNCTION outbox.next_in_pace_s(t outbox.claim_terms) RETURNS float8
LANGUAGE plpgsql STABLE AS $$
DECLARE
  waiting bigint[];
BEGIN
  IF t.at_most = 0 OR (t.pace_s = 0 AND t.route_paces IS NULL
    AND NOT EXISTS (SELECT FROM outbox.dispatch_destinations WHERE throttled_until > t.now))
  THEN
    RETURN NULL;
  END IF;
  -- The oldest dispatch need not be the first that may start, so it looks at more than it needs.
  t.at_most := 256;
  t.leases := outbox.allowed_leases(t);
  waiting := (outbox.choose(t, '')).chosen;
  RETURN (
    SELECT min(start_at) - t.now
    FROM (
      SELECT greatest(
        outbox.next_start(t, o.to_key, o.kind),
        (SELECT throttled_until FROM outbox.dispatch_destinations WHERE to_key = o.to_key))
      FROM outbox.dispatch_outbox o WHERE seq = ANY (waiting) OFFSET 0) starts (start_at)
    WHERE start_at > t.now);
END $$;

CREATE OR REPLACE FUNCTION outbox.next_in_s(since float8) RETURNS float8 LANGUAGE plpgsql
SET jit = off SET plan_cache_mode = force_generic_plan
SET enable_seqscan = off SET enable_bitmapscan = off SET enable_sort = off AS $$
DECLARE
  present constant float8 := outbox.clock();
BEGIN
  since := least(since, present);
  RETURN least(
    (SELECT next_attempt_at FROM outbox.dispatch_outbox
     WHERE status = 'pending' AND next_attempt_at > since ORDER BY 1 LIMIT 1),
    (SELECT next_attempt_at FROM outbox.dispatch_outbox
     WHERE status = 'delivering' AND next_attempt_at > since ORDER BY 1 LIMIT 1),
    (SELECT expires_at FROM outbox.dispatch_outbox
     WHERE status IN ('pending', 'delivering') AND expires_at > since ORDER BY 1 LIMIT 1),
    (SELECT min(open_until) FROM outbox.dispatch_destinations WHERE open_until > since),
    (SELECT min(paced_until) FROM outbox.dispatch_destinations WHERE paced_until > since),
    (SELECT min(throttled_until) FROM outbox.dispatch_destinations WHERE throttled_until > since),
    (SELECT min(paced_until) FROM outbox.dispatch_lanes WHERE paced_until > since),
    (SELECT min(ends_at) FROM outbox.dispatch_holds WHERE ends_at > since)) - present;
END $$;

-- Also keeps a destination during its pause.
CREATE OR REPLACE FUNCTION outbox.forget_idle(now float8) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  idle tid[];
BEGIN
  DELETE FROM outbox.dispatch_told WHERE topic_key = ANY (ARRAY(
    SELECT topic_key FROM outbox.dispatch_told WHERE told_at <= now - 7 * 86400
    FOR UPDATE SKIP LOCKED));
  -- A claim waits for these rows, so the search comes before the lock. A row that changes
  -- meanwhile gets another `ctid`, and stays.
  idle := ARRAY(
    SELECT ctid FROM outbox.dispatch_destinations
    WHERE greatest(failed_at, open_until, paced_until, throttled_until, '-infinity') <= now - 86400
      AND (
        SELECT jsonb_object_agg(to_key, true) FROM (
          SELECT DISTINCT to_key FROM outbox.dispatch_outbox
          WHERE status IN ('pending', 'delivering')) busy) ? to_key IS NOT TRUE
    LIMIT 10000);
  DELETE FROM outbox.dispatch_destinations WHERE ctid = ANY (ARRAY(
    SELECT ctid FROM outbox.dispatch_destinations WHERE ctid = ANY (idle) FOR UPDATE SKIP LOCKED));
END $$;

-- A dispatch without `wait_s` stays due for a run that drains, like a released one.
CREATE OR REPLACE FUNCTION outbox.settle(t outbox.claim_terms, settlements outbox.settlement[]) RETURNS text[]
LANGUAGE plpgsql AS $$
DECLARE
  setting text := outbox.batch_history(true);
  written text[];
BEGIN
  WITH settled AS (
    UPDATE outbox.dispatch_outbox o
    SET status = s.status, reason_code = s.reason_code, reason_summary = s.reason_summary,
      attempt = s.attempt, unresolved = s.unresolved, last_error = s.last_error,
      next_attempt_at = CASE
        WHEN s.status <> 'pending' THEN t.now
        WHEN s.wait_s IS NULL OR (s.wait_s = 0 AND s.reason_code = 'dispatch.pending.released')
          THEN least(t.now, t.due_by, o.expires_at)
        ELSE least(t.now + s.wait_s, o.expires_at) END,
      is_later = coalesce(s.wait_s > 0, false),
      settled_token = o.lock_token, lock_token = NULL, holder = NULL,
      updated_at = t.now, source = 'scheduler', actor = t.holder, metadata = s.metadata
    FROM unnest(settlements) s
    WHERE o.seq = s.seq AND o.lock_token = s.lock_token
      AND o.seq = ANY (ARRAY(SELECT seq FROM unnest(settlements)))
    RETURNING o.id, o.kind, o.status, o.reason_code, o.reason_summary, o.metadata, s.lock_token
  ), history AS (
    INSERT INTO outbox.status_transitions (
      entity_id, previous_status, status, reason_code, reason_summary, source, actor, created_at,
      metadata, settled_token)
    SELECT id, 'delivering', status, reason_code, reason_summary, 'scheduler', t.holder, t.now,
      metadata, lock_token
    FROM settled
  ), counted AS (
    INSERT INTO outbox.dispatch_uncounted (at, kind, old_status, old_reason_code, status, reason_code)
    SELECT t.now, kind, 'delivering', 'dispatch.delivering.attempt', status, reason_code
    FROM settled)
  SELECT coalesce(array_agg(lock_token), '{}') INTO written FROM settled;
  setting := outbox.batch_history(false);
  RETURN written;
END $$;

-- A dispatch takes about 1 kB as JSON, so larger batches are not encoded only to be discarded.
CREATE OR REPLACE FUNCTION outbox.if_short(seqs bigint[]) RETURNS json LANGUAGE plpgsql STABLE AS $$
DECLARE
  most_bytes constant integer := 32768;
  dispatches json;
BEGIN
  IF cardinality(seqs) NOT BETWEEN 1 AND most_bytes / 1024 THEN RETURN NULL; END IF;
  SELECT CASE WHEN sum(octet_length(payload)) <= most_bytes
    THEN json_agg(o) FILTER (WHERE octet_length(payload) <= most_bytes) END
  INTO dispatches FROM (
    SELECT seq, id, kind, deliver_to, payload, dedup_key, ordering_key, status, attempt,
      max_attempts, next_attempt_at, ack_required, ack_token, lock_token, holder, unresolved,
      session_id, schedule_run_id, tenant_id, user_id, user_roles, correlation_id, last_error,
      created_at, expires_at, updated_at, reason_code, reason_summary, source, actor, metadata,
      traceparent
    FROM outbox.dispatch_outbox WHERE seq = ANY (seqs)) o;
  RETURN CASE WHEN octet_length(dispatches::text) <= most_bytes THEN dispatches END;
END $$;

CREATE OR REPLACE FUNCTION outbox.settle_and_claim(call jsonb) RETURNS json LANGUAGE plpgsql
SET jit = off SET plan_cache_mode = force_generic_plan SET extra_float_digits = 1
SET enable_seqscan = off SET enable_bitmapscan = off SET enable_sort = off AS $$
DECLARE
  t outbox.claim_terms := jsonb_populate_record(NULL::outbox.claim_terms, call -> 'terms');
  settlements constant outbox.settlement[] := ARRAY(
    SELECT s FROM jsonb_populate_recordset(NULL::outbox.settlement, call -> 'settle') s);
  alerts constant jsonb := nullif(call -> 'alerts', 'null');
  is_drain constant boolean := t.due_by IS NOT NULL;
  settled_at constant float8 := outbox.clock();
  written text[] := '{}';
  renewed boolean[];
  noted record;
  is_outdated boolean;
  walked_to text := call ->> 'walked_to';
  taken bigint[] := '{}';
  dying json;
  has_more boolean := false;
  next_in_pace_s float8;
BEGIN
  -- An outcome may wait for a row that others have locked, so it comes before the lock.
  t.now := settled_at;
  IF cardinality(settlements) > 0 THEN written := outbox.settle(t, settlements); END IF;
  IF call -> 'renew' <> '[]' THEN renewed := outbox.renew(call -> 'renew'); END IF;

  IF cardinality(settlements) > 0 OR t.at_most IS NOT NULL THEN t := outbox.begin_claim(t); END IF;
  noted := outbox.note_outcomes(t, settlements, written);
  IF noted.results IS NOT NULL THEN
    PERFORM outbox.note_pauses(t, call -> 'settle', noted.results);
  END IF;
  SELECT version > (call ->> 'version')::integer INTO is_outdated FROM outbox.dispatch_schema;
  IF alerts <> '{}' AND NOT is_outdated THEN
    PERFORM outbox.enter_alerts(
      t, ARRAY(SELECT seq FROM unnest(settlements) WHERE lock_token = ANY (written)), alerts);
  END IF;
  IF call -> 'unanswered' <> '[]' THEN
    PERFORM outbox.release_unanswered(t, call -> 'unanswered');
  END IF;

  IF t.at_most IS NOT NULL AND NOT is_outdated THEN
    SELECT * INTO walked_to, taken, dying, has_more FROM outbox.take(t, alerts, walked_to);
    IF NOT is_drain THEN
      has_more := outbox.note_sleep(t, cardinality(taken)) OR has_more;
    ELSIF taken = '{}' THEN
      t.look_ahead_s := coalesce((call ->> 'short_pause_s')::float8, 0);
      next_in_pace_s := outbox.next_in_pace_s(t);
    END IF;
  END IF;
  IF call -> 'enter' <> 'null' AND NOT is_outdated THEN
    PERFORM outbox.enter_runner(t, call -> 'enter', taken <> '{}');
  END IF;
  PERFORM outbox.note_seen(t);

  RETURN json_build_object(
    'settled_at', settled_at, 'results', noted.results, 'circuits', noted.circuits,
    'renewed', renewed, 'is_outdated', is_outdated, 'claimed_at', t.now, 'taken', taken,
    'dispatches', outbox.if_short(taken), 'walked_to', walked_to, 'dying', dying,
    'has_more', has_more, 'next_in_pace_s', next_in_pace_s);
END $$;

-- These let `status` find failing and blocked dispatches without reading a large backlog.
CREATE INDEX dispatch_tried ON outbox.dispatch_outbox (reason_code, attempt, to_key)
  WHERE status = 'pending' AND reason_code <> 'dispatch.pending.enqueued';
CREATE INDEX dispatch_parked ON outbox.dispatch_outbox (kind, to_key, next_attempt_at)
  WHERE status = 'pending' AND (is_later OR NOT ready);
