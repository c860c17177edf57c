-- How many messages may start in a lane, given concurrency limits, paces, circuits and pauses.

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

-- Whether some lanes of a destination may be open while others wait for a circuit or a pause.
CREATE FUNCTION outbox.circuits_differ() RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN EXISTS (SELECT FROM outbox.dispatch_routes WHERE has_circuit) AND (
    EXISTS (SELECT FROM outbox.dispatch_destinations WHERE open_until IS NOT NULL)
    OR EXISTS (SELECT FROM outbox.dispatch_destinations WHERE throttled_until IS NOT NULL));
END $$;

-- The number of live claims at the circuit of a lane.
CREATE FUNCTION outbox.circuit_flight(at float8, key text, lane_kind text) RETURNS integer
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN (
    SELECT count(*) FROM outbox.dispatch_outbox
    WHERE status = 'delivering' AND next_attempt_at > at AND (to_key = key) IS TRUE
      AND outbox.route_of(kind) IS NOT DISTINCT FROM outbox.route_of(lane_kind));
END $$;

-- How many more claims the circuit and the pause of a lane allow: 0, 1 for a probe, or null for any
-- number.
CREATE FUNCTION outbox.probe_room(t outbox.claim_terms, key text, kind text) RETURNS integer
LANGUAGE plpgsql STABLE AS $$
DECLARE
  circuit constant text := outbox.circuit_key(key, kind);
  most constant integer := (
    SELECT outbox.probe_limit(t, CASE WHEN outbox.has_circuit(t, route) THEN open_until END, throttled_until)
    FROM outbox.dispatch_destinations WHERE to_key = circuit);
BEGIN
  RETURN CASE most WHEN 0 THEN 0 WHEN 1 THEN (outbox.circuit_flight(t.now, key, kind) = 0)::integer END;
END $$;

CREATE FUNCTION outbox.lane_room(t outbox.claim_terms, destination text, kind text, scopes text[])
RETURNS integer LANGUAGE plpgsql STABLE AS $$
DECLARE
  key constant text := outbox.short_key(destination);
BEGIN
  IF scopes IS NULL THEN scopes := outbox.live_scopes(t); END IF;
  RETURN least(greatest(0, outbox.free_slots(t, key, kind, scopes)), outbox.probe_room(t, key, kind), CASE
    WHEN t.skip -> kind ? destination THEN 0
    WHEN t.look_ahead_s IS NOT NULL THEN 1
    WHEN outbox.pace_of(t, kind) = 0 THEN t.at_most
    WHEN outbox.next_start(t, key, kind) > t.now THEN 0
    ELSE 1 END);
END $$;

-- Takes candidates in order, and drops those whose slot, paced start or probe an earlier one has
-- used.
CREATE FUNCTION outbox.within_shared_limits(t outbox.claim_terms, candidates bigint[], scopes text[])
RETURNS bigint[] LANGUAGE plpgsql STABLE AS $$
DECLARE
  candidate bigint;
  o record;
  started text[] := '{}';
  probed text[] := '{}';
  by_circuit constant boolean := outbox.circuits_differ();
  chosen bigint[] := '{}';
BEGIN
  FOREACH candidate IN ARRAY candidates LOOP
    EXIT WHEN cardinality(chosen) >= t.at_most;
    SELECT to_key, kind, outbox.scope_of(t.route_paces, to_key, kind) AS pace_scope INTO o
    FROM outbox.dispatch_outbox WHERE seq = candidate;
    CONTINUE WHEN outbox.free_slots(t, o.to_key, o.kind, scopes) <= 0 OR o.pace_scope = ANY (started);
    IF by_circuit AND outbox.probe_room(t, o.to_key, o.kind) = 1 THEN
      CONTINUE WHEN outbox.circuit_key(o.to_key, o.kind) = ANY (probed);
      probed := probed || outbox.circuit_key(o.to_key, o.kind);
    END IF;
    IF outbox.pace_of(t, o.kind) > 0 THEN started := started || o.pace_scope; END IF;
    scopes := scopes || outbox.scope_of(t.route_limits, o.to_key, o.kind);
    chosen := chosen || candidate;
  END LOOP;
  RETURN chosen;
END $$;
