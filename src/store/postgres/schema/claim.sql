-- Decides which messages may be sent now, and claims them.
--
-- One claim runs at a time, under an advisory lock. So limits, the order of keys and single probes
-- hold over all hosts. A claim waits for no message that others have locked.

-- Takes the lock of all claims until the commit, and then reads the clock. At a stricter isolation
-- level the claim would not see what the one before it did.
CREATE FUNCTION outbox.begin_claim(INOUT t outbox.claim_terms) LANGUAGE plpgsql AS $$
BEGIN
  IF current_setting('transaction_isolation') <> 'read committed' THEN
    RAISE EXCEPTION 'dispatch: a claim needs READ COMMITTED, not %',
      upper(current_setting('transaction_isolation')) USING ERRCODE = 'OX020';
  END IF;
  PERFORM pg_advisory_xact_lock('outbox.dispatch_outbox'::regclass::oid::integer, 0);
  t.now := outbox.clock();
  t.due_by := least(t.due_by, t.now);
END $$;

-- The lease for a kind in seconds; null if the kind is not claimed.
CREATE FUNCTION outbox.lease_of(t outbox.claim_terms, kind text) RETURNS float8
LANGUAGE sql IMMUTABLE AS $$
  SELECT CASE WHEN t.leases ? kind THEN (t.leases ->> kind)::float8 ELSE t.fallback_s END
$$;

-- The destination of each live claim, and the ordering keys that have one. An operator may put back
-- a message while a later one of its key runs, and the two must not run side by side.
CREATE FUNCTION outbox.live_claims(at float8, OUT to_keys text[], OUT ordering_keys text[])
LANGUAGE plpgsql STABLE AS $$
BEGIN
  SELECT coalesce(array_agg(to_key), '{}'),
    coalesce(array_agg(ordering_key) FILTER (WHERE ordering_key IS NOT NULL), '{}')
  INTO to_keys, ordering_keys
  FROM (
    SELECT to_key, ordering_key FROM outbox.dispatch_outbox
    WHERE status = 'delivering' AND next_attempt_at > at
    ORDER BY next_attempt_at) live;
END $$;

-- Chooses the messages for the free slots. Each slot goes to the destination with the fewest live
-- claims, and among those by the later of the message's due time and the destination's last start.
--
-- Lanes that are held, full, without a route or behind an open circuit are passed over whole. Of
-- the destinations that are left it compares only some more than it needs, each with all its lanes.
-- It begins after `walked_to` and returns where it stopped, so that thousands of destinations take
-- turns at a fixed cost. A caller remembers the starts of only a few destinations, so more than 16
-- take their turns by name. It then returns only a suffix for the last claimed name, which sorts
-- before any other character: \x01 if it has seen all destinations, and otherwise \x02.
--
-- Only destinations with a routed kind are searched. Where limits differ between lanes, each lane
-- offers what it could start if it were alone.
CREATE FUNCTION outbox.choose(t outbox.claim_terms, INOUT walked_to text, OUT chosen bigint[])
LANGUAGE plpgsql STABLE AS $$
DECLARE
  live constant record := outbox.live_claims(t.now);
  has_holds constant boolean := EXISTS (SELECT FROM outbox.dispatch_holds);
  has_circuits constant boolean := EXISTS (SELECT FROM outbox.dispatch_destinations);
  by_circuit constant boolean := has_circuits AND outbox.circuits_differ();
  is_by_lane constant boolean :=
    by_circuit OR num_nonnulls(t.route_limits, t.route_paces, t.skip, t.look_ahead_s) > 0;
  scopes constant text[] := CASE WHEN is_by_lane THEN outbox.live_scopes(t) END;
  kinds constant text[] := outbox.kinds_to_search(t);
  needed constant integer := t.at_most + cardinality(live.to_keys);
