-- Decides which dispatches may be sent now, and claims them.
--
-- One claim runs at a time, under an advisory lock. So limits, the order of keys and single probes
-- hold over all hosts. A claim waits for no dispatch that others have locked.

-- What a claim may take. Times are epoch seconds.
--
--   due_by       only dispatches that were due then; null means now
--   leases       the lease in seconds for each kind; null means that the kind is not claimed
--   fallback_s   the same for all other kinds
--   failures     failures in a row that open a circuit; 0 means that there are no circuits
--   in_hand      dispatches to leave out
--   seed         24 random hex digits, with which all lock tokens of this claim begin
--   now          set by `begin_claim`
CREATE TYPE outbox.claim_terms AS (
  holder text,
  due_by float8,
  at_most integer,
  per_destination integer,
  pace_s float8,
  leases jsonb,
  fallback_s float8,
  failures integer,
  cooldown_s float8,
  in_hand bigint[],
  seed text,
  now float8
);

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

-- How many live claims a destination may have. After a cooldown that is one, the probe.
CREATE FUNCTION outbox.limit_of(t outbox.claim_terms, open_until float8) RETURNS integer
LANGUAGE sql IMMUTABLE AS $$
  SELECT CASE
    WHEN open_until IS NULL OR t.failures = 0 THEN t.per_destination
    WHEN open_until <= t.due_by THEN 1
    ELSE 0 END
$$;

-- The destination of each live claim, and the ordering keys that have one. An operator may put back
-- a dispatch while a later one of its key runs, and the two must not run side by side.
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

-- Puts dispatches that have come due into their lanes. Returns whether more of them wait.
CREATE FUNCTION outbox.fill_lanes(at float8) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
  at_most constant integer := 1000;
  due constant bigint[] := ARRAY(
    SELECT seq FROM outbox.dispatch_outbox
    WHERE status IN ('pending', 'delivering') AND is_later AND next_attempt_at <= at
    ORDER BY next_attempt_at
    LIMIT at_most
    FOR UPDATE SKIP LOCKED);
BEGIN
  IF due <> '{}' THEN
    UPDATE outbox.dispatch_outbox SET is_later = false WHERE seq = ANY (due);
  END IF;
  RETURN cardinality(due) = at_most;
END $$;

-- The dispatches in the index dispatch_lane.
CREATE VIEW outbox.dispatch_in_lane AS
SELECT seq, to_key, deliver_to, kind, ordering_key, next_attempt_at, attempt, max_attempts,
  expires_at
FROM outbox.dispatch_outbox
WHERE status IN ('pending', 'delivering') AND ready AND NOT is_later AND moving_hold IS NULL;

-- The first lane of each destination after this one, in order. Each costs one step in the index.
-- The planner inlines this function, so only the destinations that the caller reads are found.
CREATE FUNCTION outbox.destinations_after(after_key text)
RETURNS TABLE (to_key text, deliver_to text, kind text, due_at float8) LANGUAGE sql STABLE AS $$
  WITH RECURSIVE lane AS (
    (SELECT o.to_key, o.deliver_to, o.kind, o.next_attempt_at FROM outbox.dispatch_in_lane o
     WHERE o.to_key > after_key
     ORDER BY o.to_key, o.kind, o.next_attempt_at LIMIT 1)
    UNION ALL
    SELECT n.* FROM lane l CROSS JOIN LATERAL (
      SELECT o.to_key, o.deliver_to, o.kind, o.next_attempt_at FROM outbox.dispatch_in_lane o
      WHERE o.to_key > l.to_key
      ORDER BY o.to_key, o.kind, o.next_attempt_at LIMIT 1) n)
  SELECT * FROM lane
$$;

-- All lanes of a destination, given its first. Each costs one step, however long it is.
CREATE FUNCTION outbox.lanes_of(key text, first_kind text, first_due_at float8)
RETURNS TABLE (kind text, due_at float8) LANGUAGE sql STABLE AS $$
  WITH RECURSIVE lane (kind, due_at) AS (
    SELECT first_kind COLLATE "C", first_due_at
    UNION ALL
    SELECT n.* FROM lane l CROSS JOIN LATERAL (
      SELECT o.kind, o.next_attempt_at FROM outbox.dispatch_in_lane o
      WHERE o.to_key = key AND o.kind > l.kind
      ORDER BY o.kind, o.next_attempt_at LIMIT 1) n)
  SELECT * FROM lane
