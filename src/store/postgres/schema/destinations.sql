-- Circuits, paces and pauses of destinations. Callers hold the lock of all claims.

-- Records a failure. Enough failures in a row open the circuit, and a failure after the cooldown
-- starts a new one. Returns a `CircuitChange` of src/store/delivery.ts.
CREATE FUNCTION outbox.note_failure(t outbox.claim_terms, destination text) RETURNS text
LANGUAGE plpgsql AS $$
DECLARE
  d outbox.dispatch_destinations;
BEGIN
  INSERT INTO outbox.dispatch_destinations AS known (to_key, deliver_to, failing_since)
  VALUES (outbox.short_key(destination), destination, t.now)
  ON CONFLICT (to_key) DO UPDATE SET failing_since = coalesce(known.failing_since, t.now)
  RETURNING * INTO d;
  IF t.failures = 0 THEN RETURN NULL; END IF;
  UPDATE outbox.dispatch_destinations SET failures = failures + 1, failed_at = t.now
  WHERE to_key = d.to_key;
  IF d.open_until IS NULL AND d.failures + 1 < t.failures THEN RETURN NULL; END IF;
  UPDATE outbox.dispatch_destinations
  SET opened_at = CASE WHEN open_until IS NULL THEN t.now ELSE opened_at END,
    open_until = CASE WHEN open_until > t.now THEN open_until ELSE t.now + t.cooldown_s END
  WHERE to_key = d.to_key;
  RETURN CASE WHEN d.open_until IS NULL THEN 'opened' ELSE 'still open' END;
END $$;

-- Records a success, which closes the circuit. Returns a `CircuitChange`.
CREATE FUNCTION outbox.note_success(destination text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
  key constant text := outbox.short_key(destination);
  d outbox.dispatch_destinations;
BEGIN
  SELECT * INTO d FROM outbox.dispatch_destinations WHERE to_key = key;
  IF d.failing_since IS NULL AND d.open_until IS NULL THEN RETURN NULL; END IF;
  UPDATE outbox.dispatch_destinations
  SET failures = 0, failing_since = NULL, failed_at = NULL, opened_at = NULL, open_until = NULL
  WHERE to_key = key;
  RETURN CASE WHEN d.open_until IS NOT NULL THEN 'closed' END;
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

-- Records that the commands of these messages start now.
CREATE FUNCTION outbox.note_starts(t outbox.claim_terms, seqs bigint[]) RETURNS void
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

-- Applies the current settings to cooldowns and paces that began under older ones, or under a clock
-- that was ahead. It writes only what changes. A library worker has its own options, so it leaves
-- the circuits and paces of runners alone.
CREATE FUNCTION outbox.apply_terms(t outbox.claim_terms) RETURNS void LANGUAGE plpgsql AS $$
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

-- The seconds until a message may start that only a pace or a short pause delays; null if none.
-- It copies `t` for the same reason as `take`.
CREATE FUNCTION outbox.next_in_pace_s(t outbox.claim_terms) RETURNS float8
LANGUAGE plpgsql STABLE AS $$
DECLARE
  t outbox.claim_terms := (SELECT next_in_pace_s.t);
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