BEGIN
  WITH walk AS (
    SELECT * FROM outbox.destinations_with(kinds, walked_to)
    UNION ALL
    SELECT * FROM outbox.destinations_with(kinds, '')
    WHERE walked_to <> '' AND to_key <= walked_to COLLATE "C"
  ), open AS MATERIALIZED (
    SELECT w.*, flight,
      least(
        CASE WHEN by_circuit THEN 2147483647
          ELSE outbox.probe_limit(t, d.open_until, d.throttled_until) - flight END,
        CASE WHEN NOT is_by_lane THEN least(
          t.per_destination - flight,
          CASE WHEN t.pace_s = 0 THEN t.at_most WHEN d.paced_until > t.now THEN 0 ELSE 1 END)
        END) AS room
    FROM walk w
    CROSS JOIN LATERAL (SELECT cardinality(array_positions(live.to_keys, w.to_key)) AS flight) f
    LEFT JOIN LATERAL (
      SELECT open_until, paced_until, throttled_until FROM outbox.dispatch_destinations
      WHERE has_circuits AND to_key = w.to_key LIMIT 1) d ON true
  ), by_name AS MATERIALIZED (
    SELECT to_key FROM open WHERE t.starts IS NOT NULL OFFSET 16 LIMIT 1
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
    LIMIT CASE WHEN t.starts IS NULL THEN needed + 8 WHEN EXISTS (TABLE by_name) THEN needed END
  ), ranked AS (
    SELECT seq, due_at, flight, room,
      CASE WHEN EXISTS (TABLE by_name) THEN step
        ELSE greatest(due_at, (t.starts -> to_key)::float8) END AS turn,
      row_number() OVER (PARTITION BY to_key COLLATE "C" ORDER BY due_at, seq) AS place
    FROM (
      SELECT to_key, flight, room, row_number() OVER () AS step, unnest(seqs) AS seq,
        unnest(due_ats) AS due_at
      FROM offer) o
  )
  SELECT
    CASE WHEN EXISTS (TABLE by_name)
      THEN (SELECT CASE WHEN count(*) < needed THEN E'\x01' ELSE E'\x02' END FROM offer)
      ELSE coalesce((SELECT to_key FROM offer WHERE t.starts IS NULL OFFSET needed + 7), '') END,
    ARRAY(
      SELECT seq FROM ranked WHERE place <= room
      ORDER BY flight + place, turn, due_at, seq LIMIT CASE WHEN NOT is_by_lane THEN t.at_most END)
  INTO walked_to, chosen;
  IF is_by_lane AND t.look_ahead_s IS NULL THEN
    chosen := outbox.within_shared_limits(t, chosen, scopes);
  END IF;
END $$;

-- If there are only a few lanes, without a hold, pace, circuit or pause, all of them can be
-- compared, and starting the query in `choose` would be the main cost. Otherwise returns null.
CREATE FUNCTION outbox.choose_in_few_lanes(t outbox.claim_terms) RETURNS bigint[]
LANGUAGE plpgsql STABLE AS $$
DECLARE
  few constant integer := 16;
  lanes record;
  live record;
  room integer;
BEGIN
  IF t.pace_s > 0 OR num_nonnulls(t.route_limits, t.route_paces, t.skip) > 0 THEN RETURN NULL; END IF;
  SELECT array_agg(to_key) AS keys, array_agg(kind) AS kinds, array_agg(due_at) AS due_ats,
    EXISTS (SELECT FROM outbox.dispatch_holds) AS has_holds,
    EXISTS (SELECT FROM outbox.dispatch_destinations) AS has_circuits
  INTO lanes FROM (SELECT * FROM outbox.all_lanes() LIMIT few + 1) first;
  IF lanes.keys IS NULL THEN RETURN '{}'; END IF;
  IF cardinality(lanes.keys) > few OR lanes.has_holds THEN RETURN NULL; END IF;
  IF lanes.has_circuits THEN
    PERFORM FROM unnest(lanes.keys, lanes.kinds) l (key, kind)
    WHERE (
      SELECT coalesce(open_until, throttled_until) FROM outbox.dispatch_destinations
      WHERE to_key = (SELECT outbox.circuit_key(l.key, l.kind))) IS NOT NULL;
    IF FOUND THEN RETURN NULL; END IF;
  END IF;
  live := outbox.live_claims(t.now);
  IF cardinality(lanes.keys) = 1 AND outbox.lease_of(t, lanes.kinds[1]) IS NOT NULL THEN
    room := t.per_destination - cardinality(array_positions(live.to_keys, lanes.keys[1]));
    RETURN ARRAY(
      SELECT seq FROM outbox.due_in_lane(
        t, lanes.keys[1], lanes.kinds[1], lanes.due_ats[1], live.ordering_keys, false,
        greatest(0, least(room, t.at_most))));
  END IF;
  RETURN ARRAY(
    SELECT seq FROM (
      SELECT o.*, l.flight
        + row_number() OVER (PARTITION BY l.key ORDER BY o.next_attempt_at, o.seq) AS slot,
        greatest(o.next_attempt_at, l.started_at) AS turn
      FROM (
        SELECT *, cardinality(array_positions(live.to_keys, key)) AS flight,
          (t.starts -> key)::float8 AS started_at
        FROM unnest(lanes.keys, lanes.kinds, lanes.due_ats) lane (key, kind, due_at)
        WHERE outbox.lease_of(t, kind) IS NOT NULL OFFSET 0) l
      CROSS JOIN outbox.due_in_lane(
        t, l.key, l.kind, l.due_at, live.ordering_keys, false,
        least(t.at_most, greatest(0, t.per_destination - l.flight))) o) offered
    WHERE slot <= t.per_destination
    ORDER BY slot, turn, next_attempt_at, seq LIMIT t.at_most);
