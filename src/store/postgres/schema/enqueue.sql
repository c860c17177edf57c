-- Enqueues dispatches. The functions with SECURITY DEFINER serve a role that may only enqueue. It
-- has no right on any table, and none of them returns the content of a dispatch.

-- An `Answer` of src/core/dispatch.ts.
CREATE TYPE outbox.answer AS (
  id text, seq bigint, outcome text, status text, attempt integer, next_attempt_at float8,
  expires_at float8, ack_token text, differs text[]);

-- Writes the envelope as src/core/envelope.ts does; a test compares the bytes.
CREATE FUNCTION outbox.envelope(r outbox.request, created_at float8) RETURNS text
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN format(
    '{"id":%s,"created_at":%s,"metadata":{"lion_class":"lionagi.session.signal.DispatchSignal"},'
    '"data":null,"emitter_role":%s,"schema_version":1,"dispatch_id":"%s","kind":%s,'
    '"deliver_to":%s,"attempt":0,"ack_token":%s,"body":%s}',
    to_json(r.signal_id), created_at::numeric, coalesce(to_json(r.emitter_role), 'null'), r.id,
    to_json(r.kind), to_json(r.deliver_to), coalesce(to_json(r.ack_token), 'null'), r.body::json);
END $$;

-- The fields in which a dispatch differs from a request, by the rules of ../../sqlite/enqueue.ts.
-- The envelope is cut and not parsed, because PostgreSQL cannot read every escape of JSON.
CREATE FUNCTION outbox.differences(o outbox.dispatch_outbox, r outbox.request) RETURNS text[]
LANGUAGE plpgsql STABLE AS $$
DECLARE
  head constant text := split_part(o.payload, '"body":', 1);
  body constant text := left(substr(o.payload, length(head || '"body":') + 1), -1);
BEGIN
  RETURN ARRAY(
    SELECT field
    FROM (VALUES
      ('kind', o.kind = r.kind),
      ('deliver_to', o.deliver_to = r.deliver_to),
      ('ordering_key', o.ordering_key = r.ordering_key),
      ('body', body = r.body OR outbox.compact_json(body) = r.body),
      ('ack_required', (o.ack_token IS NULL) = (r.ack_token IS NULL)),
      ('max_attempts', o.max_attempts = r.max_attempts),
      ('expires_at', o.expires_at = r.expires_at),
      ('not_before', o.reason_code <> 'dispatch.pending.enqueued'
        OR o.next_attempt_at = least(greatest(r.not_before, o.created_at), o.expires_at)),
      ('session_id', o.session_id = r.session_id),
      ('schedule_run_id', o.schedule_run_id = r.schedule_run_id),
      ('emitter_role', strpos(head, '"emitter_role":' || to_json(r.emitter_role)::text) > 0),
      ('tenant_id', o.tenant_id = r.tenant_id),
      ('user_id', o.user_id = r.user_id),
      ('user_roles', o.user_roles = r.user_roles),
      ('correlation_id', o.correlation_id = r.correlation_id)) fields (field, is_same)
    WHERE is_same IS NOT TRUE AND (field = 'ack_required' OR field = ANY (r.asked)));
END $$;

-- Inserts a dispatch, or answers `duplicate` with the one that has its dedup key or its id. It
-- looks before it inserts, because an INSERT that does nothing still uses up a `seq`.
--
-- Callers switch off `enable_seqscan`. A plan that was made for an empty table would read the whole
-- table for each request of a batch.
CREATE FUNCTION outbox.insert_request(r outbox.request, due_by float8) RETURNS outbox.answer
LANGUAGE plpgsql AS $$
DECLARE
  wrong text := outbox.request_problem(r);
  now constant float8 := round(outbox.clock() * 1000) / 1000;
  due_at float8;
  o outbox.dispatch_outbox;
  answer outbox.answer;
