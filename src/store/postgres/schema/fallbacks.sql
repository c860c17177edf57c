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
  IF after_s IS NULL OR (starts_with(o.dedup_key, 'fallback-of:') AND length(o.dedup_key) = 44)
    OR EXISTS (SELECT FROM outbox.dispatch_handler_kinds WHERE kind = o.kind)
  THEN
    RETURN;
  END IF;
  INSERT INTO outbox.dispatch_fallbacks AS f (seq, due_at, late_at)
  VALUES (o.seq, o.next_attempt_at, CASE o.status WHEN 'pending' THEN o.next_attempt_at + after_s ELSE 0 END)
  ON CONFLICT (seq) DO UPDATE SET due_at = excluded.due_at, late_at = excluded.late_at
  WHERE f.late_at IS NOT NULL AND (is_anew OR excluded.due_at NOT BETWEEN f.due_at AND o.updated_at);
END $$;

-- Enqueues each copy whose original has not changed since the runner read it, and forgets the
-- messages in `ended`. Returns a `FellBack` of src/store/fallbacks.ts. Locked messages are left to
-- the next call.
CREATE FUNCTION outbox.fall_back(copies jsonb, ended bigint[], due_by float8) RETURNS json
LANGUAGE plpgsql SET enable_seqscan = off SET jit = off AS $$
DECLARE
  c record;
  answer outbox.answer;
  made json[] := '{}';
  changed integer;
BEGIN
  DELETE FROM outbox.dispatch_fallbacks WHERE late_at IS NOT NULL AND seq = ANY (ARRAY(
    SELECT seq FROM outbox.dispatch_outbox
    WHERE seq = ANY (ended) AND status NOT IN ('pending', 'delivering') FOR UPDATE SKIP LOCKED));
  GET DIAGNOSTICS changed = ROW_COUNT;
  FOR c IN SELECT * FROM jsonb_to_recordset(copies) AS (seq bigint, updated_at float8, request jsonb)
  LOOP
    PERFORM FROM outbox.dispatch_outbox
    WHERE seq = c.seq AND abs(updated_at - c.updated_at) < 0.001 FOR UPDATE SKIP LOCKED;
    CONTINUE WHEN NOT FOUND;
    UPDATE outbox.dispatch_fallbacks SET late_at = NULL WHERE seq = c.seq AND late_at IS NOT NULL;
    CONTINUE WHEN NOT FOUND;
    changed := changed + 1;
    CONTINUE WHEN c.request IS NULL;
    answer := outbox.enter_own(c.request, due_by, NULL);
    UPDATE outbox.dispatch_fallbacks SET copy_id = answer.id WHERE seq = c.seq;
    made := made || json_build_object('of', c.seq, 'seq', answer.seq, 'id', answer.id);
  END LOOP;
  RETURN json_build_object('made', made, 'changed', changed);
END $$;