END $$;

-- Chooses by the same rule, but reads less where many destinations wait. There, those without a
-- live claim fill all slots with one message each.
CREATE FUNCTION outbox.choose_quickly(
  t outbox.claim_terms, INOUT walked_to text, OUT chosen bigint[]
) LANGUAGE plpgsql STABLE AS $$
DECLARE
  are_many boolean;
  one_each outbox.claim_terms;
  choice record;
BEGIN
  t.leases := outbox.allowed_leases(t);
  IF walked_to = '' THEN chosen := outbox.choose_in_few_lanes(t); END IF;
  IF chosen IS NOT NULL THEN RETURN; END IF;
  are_many := walked_to <> '' AND right(walked_to, 1) <> E'\x01';
  one_each := t;
  IF are_many THEN one_each.per_destination := 1; END IF;
  choice := outbox.choose(one_each, walked_to);
  IF are_many AND cardinality(choice.chosen) < t.at_most THEN
    choice := outbox.choose(t, walked_to);
  END IF;
  walked_to := choice.walked_to;
  chosen := choice.chosen;
END $$;

-- Chooses messages and locks them. If others have locked or changed some, it chooses again
-- without those. Each choice is twice as wide, to get past a destination whose rows are all locked.
CREATE FUNCTION outbox.choose_and_lock(
  t outbox.claim_terms, INOUT walked_to text, OUT chosen bigint[]
) LANGUAGE plpgsql AS $$
DECLARE
  wanted constant integer := t.at_most;
  choice record;
BEGIN
  FOR try IN 1..10 LOOP
    choice := outbox.choose_quickly(t, walked_to);
    chosen := ARRAY(
      SELECT o.seq FROM unnest(choice.chosen) c (seq) CROSS JOIN LATERAL (
        SELECT seq, status, next_attempt_at, moving_hold FROM outbox.dispatch_outbox
        WHERE seq = c.seq LIMIT 1 FOR UPDATE SKIP LOCKED) o
      WHERE o.status IN ('pending', 'delivering')
        AND o.next_attempt_at <= t.due_by
        AND o.moving_hold IS NULL
      LIMIT wanted);
    EXIT WHEN chosen = choice.chosen OR cardinality(chosen) = wanted;
    t.at_most := t.at_most * 2;
    t.in_hand := t.in_hand || ARRAY(SELECT unnest(choice.chosen) EXCEPT SELECT unnest(chosen));
  END LOOP;
  walked_to := choice.walked_to;
END $$;

-- Replaces every second probe of a circuit with its newest untried message, and locks that. So
-- messages that always fail cannot take all probes. A `per_destination` of 1 keeps its order,
-- and a message that an operator has retried keeps its probe.
CREATE FUNCTION outbox.vary_probes(t outbox.claim_terms, chosen bigint[]) RETURNS bigint[]
LANGUAGE plpgsql AS $$
DECLARE
  scopes text[];
  probe record;
