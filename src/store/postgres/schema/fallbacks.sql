-- Fallback copies, by the rules of ../../sqlite/schema/fallbacks.sql.

-- Notes when a message that was enqueued, retried or dead-lettered is late. Its time starts again
-- if it `is_anew`, or if an operator has postponed it.
CREATE FUNCTION outbox.watch_message(o outbox.dispatch_outbox, is_anew boolean) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  after_s constant float8 := (
    SELECT fallback_after_s FROM outbox.dispatch_routes WHERE kind IN (o.kind, '')
    ORDER BY kind DESC LIMIT 1);
BEGIN
  IF after_s IS NULL OR {{isCopySql(o.dedup_key)}}
    OR EXISTS (
      SELECT FROM outbox.dispatch_handler_kinds WHERE kind = o.kind AND (NOT is_assumed OR kind = o.deliver_to))
  THEN
    RETURN;
  END IF;
  INSERT INTO outbox.dispatch_fallbacks AS f (seq, due_at, late_at)
  VALUES (o.seq, o.next_attempt_at, CASE o.status WHEN 'pending' THEN o.next_attempt_at + after_s ELSE 0 END)
  ON CONFLICT (seq) DO UPDATE SET due_at = excluded.due_at, late_at = excluded.late_at
  WHERE f.late_at IS NOT NULL AND (is_anew OR excluded.due_at NOT BETWEEN f.due_at AND o.updated_at);
END $$;

-- The `seq` of a message's own copy, or else of the one that it outdates; null if that has ended.
CREATE FUNCTION outbox.unfinished_copy(of_seq bigint) RETURNS bigint LANGUAGE plpgsql STABLE STRICT AS $$
BEGIN
  RETURN (
    SELECT seq FROM outbox.dispatch_outbox
    WHERE (status IN ('pending', 'delivering') AND replaced_by IS NULL) IS TRUE AND id = coalesce(
      (SELECT copy_id FROM outbox.dispatch_fallbacks WHERE seq = of_seq),
      (SELECT outdated_copy_id FROM outbox.dispatch_outbox WHERE seq = of_seq)));
END $$;

-- Replaces message `older` unless it has ended, and lets its heir inherit from it. A role without
-- the privileges for that still replaces it. IS TRUE keeps the planner from using dispatch_due.
CREATE FUNCTION outbox.replace_message(older bigint, heir outbox.answer, now float8) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  waiting_copy text;
BEGIN
  UPDATE outbox.dispatch_outbox
  SET replaced_by = heir.id, dedup_released = seq,
    expires_at = CASE status WHEN 'delivering' THEN least(expires_at, now) ELSE expires_at END,
    updated_at = CASE status WHEN 'pending' THEN outbox.clock() ELSE updated_at END
  WHERE seq = older AND (status IN ('pending', 'delivering')) IS TRUE;
  IF NOT EXISTS (SELECT FROM outbox.dispatch_routes WHERE fallback_after_s IS NOT NULL)
    OR NOT (has_table_privilege('outbox.status_transitions', 'SELECT')
      AND (SELECT bool_and(has_table_privilege('outbox.dispatch_fallbacks', privilege))
        FROM unnest('{SELECT,UPDATE,DELETE}'::text[]) privilege))
  THEN RETURN; END IF;

  waiting_copy := (SELECT id FROM outbox.dispatch_outbox WHERE seq = outbox.unfinished_copy(older));
  IF waiting_copy IS NOT NULL THEN
    UPDATE outbox.dispatch_outbox SET outdated_copy_id = waiting_copy WHERE seq = heir.seq
      AND (dedup_key LIKE 'exec:%' AND payload ~ '"event":"(recovered|succeeded)"') IS NOT TRUE;
  END IF;
  UPDATE outbox.dispatch_fallbacks
  SET earlier_copy_id = coalesce(copy, earlier_copy_id), is_told = is_told OR told,
    late_at = CASE WHEN told IS NOT TRUE AND late < late_at THEN greatest(due_at, late) ELSE late_at END,
    sent_at = CASE WHEN told OR late IS NULL THEN sent_at ELSE sent END
  FROM (
    SELECT coalesce(copy_id, earlier_copy_id) AS copy,
      status NOT IN ('delivered', 'acked') AND (copy_id IS NOT NULL OR is_told) AND NOT EXISTS (
        SELECT FROM outbox.dispatch_outbox
        WHERE id = coalesce(copy_id, earlier_copy_id) AND reason_code LIKE '%.deadline') AS told,
      CASE WHEN status IN ('delivered', 'acked') OR reason_code LIKE '%.cancelled' OR due_at > now THEN NULL
        ELSE coalesce(nullif(late_at, 1e15), CASE WHEN reason_code LIKE '%.deadline' THEN 0 END) END AS late,
      coalesce(sent_at, (SELECT min(t.created_at) FROM outbox.status_transitions t
        WHERE entity_id = o.id AND t.reason_code = 'dispatch.delivered.transport_ok')) AS sent
    FROM outbox.dispatch_outbox o LEFT JOIN outbox.dispatch_fallbacks USING (seq) WHERE o.seq = older) p
  WHERE seq = heir.seq;
  DELETE FROM outbox.dispatch_fallbacks WHERE seq = older AND copy_id IS NULL AND due_at <= now;
