-- Keeps the dispatches of an ordering key in order.

-- Gives the caller an ordering key until its commit. Whoever adds to a key calls this first, so
-- that the order of `seq` is the order of the commits. Two keys with one hash only cost a wait.
CREATE FUNCTION outbox.lock_key(ordering_key text) RETURNS void LANGUAGE plpgsql STRICT AS $$
BEGIN
  PERFORM pg_advisory_xact_lock(
    'outbox.dispatch_marks'::regclass::oid::integer, hashtext(ordering_key));
END $$;

-- The `seq` of the first unfinished dispatch of a key; null if there is none. Only dispatch_line
-- has this order. With `=`, the planner may walk the primary key past all finished dispatches.
CREATE FUNCTION outbox.first_of_key(key text) RETURNS bigint LANGUAGE plpgsql STABLE STRICT AS $$
BEGIN
  RETURN (
    SELECT CASE WHEN ordering_key = key THEN seq END
    FROM outbox.dispatch_outbox
    WHERE ordering_key >= key AND status IN ('pending', 'delivering')
    ORDER BY ordering_key, seq
    LIMIT 1);
END $$;

-- The oldest hold that matches these values at this time; null if there is none.
CREATE FUNCTION outbox.hold_on(deliver_to text, kind text, ordering_key text, at float8)
RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN (
    SELECT min(h.id)
    FROM outbox.dispatch_holds h
    WHERE (h.deliver_to IS NULL OR h.deliver_to = hold_on.deliver_to)
      AND (h.kind IS NULL OR h.kind = hold_on.kind)
      AND (h.ordering_key IS NULL OR h.ordering_key = hold_on.ordering_key)
      AND (h.ends_at IS NULL OR h.ends_at > at));
END $$;

-- Makes the first dispatch of each marked key ready. If somebody has locked that dispatch, its key
-- is marked again. Returns whether more marks wait.
CREATE FUNCTION outbox.read_marks() RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
  at_most constant integer := 1000;
  marks integer;
  keys text[];
  key text;
  first bigint;
BEGIN
  WITH read AS (
    DELETE FROM outbox.dispatch_marks
    WHERE ctid = ANY (ARRAY(SELECT ctid FROM outbox.dispatch_marks LIMIT at_most))
    RETURNING ordering_key)
  SELECT count(*), coalesce(array_agg(DISTINCT ordering_key), '{}') INTO marks, keys FROM read;
  FOREACH key IN ARRAY keys LOOP
    first := outbox.first_of_key(key);
    CONTINUE WHEN first IS NULL OR (SELECT ready FROM outbox.dispatch_outbox WHERE seq = first);
    UPDATE outbox.dispatch_outbox SET ready = true
    WHERE seq = (SELECT seq FROM outbox.dispatch_outbox WHERE seq = first FOR UPDATE SKIP LOCKED);
    IF NOT FOUND THEN
      INSERT INTO outbox.dispatch_marks (ordering_key) VALUES (key);
      marks := marks - 1;
    END IF;
  END LOOP;
  RETURN marks = at_most;
END $$;