BEGIN
  r.not_before := coalesce(now + r.delay_s, r.not_before);
  r.expires_at := coalesce(now + r.expires_in_s, r.expires_at);
  -- A role that may enqueue can call `enter_all` with values that no program has checked.
  wrong := coalesce(
    wrong, 'not_before ' || outbox.time_problem(r.not_before),
    'expires_at ' || outbox.time_problem(r.expires_at),
    CASE WHEN NOT starts_with(r.body, '{') THEN 'body is not a JSON object' END);
  IF wrong IS NOT NULL THEN PERFORM outbox.refuse(wrong); END IF;
  due_at := least(greatest(r.not_before, now), r.expires_at, due_by);
  -- The second round finds the winner of a race. A third is needed only if that was deleted.
  FOR round IN 1..10 LOOP
    IF r.dedup_key IS NOT NULL THEN
      SELECT * INTO o FROM outbox.dispatch_outbox WHERE dedup_key = r.dedup_key;
    END IF;
    IF round > 1 AND o.id IS NULL THEN
      SELECT * INTO o FROM outbox.dispatch_outbox WHERE id = r.id;
    END IF;
    IF o.id IS NOT NULL THEN
      RETURN (
        o.id, o.seq, 'duplicate', o.status, o.attempt, o.next_attempt_at, o.expires_at, o.ack_token,
        outbox.differences(o, r))::outbox.answer;
    END IF;
    IF r.ordering_key IS NOT NULL THEN PERFORM outbox.lock_key(r.ordering_key); END IF;
    INSERT INTO outbox.dispatch_outbox (
      id, kind, deliver_to, payload, dedup_key, ordering_key, max_attempts, next_attempt_at,
      ack_required, ack_token, session_id, schedule_run_id, tenant_id, user_id, user_roles,
      correlation_id, created_at, updated_at, expires_at, reason_summary, ready, is_later)
    VALUES (
      r.id, r.kind, r.deliver_to, outbox.envelope(r, now), r.dedup_key, r.ordering_key,
      r.max_attempts, due_at, (r.ack_token IS NOT NULL)::integer, r.ack_token, r.session_id,
      r.schedule_run_id, r.tenant_id, r.user_id, r.user_roles, r.correlation_id, now, now,
      r.expires_at, 'enqueued kind=' || r.kind, r.ordering_key IS NULL, due_at > now)
    ON CONFLICT DO NOTHING
    RETURNING id, seq, 'created', status, attempt, next_attempt_at, expires_at, ack_token,
      '{}'::text[]
    INTO answer;
    IF FOUND THEN RETURN answer; END IF;
  END LOOP;
  PERFORM outbox.refuse('the row was not written, because its seq or another unique value exists');
END $$;

-- Enters a request of `toEnter` in ../enqueue.ts. It is due at `due_by` at the latest. A caller
-- that lost its answer may send the same request again, and is told that it has created it.
CREATE FUNCTION outbox.enter(request jsonb, due_by float8) RETURNS outbox.answer
LANGUAGE plpgsql AS $$
DECLARE
  answer outbox.answer :=
    outbox.insert_request(jsonb_populate_record(NULL::outbox.request, request), due_by);
BEGIN
  IF answer.outcome = 'duplicate' AND answer.id = request ->> 'id' THEN
    -- The first commit may not have reached a synchronous standby. A lock is a write, so this
    -- commit waits for it.
    PERFORM FROM outbox.dispatch_outbox WHERE seq = answer.seq FOR KEY SHARE;
    answer.outcome := 'created';
    answer.differs := '{}';
  END IF;
  RETURN answer;
END $$;

-- Enters a list of requests in its order, and returns the list of the answers.
CREATE FUNCTION outbox.enter_all(requests jsonb) RETURNS json LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET extra_float_digits = 1
SET enable_seqscan = off SET jit = off AS $$
DECLARE
  answers outbox.answer[] := '{}';
BEGIN
  FOR at IN 1..jsonb_array_length(requests) LOOP
    answers[at] := outbox.enter(requests -> (at - 1), NULL);
  END LOOP;
  RETURN to_json(answers);
END $$;

-- The `Ending` (src/store/entry.ts) of each of these dispatches that has ended. It takes ids, which
-- nobody can guess.
CREATE FUNCTION outbox.endings_of(ids text[])
RETURNS TABLE (
  seq bigint, id text, status text, reason_code text, expires_at float8, updated_at float8)
LANGUAGE sql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  SELECT seq, id, status, reason_code, expires_at, updated_at
  FROM outbox.dispatch_outbox
  WHERE id = ANY (ids) AND status NOT IN ('pending', 'delivering')
$$;