END $$;

CREATE FUNCTION outbox.dispatch_fallback_arrives() RETURNS trigger LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
BEGIN
  UPDATE outbox.dispatch_fallbacks SET is_told = NULL, sent_at = NULL,
    late_at = coalesce(due_at + (SELECT fallback_after_s FROM outbox.dispatch_routes
      WHERE kind IN (NEW.kind, '') AND late_at > 0 ORDER BY kind DESC LIMIT 1), late_at)
  WHERE seq = ANY (ARRAY(SELECT seq FROM outbox.dispatch_fallbacks WHERE seq = ANY (ARRAY(
    WITH RECURSIVE h (n, i) AS (SELECT 0::bigint, NEW.replaced_by COLLATE "C"
      UNION SELECT seq, replaced_by FROM h JOIN outbox.dispatch_outbox ON id = i)
    SELECT n FROM h)) FOR UPDATE SKIP LOCKED));
  RETURN NULL;
END $$;
CREATE TRIGGER dispatch_fallback_arrives AFTER UPDATE OF status ON outbox.dispatch_outbox
FOR EACH ROW WHEN (NEW.replaced_by IS NOT NULL AND NEW.status IN ('delivered', 'acked'))
EXECUTE FUNCTION outbox.dispatch_fallback_arrives();

-- A pass waits for no locked row. Such a copy is being claimed or withdrawn at this moment.
CREATE FUNCTION outbox.dispatch_fallback_overtaken() RETURNS trigger LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
DECLARE
  heir outbox.answer;
BEGIN
  heir.id := NEW.id;
  PERFORM outbox.replace_message(seq, heir, outbox.clock()) FROM (
    SELECT seq FROM outbox.dispatch_outbox
    WHERE id = NEW.outdated_copy_id
      AND (status IN ('pending', 'delivering') AND replaced_by IS NULL AND moving_hold IS NULL) IS TRUE
    FOR NO KEY UPDATE SKIP LOCKED) copy;
  RETURN NULL;
END $$;
CREATE TRIGGER dispatch_fallback_overtaken AFTER UPDATE OF status ON outbox.dispatch_outbox
FOR EACH ROW WHEN (NEW.outdated_copy_id IS NOT NULL AND NEW.status IN ('delivered', 'acked'))
EXECUTE FUNCTION outbox.dispatch_fallback_overtaken();

CREATE FUNCTION outbox.dispatch_fallback_cancelled() RETURNS trigger LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
DECLARE
  copy constant text := coalesce(
    (SELECT coalesce(copy_id, earlier_copy_id) FROM outbox.dispatch_fallbacks WHERE seq = NEW.seq),
    NEW.outdated_copy_id);
  c record;
  now float8;
