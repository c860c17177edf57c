-- Circuits and the pace of destinations. Callers hold the lock of all claims.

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

-- Records that the commands of these dispatches start now.
CREATE FUNCTION outbox.note_starts(t outbox.claim_terms, seqs bigint[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO outbox.dispatch_destinations (to_key, deliver_to, paced_at, paced_until)
  SELECT to_key, deliver_to, t.now, t.now + t.pace_s
  FROM outbox.dispatch_outbox WHERE seq = ANY (seqs)
  ON CONFLICT (to_key) DO UPDATE SET paced_at = t.now, paced_until = t.now + t.pace_s;
END $$;

-- Applies the current settings to cooldowns and paces that began under older ones, or under a clock
-- that was ahead. It writes only what changes.
CREATE FUNCTION outbox.apply_terms(t outbox.claim_terms) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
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

-- The seconds until a dispatch may start that only the pace keeps back; null if there is none.
CREATE FUNCTION outbox.next_in_pace_s(t outbox.claim_terms) RETURNS float8
LANGUAGE plpgsql STABLE AS $$
DECLARE
  waiting bigint[];
BEGIN
  t.pace_s := 0;
  -- The oldest dispatch need not be the first that may start, so it looks at more than it needs.
  IF t.at_most > 0 THEN t.at_most := 256; END IF;
  waiting := (outbox.choose(t, '')).chosen;
  RETURN (
    SELECT min(paced_until) - t.now FROM outbox.dispatch_destinations
    WHERE paced_until > t.now
      AND to_key = ANY (ARRAY(
        SELECT to_key FROM outbox.dispatch_outbox WHERE seq = ANY (waiting))));
END $$;
