-- Keeps blocked lanes out of the way of claims (docs/internals/decisions.md#blocked-destinations).
-- A message that is set aside stays in its lane. Searches find that lane through its row in
-- dispatch_aside_lanes, unless the row is asleep. Only claims write these rows, under their lock.

CREATE FUNCTION outbox.anything_aside() RETURNS SETOF text LANGUAGE sql STABLE AS $$
  SELECT to_key FROM outbox.dispatch_openings UNION ALL SELECT deliver_to FROM outbox.dispatch_aside_lanes
  UNION ALL SELECT to_key FROM outbox.dispatch_set_aside
$$;

-- What may block a lane, and until when. Searches skip a kind that is on hold by themselves.
CREATE FUNCTION outbox.blocks(key text, destination text, lane_kind text)
RETURNS TABLE (cause text, ends_at float8) LANGUAGE sql STABLE AS $$
  SELECT 'hold', coalesce(ends_at, 'infinity') FROM outbox.dispatch_holds
  WHERE left(coalesce(deliver_to, ordering_key, ''), 256) = left(destination, 256)
    AND deliver_to = destination AND coalesce(kind = lane_kind, true) AND ordering_key IS NULL
  UNION ALL
  SELECT 'own pace', paced_until FROM outbox.dispatch_lanes WHERE to_key = key AND kind = lane_kind
  UNION ALL
  SELECT CASE WHEN to_key = key THEN cause ELSE 'own ' || cause END, ends_at
  FROM outbox.dispatch_destinations, LATERAL (
    VALUES ('pace', paced_until), ('circuit', open_until), ('pause', throttled_until)) b (cause, ends_at)
  WHERE to_key IN (key, key || E'\x1froute=' || lane_kind)
$$;

-- A block stops this claim if it ends after this time: infinity if its settings ignore the cause.
CREATE FUNCTION outbox.blocks_after(t outbox.claim_terms, kind text, cause text) RETURNS float8
LANGUAGE sql STABLE AS $$
  SELECT CASE
    WHEN cause = 'hold' OR outbox.lease_of(t, kind) IS NULL THEN t.now
    WHEN (cause LIKE 'own %') <> CASE WHEN cause LIKE '%pace' THEN t.route_paces -> kind IS NOT NULL
      ELSE outbox.route_of(kind) IS NOT NULL END THEN 'infinity'
    WHEN cause LIKE '%circuit' AND outbox.has_circuit(t, CASE WHEN cause LIKE 'own %' THEN kind END)
      THEN t.due_by
    WHEN cause LIKE '%pause' OR cause LIKE '%pace' AND outbox.pace_of(t, kind) > 0 THEN t.now
    ELSE 'infinity' END
$$;

-- Puts the blocked lanes of these destinations to sleep, and sets some of their messages aside.
-- Deletes the rows of those that have none. Returns whether anything has changed. That pays neither
-- for the first few lanes, nor in a dry run.
--
-- `at_most` bounds the time under the lock of all claims, so a large burst for a blocked
-- destination takes many claims to clear. Messages that are held by their ordering key stay in the
-- way, because such a hold does not block their whole lane.
CREATE FUNCTION outbox.set_aside(t outbox.claim_terms, destinations text[]) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
  at_most constant integer := 256;
  has_changed boolean;
BEGIN
  IF cardinality(destinations) <= 16 AND NOT EXISTS (SELECT FROM outbox.dispatch_aside_lanes)
    OR current_setting('outbox_claim.is_dry', true) = 'on'
  THEN
    RETURN false;
  END IF;
  t.leases := outbox.allowed_leases(t);
  WITH lane AS (
    SELECT key COLLATE "C", l.kind, name, b.*
    FROM unnest(destinations) name, outbox.short_key(name) key, outbox.lanes_of(key, '', NULL) l, LATERAL (
      SELECT * FROM outbox.blocks(key, name, l.kind)
      WHERE CASE WHEN ends_at > t.now THEN ends_at > outbox.blocks_after(t, l.kind, cause) END
        AND l.kind <> '' AND outbox.lease_of(t, l.kind) IS NOT NULL
      ORDER BY ends_at DESC LIMIT 1) b
    LIMIT at_most
  ), slept AS (
    INSERT INTO outbox.dispatch_aside_lanes AS a (to_key, kind, deliver_to, cause, wakes_at) TABLE lane
    ON CONFLICT (to_key, kind) DO UPDATE SET cause = excluded.cause, wakes_at = excluded.wakes_at
    WHERE a.cause IS NULL RETURNING 1
  ), moved AS (
    UPDATE outbox.dispatch_outbox SET ready = false, is_aside = true WHERE seq = ANY (ARRAY(
      SELECT o.seq FROM lane, LATERAL (
        SELECT seq FROM outbox.dispatch_outbox WHERE to_key = lane.key AND kind = lane.kind AND lock_token IS NULL
          AND status IN ('pending', 'delivering') AND ready AND NOT is_later AND moving_hold IS NULL
        ORDER BY next_attempt_at, seq FOR NO KEY UPDATE SKIP LOCKED) o LIMIT at_most))
    RETURNING 1)
  SELECT EXISTS (TABLE slept) OR EXISTS (TABLE moved) INTO has_changed;
  DELETE FROM outbox.dispatch_aside_lanes a
  WHERE to_key = ANY (ARRAY(SELECT outbox.short_key(unnest(destinations)))) AND (cause IS NULL) IS TRUE
    AND NOT EXISTS (SELECT FROM outbox.dispatch_set_aside WHERE to_key = a.to_key AND kind = a.kind OFFSET 0);
  RETURN has_changed OR FOUND;
END $$;

-- Notes that a block has ended early. A claim sees the note exactly when it sees the change.
CREATE FUNCTION outbox.dispatch_opens() RETURNS trigger LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  INSERT INTO outbox.dispatch_openings (to_key) VALUES (outbox.short_key(OLD.deliver_to));
  RETURN NULL;
END $$;
CREATE TRIGGER dispatch_opens AFTER UPDATE OR DELETE ON outbox.dispatch_holds
FOR EACH ROW WHEN (OLD.deliver_to IS NOT NULL) EXECUTE FUNCTION outbox.dispatch_opens();
CREATE TRIGGER dispatch_opens AFTER UPDATE ON outbox.dispatch_destinations FOR EACH ROW
WHEN (OLD.open_until > coalesce(NEW.open_until, 0) OR OLD.paced_until > coalesce(NEW.paced_until, 0)
  OR OLD.throttled_until > coalesce(NEW.throttled_until, 0)) EXECUTE FUNCTION outbox.dispatch_opens();
CREATE TRIGGER dispatch_forgets AFTER DELETE ON outbox.dispatch_destinations
FOR EACH ROW EXECUTE FUNCTION outbox.dispatch_opens();

-- Each pair of a kind and a cause among the sleeping lanes, at the cost of one step.
CREATE FUNCTION outbox.sleeping_sorts() RETURNS TABLE (kind text, cause text) LANGUAGE sql STABLE AS $$
  WITH RECURSIVE sort (kind, cause) AS (
    SELECT '' COLLATE "C", '' COLLATE "C"
    UNION ALL
    SELECT n.* FROM sort s, LATERAL (
      SELECT kind, cause FROM outbox.dispatch_aside_lanes
      WHERE cause IS NOT NULL AND (kind, cause) > (s.kind, s.cause) ORDER BY 1, 2 LIMIT 1) n)
  SELECT * FROM sort OFFSET 1
$$;

-- Wakes the lanes whose block has ended, or does not stop this claim. Returns whether more wait.
-- `at_most` bounds the time under the lock of all claims. The other lanes follow in the next
-- claims, whatever their priority.
CREATE FUNCTION outbox.wake_lanes(t outbox.claim_terms) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
  at_most constant integer := 500;
  notes constant tid[] := ARRAY(SELECT ctid FROM outbox.dispatch_openings LIMIT at_most);
  due tid[];
BEGIN
  t.leases := outbox.allowed_leases(t);
  due := ARRAY(
    SELECT a.ctid FROM outbox.sleeping_sorts() s, LATERAL (
      SELECT ctid FROM outbox.dispatch_aside_lanes WHERE kind = s.kind AND cause = s.cause
        AND wakes_at <= outbox.blocks_after(t, s.kind, s.cause) ORDER BY wakes_at) a LIMIT at_most);
  IF due || notes = '{}' THEN RETURN false; END IF;
  WITH read AS (DELETE FROM outbox.dispatch_openings WHERE ctid = ANY (notes) RETURNING to_key)
  UPDATE outbox.dispatch_aside_lanes SET cause = NULL, wakes_at = DEFAULT WHERE ctid = ANY (
    due || ARRAY(SELECT ctid FROM outbox.dispatch_aside_lanes WHERE to_key = ANY (ARRAY(TABLE read))));
  RETURN at_most IN (cardinality(due), cardinality(notes));
END $$;

-- Trusts only the messages: once a minute, each of their lanes is woken unless its block is still
-- there. That covers rows and notes that a restore has left out. Returns whether more lanes wait.
CREATE FUNCTION outbox.review_lanes(t outbox.claim_terms) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
  at_most constant integer := 250;
  review record;
  last_key text;
BEGIN
  SELECT at, walked_to INTO review FROM outbox.dispatch_turns WHERE search = 'review';
  IF review.walked_to = '' AND abs(t.now - review.at) < 60 AND EXISTS (SELECT FROM outbox.dispatch_aside_lanes)
  THEN RETURN false; END IF;
  WITH RECURSIVE lane (n, to_key, kind, deliver_to) AS (
    (SELECT 1, to_key, kind, deliver_to FROM outbox.dispatch_set_aside
     WHERE to_key > coalesce(review.walked_to, '') ORDER BY 2, 3 LIMIT 1)
    UNION ALL
    SELECT l.n + 1, o.* FROM lane l, LATERAL (
      SELECT to_key, kind, deliver_to FROM outbox.dispatch_set_aside
      WHERE (to_key, kind) > (l.to_key, l.kind) ORDER BY 1, 2 LIMIT 1) o
    WHERE l.n < at_most OR o.to_key = l.to_key
  ), woken AS (
    INSERT INTO outbox.dispatch_aside_lanes (to_key, kind, deliver_to)
    SELECT to_key, kind, deliver_to FROM lane l WHERE (
      SELECT a.cause IS NULL OR a.wakes_at <= (
        SELECT max(ends_at) FROM outbox.blocks(a.to_key, a.deliver_to, a.kind) WHERE cause = a.cause)
      FROM outbox.dispatch_aside_lanes a WHERE to_key = l.to_key AND kind = l.kind) IS NOT TRUE
    ON CONFLICT (to_key, kind) DO UPDATE SET cause = NULL, wakes_at = DEFAULT)
  SELECT coalesce(max(to_key), '') INTO last_key FROM lane WHERE n >= at_most;
  INSERT INTO outbox.dispatch_turns (search, at, walked_to) VALUES ('review', t.now, last_key)
  ON CONFLICT (search) DO UPDATE SET at = t.now, walked_to = last_key;
  PERFORM outbox.set_aside(t, ARRAY(
    SELECT DISTINCT deliver_to FROM outbox.dispatch_aside_lanes WHERE cause IS NULL LIMIT at_most))
  WHERE last_key = '';
  RETURN last_key <> '';
END $$;