BEGIN
  PERFORM FROM outbox.dispatch_destinations WHERE open_until <= t.due_by LIMIT 1;
  IF NOT FOUND THEN RETURN chosen; END IF;
  FOR probe IN
    SELECT o.seq, o.to_key, o.deliver_to, outbox.route_of(o.kind) AS route
    FROM outbox.dispatch_outbox o
    WHERE o.seq = ANY (chosen) AND o.reason_code <> 'dispatch.pending.operator_retry'
      AND (
        SELECT open_until IS NOT NULL AND (failures - t.failures) % 2 <> 0
        FROM outbox.dispatch_destinations WHERE to_key = (SELECT outbox.circuit_key(o.to_key, o.kind)))
  LOOP
    scopes := outbox.live_scopes(t);
    t.leases := outbox.allowed_leases(t);
    chosen[array_position(chosen, probe.seq)] := coalesce((
      SELECT newest.seq FROM outbox.lanes_of(probe.to_key, '', NULL) l CROSS JOIN LATERAL (
        SELECT seq, next_attempt_at FROM outbox.dispatch_outbox o
        WHERE to_key = probe.to_key AND kind = l.kind AND next_attempt_at <= t.due_by
          AND status IN ('pending', 'delivering') AND ready AND NOT is_later AND moving_hold IS NULL
          AND attempt = 0 AND seq <> ALL (t.in_hand) AND outbox.obstacle(t, o) IS NULL
        ORDER BY next_attempt_at DESC, seq DESC LIMIT 1 FOR UPDATE SKIP LOCKED) newest
      WHERE outbox.route_of(l.kind) IS NOT DISTINCT FROM probe.route
        AND outbox.lease_of(t, l.kind) IS NOT NULL AND outbox.free_slots(t, '', l.kind, '{}') > 1
        AND outbox.hold_on(probe.deliver_to, l.kind, NULL, t.now) IS NULL
        AND outbox.lane_room(t, probe.deliver_to, l.kind, scopes) > 0
      ORDER BY newest.next_attempt_at DESC, newest.seq DESC LIMIT 1), probe.seq);
  END LOOP;
  RETURN CASE WHEN FOUND THEN outbox.within_shared_limits(t, chosen, scopes) ELSE chosen END;
END $$;