BEGIN
  IF copy IS NULL THEN RETURN NULL; END IF;
  SELECT seq, status INTO c FROM outbox.dispatch_outbox
  WHERE id = copy COLLATE "C" AND (status IN ('pending', 'delivering') AND moving_hold IS NULL) IS TRUE
  FOR NO KEY UPDATE;
  IF NOT FOUND THEN RETURN NULL; END IF;

  now := outbox.clock();
  IF c.status = 'pending' THEN
    UPDATE outbox.dispatch_outbox
    SET replaced_by = 'cancellation', dedup_released = seq, status = 'expired',
      reason_code = 'dispatch.expired.cancelled', reason_summary = 'its original was cancelled',
      source = 'operator', actor = CASE NEW.status WHEN 'expired' THEN NEW.actor ELSE 'library' END,
      next_attempt_at = now, updated_at = now, metadata = '{"attempt":' || attempt || '}'
    WHERE seq = c.seq;
  ELSE
    UPDATE outbox.dispatch_outbox
    SET replaced_by = 'cancellation', dedup_released = seq, expires_at = updated_at WHERE seq = c.seq;
  END IF;
  DELETE FROM outbox.dispatch_fallbacks WHERE seq = NEW.seq;
  RETURN NULL;
END $$;
CREATE TRIGGER dispatch_fallback_cancelled AFTER UPDATE OF status, replaced_by ON outbox.dispatch_outbox
FOR EACH ROW WHEN (NEW.reason_code = 'dispatch.expired.cancelled'
  OR NEW.replaced_by = 'cancellation' AND NEW.status = 'delivering')
EXECUTE FUNCTION outbox.dispatch_fallback_cancelled();

-- Enqueues each copy whose original has not changed since the runner read it, and forgets the
-- messages in `ended`. Returns a `FellBack` of src/store/fallbacks.ts. A message is left to the
-- next call if it is locked, or if the earlier copy that its own would replace is.
CREATE FUNCTION outbox.fall_back(copies jsonb, ended bigint[], due_by float8) RETURNS json
LANGUAGE plpgsql SET enable_seqscan = off SET jit = off AS $$
DECLARE
  c record;
  earlier bigint;
  answer outbox.answer;
  made json[] := '{}';
  changed integer;
BEGIN
  ended := ARRAY(
    SELECT seq FROM outbox.dispatch_outbox
    WHERE seq = ANY (ended) AND status NOT IN ('pending', 'delivering') FOR UPDATE SKIP LOCKED);
  UPDATE outbox.dispatch_fallbacks SET late_at = 1e15 WHERE late_at IS NOT NULL AND seq = ANY (ended);
  GET DIAGNOSTICS changed = ROW_COUNT;
  DELETE FROM outbox.dispatch_fallbacks
  WHERE seq = ANY (ended) AND (late_at = 1e15 AND earlier_copy_id IS NULL) IS TRUE;
  FOR c IN SELECT * FROM jsonb_to_recordset(copies) AS (seq bigint, updated_at float8, request jsonb)
  LOOP
    PERFORM FROM outbox.dispatch_outbox
    WHERE seq = c.seq AND abs(updated_at - c.updated_at) < 0.001 FOR UPDATE SKIP LOCKED;
    CONTINUE WHEN NOT FOUND;
    earlier := (
      SELECT seq FROM outbox.dispatch_outbox
      WHERE id = (SELECT earlier_copy_id FROM outbox.dispatch_fallbacks WHERE seq = c.seq));
    PERFORM FROM outbox.dispatch_outbox WHERE seq = earlier FOR NO KEY UPDATE SKIP LOCKED;
    CONTINUE WHEN earlier IS NOT NULL AND NOT FOUND;
    UPDATE outbox.dispatch_fallbacks SET late_at = NULL WHERE seq = c.seq AND late_at IS NOT NULL;
    CONTINUE WHEN NOT FOUND;
    changed := changed + 1;
    CONTINUE WHEN c.request IS NULL;
    answer := outbox.enter_own(c.request, due_by, NULL);
    UPDATE outbox.dispatch_fallbacks SET copy_id = answer.id WHERE seq = c.seq;
    PERFORM outbox.replace_message(earlier, answer, outbox.clock()) WHERE earlier IS NOT NULL;
    made := made || json_build_object('of', c.seq, 'seq', answer.seq, 'id', answer.id);
  END LOOP;
  RETURN json_build_object('made', made, 'changed', changed);
END $$;
