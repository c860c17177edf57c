-- Decides where a destination stands among the others (docs/internals/decisions.md#turns).

-- What `live_claims` returns, and the kind of each claim. `own_kinds` has null in its place unless
-- the claim is the caller's, and its kind shares the limit of the destination.
CREATE FUNCTION outbox.live_lanes(
  t outbox.claim_terms, OUT to_keys text[], OUT ordering_keys text[], OUT kinds text[], OUT own_kinds text[]
) LANGUAGE plpgsql STABLE AS $$
BEGIN
  SELECT coalesce(array_agg(to_key), '{}'),
    coalesce(array_agg(ordering_key) FILTER (WHERE ordering_key IS NOT NULL), '{}'), array_agg(kind),
    array_agg(CASE WHEN holder = t.holder AND t.route_limits -> kind IS NULL THEN kind END)
  INTO to_keys, ordering_keys, kinds, own_kinds
  FROM (
    SELECT to_key, ordering_key, kind, holder FROM outbox.dispatch_outbox
    WHERE status = 'delivering' AND next_attempt_at > t.now ORDER BY next_attempt_at) live;
END $$;

-- How many of the claims in `live_lanes` count against a destination whose next message has this
-- kind. The rule is that of `loadOf` in ../../sqlite/turns.ts.
CREATE FUNCTION outbox.load_of(key text, next_kind text, live record)
RETURNS integer LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
  places constant integer[] := array_positions(live.to_keys, key);
  place integer;
  other_kind text;
  in_lane integer := 0;
BEGIN
  FOREACH place IN ARRAY places LOOP
    IF live.kinds[place] = next_kind THEN
      in_lane := in_lane + 1;
    ELSIF live.own_kinds[place] <> other_kind THEN
      RETURN cardinality(places);
    ELSE
      other_kind := coalesce(other_kind, live.own_kinds[place]);
    END IF;
  END LOOP;
  RETURN in_lane;
END $$;

-- The turn of a destination among few; the earliest goes first. A claim that was given back has
-- lost its due time.
CREATE FUNCTION outbox.turn_of(t outbox.claim_terms, key text, due_at float8) RETURNS float8
LANGUAGE sql IMMUTABLE AS $$
  SELECT greatest(CASE WHEN key = ANY (t.given_back) THEN 0 ELSE due_at END, (t.starts -> key)::float8)
$$;

-- Finds the next destination of a priority that was already waiting when the round began, and
-- counts the newcomers before it. `next_key` is null if there is none. Callers need no lock.
CREATE FUNCTION outbox.skip_newcomers(
  terms jsonb, rank integer, after_key text, began_at float8, OUT next_key text, OUT skipped integer
) LANGUAGE plpgsql
SET jit = off SET plan_cache_mode = force_generic_plan
SET enable_seqscan = off SET enable_bitmapscan = off SET enable_sort = off AS $$
DECLARE
  at_most constant integer := 2000;
  t outbox.claim_terms := jsonb_populate_record(NULL::outbox.claim_terms, terms);
  listed constant record := outbox.with_awake(outbox.bookmark_at(outbox.clock()));
  kinds text[];
  due_at float8;
BEGIN
  t.leases := outbox.allowed_leases(t);
  kinds := ARRAY(
    SELECT kind FROM outbox.kinds_among(listed.kinds)
    WHERE outbox.lease_of(t, kind) IS NOT NULL AND coalesce((t.ranks -> kind)::integer, 1) = rank);
  skipped := 0;
  LOOP
    SELECT w.to_key, (SELECT min(l.due_at) FROM outbox.lanes_of(w.to_key, w.kind, w.due_at) l WHERE l.kind = ANY (kinds))
    INTO next_key, due_at FROM outbox.destinations_with(kinds, coalesce(next_key, after_key)) w LIMIT 1;
    EXIT WHEN next_key IS NULL OR due_at <= began_at OR skipped = at_most;
    skipped := skipped + 1;
  END LOOP;
END $$;