-- Claims messages that the caller has chosen and locked.
CREATE FUNCTION outbox.claim(t outbox.claim_terms, chosen bigint[]) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  setting text := outbox.batch_history(true);
BEGIN
  WITH claimed AS (
    UPDATE outbox.dispatch_outbox o
    SET status = 'delivering', reason_code = 'dispatch.delivering.attempt', attempt = attempt + 1,
      lock_token = t.seed || lpad(to_hex(array_position(chosen, seq)), 32 - length(t.seed), '0'),
      holder = t.holder,
      reason_summary = 'attempt ' || (attempt + 1) || ' of ' || max_attempts || CASE
        WHEN status = 'delivering' THEN '; the runner of attempt ' || attempt || ' vanished'
        ELSE '' END,
      next_attempt_at = t.now + outbox.lease_of(t, kind), is_later = true, ready = true,
      first_due_at = coalesce(first_due_at, next_attempt_at),
      backoff_until = CASE WHEN attempt > 0 THEN backoff_until END,
      metadata = '{"attempt":' || (attempt + 1) || CASE WHEN attempt > 0 AND backoff_until > t.now
        THEN ',"early_ms":' || ceil((backoff_until - t.now) * 1000)::bigint ELSE '' END || '}',
      updated_at = t.now, source = 'scheduler', actor = t.holder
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

-- Claims messages of one priority. `leases` has its waiting kinds, or is null if all are normal.
-- `is_cut` says that the next message must not be claimed ahead, because a crash would use up its
-- last attempt, or because it may have caused a crash. The search does not move past that message.
-- Here `walked_to` joins the positions of all priorities with a control character.
CREATE FUNCTION outbox.claim_level(
  t outbox.claim_terms, rank integer, leases jsonb,
  INOUT walked_to text, OUT chosen bigint[], OUT is_cut boolean
) LANGUAGE plpgsql AS $$
DECLARE
  positions text[];
  level outbox.claim_terms := t;
  choice record;
  cut_at integer;
BEGIN
  level.starts := t.starts -> rank;
  IF leases IS NOT NULL THEN
    level.leases := leases;
    level.fallback_s := NULL;
  END IF;
  choice := outbox.choose_and_lock(level, split_part(walked_to, E'\x1f', rank + 1));
  chosen := choice.chosen;
  IF t.failures > 0 AND chosen <> '{}' THEN chosen := outbox.vary_probes(t, chosen); END IF;
  IF cardinality(chosen) > t.free_slots THEN
    SELECT min(array_position(chosen, seq)) INTO cut_at FROM outbox.dispatch_outbox
    WHERE seq = ANY (chosen[t.free_slots + 1:])
      AND (attempt + 1 >= max_attempts OR status = 'delivering');
    chosen := coalesce(chosen[:cut_at - 1], chosen);
    is_cut := cut_at IS NOT NULL;
  END IF;
  IF walked_to <> '' OR choice.walked_to <> '' THEN
    positions := string_to_array(walked_to || E'\x1f\x1f', E'\x1f');
    IF t.starts IS NULL OR choice.walked_to = '' THEN
      IF cut_at IS NULL THEN positions[rank + 1] := choice.walked_to; END IF;
    ELSIF chosen <> '{}' THEN
      positions[rank + 1] := to_key || choice.walked_to
      FROM outbox.dispatch_outbox WHERE seq = chosen[cardinality(chosen)];
    END IF;
    walked_to := rtrim(array_to_string(positions, E'\x1f'), E'\x1f');
  END IF;
  IF chosen <> '{}' THEN PERFORM outbox.claim(t, chosen); END IF;
END $$;

-- Claims for each priority that has a waiting kind, the highest first. Each claim is written at
-- once, so that it counts for the limits of lower priorities. The rank keeps the lock tokens apart.
CREATE FUNCTION outbox.claim_by_priority(
  t outbox.claim_terms, INOUT walked_to text, OUT chosen bigint[]
) LANGUAGE plpgsql AS $$
DECLARE
  seed constant text := t.seed;
  level record;
  claimed record;
BEGIN
  chosen := '{}';
  t.leases := outbox.allowed_leases(t);
  FOR level IN
    WITH waiting AS (SELECT kind, outbox.lease_of(t, kind) AS lease_s FROM outbox.lane_kinds())
    SELECT coalesce((t.ranks -> kind)::integer, 1) AS rank, jsonb_object_agg(kind, lease_s) AS leases,
      CASE WHEN count(*) < (SELECT count(*) FROM waiting) THEN array_agg(kind) END AS kinds
    FROM waiting
    WHERE lease_s IS NOT NULL AND (
      NOT EXISTS (SELECT FROM outbox.dispatch_holds) OR outbox.hold_on(NULL, kind, NULL, t.now) IS NULL)
    GROUP BY 1 ORDER BY 1
  LOOP
    t.kinds := level.kinds;
    t.seed := seed || level.rank;
    claimed := outbox.claim_level(t, level.rank, level.leases, walked_to);
    walked_to := claimed.walked_to;
    chosen := chosen || claimed.chosen;
    t.at_most := t.at_most - cardinality(claimed.chosen);
    t.free_slots := t.free_slots - least(t.free_slots, cardinality(claimed.chosen));
    EXIT WHEN t.at_most = 0 OR claimed.is_cut;
  END LOOP;
END $$;

-- Why one unfinished message cannot be claimed; null if it can. The values are those of `Refusal`
-- in src/store/delivery.ts. Older programs get only the values that they know.
CREATE FUNCTION outbox.obstacle(t outbox.claim_terms, o outbox.dispatch_outbox) RETURNS text
LANGUAGE plpgsql STABLE AS $$
DECLARE
  live constant record := outbox.live_claims(t.now);
  flight constant integer := outbox.circuit_flight(t.now, o.to_key, o.kind);
  circuit constant text := outbox.circuit_key(o.to_key, o.kind);
  d outbox.dispatch_destinations;
BEGIN
  t.leases := outbox.allowed_leases(t);
  SELECT * INTO d FROM outbox.dispatch_destinations WHERE to_key = circuit;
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