$$;

-- Chooses the dispatches for the free slots. Each slot goes to the destination with the fewest live
-- claims, and among those to the dispatch that has been due for longest.
--
-- Lanes that are held, full, without a route or behind an open circuit are passed over whole. Of
-- the destinations that are left it compares only some more than it needs, each with all its lanes.
-- It begins after `walked_to` and returns where it stopped, so that thousands of destinations take
-- turns at a fixed cost.
CREATE FUNCTION outbox.choose(t outbox.claim_terms, INOUT walked_to text, OUT chosen bigint[])
LANGUAGE plpgsql STABLE AS $$
DECLARE
  live constant record := outbox.live_claims(t.now);
  has_holds constant boolean := EXISTS (SELECT FROM outbox.dispatch_holds);
  has_circuits constant boolean := EXISTS (SELECT FROM outbox.dispatch_destinations);
  enough constant integer := t.at_most + cardinality(live.to_keys) + 8;
BEGIN
  WITH walk AS (
    SELECT * FROM outbox.destinations_after(walked_to)
    UNION ALL
    SELECT * FROM outbox.destinations_after('')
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

-- Chooses by the same rule, but reads less where many destinations wait. There, those without a
-- live claim fill all slots with one dispatch each.
CREATE FUNCTION outbox.choose_quickly(
  t outbox.claim_terms, INOUT walked_to text, OUT chosen bigint[]
) LANGUAGE plpgsql STABLE AS $$
DECLARE
  one_each outbox.claim_terms := t;
  choice record;
BEGIN
  IF walked_to <> '' THEN one_each.per_destination := 1; END IF;
  choice := outbox.choose(one_each, walked_to);
  IF walked_to <> '' AND cardinality(choice.chosen) < t.at_most THEN
    choice := outbox.choose(t, walked_to);
  END IF;
  walked_to := choice.walked_to;
  chosen := choice.chosen;
END $$;

-- Chooses dispatches and locks them. If others have locked or changed some, it chooses again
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

-- Claims dispatches that the caller has chosen and locked.
CREATE FUNCTION outbox.claim(t outbox.claim_terms, chosen bigint[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  UPDATE outbox.dispatch_outbox
  SET status = 'delivering', reason_code = 'dispatch.delivering.attempt', attempt = attempt + 1,
    lock_token = t.seed || lpad(to_hex(array_position(chosen, seq)), 8, '0'), holder = t.holder,
    reason_summary = 'attempt ' || (attempt + 1) || ' of ' || max_attempts || CASE
      WHEN status = 'delivering' THEN '; the runner of attempt ' || attempt || ' vanished'
      ELSE '' END,
    next_attempt_at = t.now + outbox.lease_of(t, kind), is_later = true, ready = true,
    metadata = '{"attempt":' || (attempt + 1) || '}', updated_at = t.now, source = 'scheduler',
    actor = t.holder
  WHERE seq = ANY (chosen);
  IF t.pace_s > 0 THEN PERFORM outbox.note_starts(t, chosen); END IF;
END $$;

-- What keeps one unfinished dispatch from being claimed; null if nothing does. The words are those
-- of `Refusal` in src/store/delivery.ts.
CREATE FUNCTION outbox.obstacle(t outbox.claim_terms, o outbox.dispatch_outbox) RETURNS text
LANGUAGE plpgsql STABLE AS $$
DECLARE
  live constant record := outbox.live_claims(t.now);
  d outbox.dispatch_destinations;
BEGIN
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
    WHEN cardinality(array_positions(live.to_keys, o.to_key)) >= outbox.limit_of(t, d.open_until)
      THEN CASE WHEN d.open_until IS NULL THEN 'destination full' ELSE 'circuit open' END
    WHEN t.pace_s > 0 AND d.paced_until > t.now THEN 'too soon'
  END;
END $$;
