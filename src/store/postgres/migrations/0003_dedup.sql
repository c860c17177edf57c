-- Extends enqueueing with replacement, separation between roles, trace context and handler kinds.
-- The columns and indexes for replacement are explained in ../../sqlite/migrations/0009_dedup.sql.

ALTER TABLE outbox.dispatch_outbox
  ADD COLUMN dedup_released bigint NOT NULL DEFAULT 0,
  ADD COLUMN replaced_by text,
  ADD COLUMN enqueued_by text,
  ADD COLUMN traceparent text;

-- The largest body that a role without INSERT on the table may pass to `enter_all`.
ALTER TABLE outbox.dispatch_schema ADD COLUMN max_body_bytes bigint NOT NULL DEFAULT 1048576;

DROP INDEX outbox.dispatch_dedup;
CREATE UNIQUE INDEX dispatch_dedup ON outbox.dispatch_outbox (dedup_key, dedup_released)
  WHERE dedup_key IS NOT NULL;
CREATE INDEX dispatch_released ON outbox.dispatch_outbox (dedup_key)
  WHERE dedup_released <> 0 AND status IN ('pending', 'delivering');
CREATE INDEX dispatch_pings ON outbox.dispatch_outbox (to_key)
  WHERE kind = 'revival_ping' AND status IN ('pending', 'delivering');
CREATE INDEX dispatch_expired ON outbox.dispatch_outbox (reason_code, updated_at)
  WHERE status = 'expired';

-- Adds the two transitions with the reason `replaced`.
CREATE OR REPLACE FUNCTION outbox.dispatch_moves() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
  settled constant text := nullif(NEW.settled_token, OLD.settled_token);
  wrong constant text := CASE
    WHEN OLD.status || ' ' || NEW.status || ' ' || NEW.reason_code NOT IN (
      'pending delivering dispatch.delivering.attempt',
      'delivering delivering dispatch.delivering.attempt',
      'delivering delivered dispatch.delivered.transport_ok',
      'delivering pending dispatch.delivered.transport_ok',
      'delivering pending dispatch.pending.retry_backoff',
      'delivering pending dispatch.pending.released',
      'delivering pending dispatch.pending.config_fault',
      'delivering dead_letter dispatch.dead_letter.max_attempts',
      'delivering dead_letter dispatch.dead_letter.unresolvable',
      'delivering dead_letter dispatch.dead_letter.rejected',
      'pending dead_letter dispatch.dead_letter.ack_timeout',
      'pending dead_letter dispatch.dead_letter.max_attempts',
      'pending expired dispatch.expired.deadline',
      'delivering expired dispatch.expired.deadline',
      'pending expired dispatch.expired.cancelled',
      'delivering expired dispatch.expired.cancelled',
      'pending expired dispatch.expired.replaced',
      'delivering expired dispatch.expired.replaced',
      'pending acked dispatch.acked.consumer',
      'delivering acked dispatch.acked.consumer',
      'pending pending dispatch.pending.operator_retry',
      'dead_letter pending dispatch.pending.operator_retry',
      'expired pending dispatch.pending.operator_retry')
      THEN 'this move is not in the lifecycle'
    WHEN NEW.attempt <> CASE NEW.reason_code
        WHEN 'dispatch.delivering.attempt' THEN OLD.attempt + 1
        WHEN 'dispatch.pending.released' THEN OLD.attempt - 1
        WHEN 'dispatch.pending.config_fault' THEN OLD.attempt - 1
        WHEN 'dispatch.pending.operator_retry' THEN 0
        ELSE OLD.attempt END
      THEN 'the attempt number does not follow from the move'
    WHEN OLD.status = 'delivering'
      AND NEW.status IN ('delivering', 'expired')
      AND OLD.next_attempt_at > NEW.updated_at
      THEN 'the lease is not over'
    WHEN NEW.lock_token = OLD.lock_token THEN 'a claim needs a new lock token'
    WHEN NEW.reason_code = 'dispatch.delivered.transport_ok'
      AND (NEW.ack_required = 1) <> (NEW.status = 'pending')
      THEN 'delivered is for rows without ack_required, sent and waiting for those with it'
    WHEN NEW.reason_code = 'dispatch.pending.operator_retry' AND NEW.source <> 'operator'
      THEN 'operator_retry needs the source operator'
    WHEN json_typeof(NEW.metadata::json) <> 'object' THEN 'metadata is not a JSON object'
  END;
BEGIN
  IF wrong IS NOT NULL THEN PERFORM outbox.refuse(wrong); END IF;
  -- `claim` and `settle` record their transitions in batches, and say so in this setting. Any role
  -- can set it, so it does not cover the one transition that an enqueue causes.
  IF current_setting('outbox_history.batch_depth', true) IS DISTINCT FROM pg_trigger_depth()::text
    OR NEW.reason_code = 'dispatch.expired.replaced'
  THEN
    INSERT INTO outbox.status_transitions (
      entity_id, previous_status, status, reason_code, reason_summary, source, actor, created_at,
      metadata, settled_token)
    VALUES (
      NEW.id, OLD.status, NEW.status, NEW.reason_code, NEW.reason_summary, NEW.source, NEW.actor,
      NEW.updated_at, NEW.metadata, settled);
    INSERT INTO outbox.dispatch_uncounted (
      at, kind, old_status, old_reason_code, status, reason_code, lag_s, is_lost)
    VALUES (
      NEW.updated_at, NEW.kind, OLD.status, OLD.reason_code, NEW.status, NEW.reason_code,
      CASE WHEN NEW.status = 'delivering' THEN greatest(0, NEW.updated_at - OLD.next_attempt_at) END,
      OLD.status = 'delivering' AND NEW.status <> 'acked' AND settled IS NULL);
  END IF;
  IF NEW.ordering_key IS NOT NULL AND (
    NEW.status NOT IN ('pending', 'delivering') OR NEW.source = 'operator')
  THEN
    INSERT INTO outbox.dispatch_marks (ordering_key) VALUES (NEW.ordering_key);
  END IF;
  RETURN NULL;
END $$;

-- A replaced message is never dead-lettered: its attempt is recorded as an ordinary failure, and
-- the next trigger ends it. An operator's retry undoes the replacement.
CREATE FUNCTION outbox.dispatch_replaced_moves() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  IF NEW.reason_code = 'dispatch.pending.operator_retry' THEN
    NEW.replaced_by := NULL;
  ELSIF NEW.status IN ('pending', 'dead_letter') THEN
    IF NEW.status = 'dead_letter' THEN NEW.reason_code := 'dispatch.pending.retry_backoff'; END IF;
    NEW.status := 'pending';
    NEW.reason_summary := split_part(NEW.reason_summary, '; ', 1);
    NEW.next_attempt_at := least(NEW.next_attempt_at, NEW.expires_at);
  END IF;
  RETURN NEW;
END $$;
CREATE TRIGGER dispatch_replaced_moves BEFORE UPDATE OF status ON outbox.dispatch_outbox
FOR EACH ROW WHEN (OLD.replaced_by IS NOT NULL) EXECUTE FUNCTION outbox.dispatch_replaced_moves();

-- Ends a replaced message as soon as it is pending. Triggers fire in name order, so dispatch_moves
-- has recorded the previous transition.
CREATE FUNCTION outbox.dispatch_replaced_ends() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  UPDATE outbox.dispatch_outbox
  SET status = 'expired', reason_code = 'dispatch.expired.replaced',
    reason_summary = 'replaced by ' || replaced_by, next_attempt_at = updated_at,
    source = 'system', actor = 'enqueue_dispatch', metadata = '{"attempt":' || attempt || '}'
  WHERE seq = NEW.seq;
  RETURN NULL;
END $$;
CREATE TRIGGER dispatch_replaced_ends AFTER UPDATE OF status, replaced_by ON outbox.dispatch_outbox
FOR EACH ROW WHEN (NEW.replaced_by IS NOT NULL AND NEW.status = 'pending')
EXECUTE FUNCTION outbox.dispatch_replaced_ends();

-- Adds the ending of a replaced message whose runner vanished.
CREATE OR REPLACE FUNCTION outbox.ending(
  o outbox.dispatch_outbox, at float8,
  OUT status text, OUT reason_code text, OUT reason_summary text, OUT last_error text
) LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
  used constant text := o.attempt || ' of ' || o.max_attempts;
BEGIN
  status := 'dead_letter';
  reason_code := 'dispatch.dead_letter.max_attempts';
  last_error := o.last_error;
  IF o.replaced_by IS NOT NULL THEN
    status := 'expired';
    reason_code := 'dispatch.expired.replaced';
    reason_summary := 'replaced by ' || o.replaced_by;
  ELSIF o.expires_at <= at THEN
    status := 'expired';
    reason_code := 'dispatch.expired.deadline';
    reason_summary := 'expiry time reached' || CASE
      WHEN o.status = 'delivering' THEN '; the runner of attempt ' || o.attempt || ' vanished'
      ELSE '' END;
  ELSIF o.status = 'delivering' THEN
    reason_summary := 'the runner of attempt ' || used || ' vanished';
    last_error := 'the runner vanished during attempt ' || o.attempt;
  ELSIF o.ack_required = 1 THEN
    reason_code := 'dispatch.dead_letter.ack_timeout';
    reason_summary := 'sent, ' || used || ' attempts used, no acknowledgement received';
  ELSE
    reason_summary := used || ' attempts used';
  END IF;
END $$;

-- The calling role. In a SECURITY DEFINER function, current_user would be the owner.
CREATE FUNCTION outbox.caller() RETURNS name LANGUAGE sql STABLE AS $$
  SELECT coalesce(nullif(pg_catalog.current_setting('role'), 'none')::name, session_user)
$$;

-- Whether the caller has a privilege on all messages, or is a member of the role that enqueued one.
CREATE FUNCTION outbox.caller_may(privilege text, enqueued_by text) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN has_table_privilege(outbox.caller(), 'outbox.dispatch_outbox'::regclass, privilege)
    OR pg_has_role(outbox.caller(), to_regrole(quote_ident(enqueued_by)), 'USAGE') IS TRUE;
END $$;

-- The answer for an existing message. Another role's token and content stay private.
CREATE FUNCTION outbox.duplicate_of(o outbox.dispatch_outbox, r outbox.request)
RETURNS outbox.answer LANGUAGE plpgsql STABLE AS $$
DECLARE
  may_read constant boolean := outbox.caller_may('SELECT', o.enqueued_by);
BEGIN
  RETURN (
    o.id, o.seq, 'duplicate', o.status, o.attempt, o.next_attempt_at, o.expires_at,
    CASE WHEN may_read OR o.ack_token = r.ack_token THEN o.ack_token END,
    CASE WHEN may_read THEN outbox.differences(o, r) ELSE '{}' END)::outbox.answer;
END $$;

-- Returns null unless the value is a W3C traceparent. Fields that later versions add are dropped.
CREATE FUNCTION outbox.valid_traceparent(value text) RETURNS text
LANGUAGE plpgsql IMMUTABLE STRICT AS $$
BEGIN
  RETURN CASE WHEN left(value, 56) COLLATE "C"
      ~ '^(?!ff)[0-9a-f]{2}-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}-?$'
    AND (length(value) = 55 OR left(value, 2) <> '00') THEN left(value, 55) END;
END $$;

-- Inserts a checked request. Returns null if a unique value exists.
CREATE FUNCTION outbox.try_insert(r outbox.request, now float8, due_at float8, traceparent text)
RETURNS outbox.answer LANGUAGE plpgsql AS $$
DECLARE
  answer outbox.answer;
BEGIN
  IF r.ordering_key IS NOT NULL THEN PERFORM outbox.lock_key(r.ordering_key); END IF;
  INSERT INTO outbox.dispatch_outbox (
    id, kind, deliver_to, payload, dedup_key, ordering_key, max_attempts, next_attempt_at,
    ack_required, ack_token, session_id, schedule_run_id, tenant_id, user_id, user_roles,
    correlation_id, created_at, updated_at, expires_at, reason_summary, ready, is_later,
    enqueued_by, traceparent)
  VALUES (
    r.id, r.kind, r.deliver_to, outbox.envelope(r, now), r.dedup_key, r.ordering_key,
    r.max_attempts, due_at, (r.ack_token IS NOT NULL)::integer, r.ack_token, r.session_id,
    r.schedule_run_id, r.tenant_id, r.user_id, r.user_roles, r.correlation_id, now, now,
    r.expires_at, 'enqueued kind=' || r.kind, r.ordering_key IS NULL, due_at > now,
    outbox.caller(), outbox.valid_traceparent(traceparent))
  ON CONFLICT DO NOTHING
  RETURNING id, seq, 'created', status, attempt, next_attempt_at, expires_at, ack_token,
    '{}'::text[]
  INTO answer;
  RETURN answer;
END $$;

-- Inserts a message, or returns the one that holds its dedup key or has its ID.
CREATE FUNCTION outbox.insert_or_find(r outbox.request, due_by float8, traceparent text)
RETURNS outbox.answer LANGUAGE plpgsql AS $$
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
    'signal_id ' || outbox.text_problem(r.signal_id, 64, 'bytes'),
    CASE WHEN NOT starts_with(r.body, '{') THEN 'body is not a JSON object' END);
  IF wrong IS NOT NULL THEN PERFORM outbox.refuse(wrong); END IF;
  due_at := least(greatest(r.not_before, now), r.expires_at, due_by);
  -- Looking first saves a `seq` for each duplicate. Under SERIALIZABLE, that read would conflict
  -- with every concurrent insert of a nearby key.
  IF r.dedup_key IS NOT NULL AND current_setting('transaction_isolation') = 'serializable' THEN
    BEGIN
      answer := outbox.try_insert(r, now, due_at, traceparent);
      IF answer.id IS NOT NULL THEN RETURN answer; END IF;
    EXCEPTION WHEN serialization_failure THEN
      -- A duplicate that a runner has updated since the snapshot is still a duplicate.
      PERFORM FROM outbox.dispatch_outbox WHERE dedup_key = r.dedup_key AND dedup_released = 0;
      IF NOT FOUND THEN RAISE; END IF;
    END;
  END IF;
  -- The second round finds the winner of a race. A third is needed only if that was deleted.
  FOR round IN 1..10 LOOP
    IF r.dedup_key IS NOT NULL THEN
      SELECT * INTO o FROM outbox.dispatch_outbox
      WHERE dedup_key = r.dedup_key AND dedup_released = 0;
    END IF;
    IF round > 1 AND o.id IS NULL THEN
      SELECT * INTO o FROM outbox.dispatch_outbox WHERE id = r.id;
    END IF;
    IF o.id IS NOT NULL THEN RETURN outbox.duplicate_of(o, r); END IF;
    answer := outbox.try_insert(r, now, due_at, traceparent);
    IF answer.id IS NOT NULL THEN RETURN answer; END IF;
  END LOOP;
  RAISE SQLSTATE 'OX001' USING
    MESSAGE = 'dispatch: the row was not written, because its seq or another unique value exists',
    HINT = 'The sequences may be behind, as after logical replication. Run: outbox migrate';
END $$;

-- For `enqueue_v1`.
CREATE OR REPLACE FUNCTION outbox.insert_request(r outbox.request, due_by float8)
RETURNS outbox.answer LANGUAGE sql AS $$ SELECT outbox.insert_or_find(r, due_by, NULL) $$;

-- `insert_or_find` with the rules of ../../sqlite/dedup.ts. `replaces` is 'key', 'seat' or null.
-- The caller replaces only messages of its own role, unless it may update the table.
CREATE FUNCTION outbox.insert_deduplicated(
  r outbox.request, due_by float8, replaces text, window_s float8, traceparent text
) RETURNS outbox.answer LANGUAGE plpgsql AS $$
DECLARE
  wrong text;
  now float8;
  since float8;
  older bigint[] := '{}';
  o outbox.dispatch_outbox;
  answer outbox.answer;
BEGIN
  IF replaces IS NULL AND window_s IS NULL THEN
    RETURN outbox.insert_or_find(r, due_by, traceparent);
  END IF;
  wrong := coalesce(outbox.request_problem(r), CASE
    WHEN NOT (window_s > 0 AND window_s <= 253402300799)
      THEN 'dedup_window_seconds must be a positive number of seconds'
    WHEN r.dedup_key IS NULL AND replaces IS NULL THEN 'dedup_window_seconds needs a dedup_key'
    WHEN r.dedup_key IS NULL THEN 'on_duplicate needs a dedup_key' END);
  IF wrong IS NOT NULL THEN PERFORM outbox.refuse(wrong); END IF;
  PERFORM outbox.lock_keys(ARRAY[
    'dedup ' || r.dedup_key, r.ordering_key,
    CASE WHEN replaces = 'seat' THEN 'seat ' || r.deliver_to END]);

  now := outbox.clock();
  since := coalesce(now - window_s, '-infinity');
  IF replaces = 'seat' THEN
    older := ARRAY(
      SELECT seq FROM outbox.dispatch_outbox
      WHERE kind = 'revival_ping' AND status IN ('pending', 'delivering')
        AND to_key = outbox.short_key(r.deliver_to) AND replaced_by IS NULL
        AND outbox.caller_may('UPDATE', enqueued_by));
  END IF;
  -- A plain enqueue takes no lock on the key, and may win it between two rounds.
  FOR round IN 1..10 LOOP
    answer := outbox.insert_or_find(r, due_by, traceparent);
    EXIT WHEN answer.outcome = 'created';
    -- A caller that lost its answer sends the request again. It must not replace a newer message.
    SELECT * INTO o FROM outbox.dispatch_outbox WHERE id = r.id;
    IF FOUND THEN RETURN outbox.duplicate_of(o, r); END IF;
    UPDATE outbox.dispatch_outbox SET dedup_released = seq
    WHERE seq = answer.seq AND (
      replaces = 'key' OR created_at <= since
      OR (older <> '{}' AND status IN ('expired', 'dead_letter')))
    RETURNING * INTO o;
    EXIT WHEN NOT FOUND AND replaces IS DISTINCT FROM 'key';
    IF replaces = 'key' AND o.status IN ('pending', 'delivering') AND o.created_at > since
      AND NOT outbox.caller_may('UPDATE', o.enqueued_by)
    THEN
      RAISE insufficient_privilege USING
        MESSAGE = 'dispatch: permission denied to replace a message that another role enqueued',
        HINT = 'Use another dedup key, or a role with run access.';
    END IF;
  END LOOP;
  IF replaces = 'key' THEN
    older := ARRAY(
      SELECT seq FROM outbox.dispatch_outbox
      WHERE dedup_key = r.dedup_key AND dedup_released <> 0 AND status IN ('pending', 'delivering')
        AND replaced_by IS NULL AND created_at > since
        AND outbox.caller_may('UPDATE', enqueued_by));
  END IF;
  IF older = '{}' THEN RETURN answer; END IF;
  UPDATE outbox.dispatch_outbox
  SET replaced_by = answer.id, dedup_released = seq,
    expires_at = CASE status WHEN 'delivering' THEN least(expires_at, now) ELSE expires_at END,
    updated_at = CASE status WHEN 'pending' THEN outbox.clock() ELSE updated_at END
  WHERE seq = ANY (older) AND seq <> answer.seq AND status IN ('pending', 'delivering');
  RETURN answer;
END $$;

-- Passes on the new options, and limits the body of a role that may only enqueue.
CREATE OR REPLACE FUNCTION outbox.enter(request jsonb, due_by float8) RETURNS outbox.answer
LANGUAGE plpgsql AS $$
DECLARE
  r constant outbox.request := jsonb_populate_record(NULL::outbox.request, request);
  max_bytes bigint;
  answer outbox.answer;
BEGIN
  IF NOT outbox.caller_may('INSERT', NULL) THEN
    SELECT coalesce(min(max_body_bytes), 1048576) INTO max_bytes FROM outbox.dispatch_schema;
    IF octet_length(r.body) > max_bytes THEN
      PERFORM outbox.refuse(format(
        'body has more than %s bytes; the schema owner can raise dispatch_schema.max_body_bytes',
        max_bytes));
    ELSIF outbox.is_deeper(r.body, 512) THEN
      PERFORM outbox.refuse('body is nested deeper than 512 levels');
    END IF;
  END IF;
  answer := outbox.insert_deduplicated(
    r, due_by, request ->> 'replaces', (request ->> 'dedup_window_seconds')::float8,
    request ->> 'traceparent');
  IF answer.outcome = 'duplicate' AND answer.id = request ->> 'id' THEN
    -- The first commit may not have reached a synchronous standby. A lock is a write, so this
    -- commit waits for it.
    PERFORM FROM outbox.dispatch_outbox WHERE seq = answer.seq FOR KEY SHARE;
    answer.outcome := 'created';
    answer.differs := '{}';
  END IF;
  RETURN answer;
END $$;

-- More arguments make a new function. The old one is renamed, not dropped, because running calls
-- and the application's own objects may depend on it.
ALTER FUNCTION outbox.enqueue RENAME TO enqueue_v1;
CREATE FUNCTION outbox.enqueue(
  kind text,
  deliver_to text,
  body anycompatible DEFAULT NULL::text,
  dedup_key text DEFAULT NULL,
  ordering_key text DEFAULT NULL,
  ack_required boolean DEFAULT NULL,
  max_attempts float8 DEFAULT NULL,
  expires_at float8 DEFAULT NULL,
  not_before float8 DEFAULT NULL,
  session_id text DEFAULT NULL,
  schedule_run_id text DEFAULT NULL,
  emitter_role text DEFAULT NULL,
  tenant_id text DEFAULT NULL,
  user_id text DEFAULT NULL,
  user_roles text DEFAULT NULL,
  correlation_id text DEFAULT NULL,
  id text DEFAULT NULL,
  on_duplicate text DEFAULT NULL,
  dedup_window_seconds float8 DEFAULT NULL,
  traceparent text DEFAULT NULL)
RETURNS outbox.enqueued LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
DECLARE
  -- The collation of the caller's columns must not reach the checks.
  body_text text COLLATE "C";
  wrong text;
  r outbox.request;
  answer outbox.answer;
BEGIN
  -- The cast of a caller's own type would run the caller's code with the owner's rights.
  IF pg_typeof(body) <> ALL ('{text,varchar,json,jsonb}'::regtype[]) THEN
    PERFORM outbox.refuse('body is not text, json or jsonb');
  END IF;
  IF on_duplicate COLLATE "C" NOT IN ('keep', 'replace') THEN
    PERFORM outbox.refuse('on_duplicate must be keep or replace');
  END IF;
  body_text := body::text;
  wrong := coalesce('id ' || outbox.id_problem(id), 'body ' || outbox.body_problem(body_text));
  IF wrong IS NOT NULL THEN PERFORM outbox.refuse(wrong); END IF;
  r := (
    coalesce(id, outbox.new_id()), gen_random_uuid(),
    CASE WHEN ack_required THEN outbox.new_token() END, kind, deliver_to,
    coalesce(nullif(outbox.compact_json(body_text), 'null'), '{}'), dedup_key, ordering_key,
    coalesce(max_attempts, 8), expires_at, not_before, session_id, schedule_run_id, emitter_role,
    tenant_id, user_id, outbox.kept_roles(user_roles COLLATE "C"), correlation_id,
    NULL, NULL, NULL)::outbox.request;
  answer := outbox.insert_deduplicated(
    r, NULL, CASE WHEN on_duplicate COLLATE "C" = 'replace' THEN 'key' END, dedup_window_seconds,
    traceparent COLLATE "C");
  IF answer.outcome = 'duplicate' AND answer.id = r.id THEN
    PERFORM FROM outbox.dispatch_outbox o WHERE o.id = r.id AND o.dedup_key = r.dedup_key;
    IF NOT FOUND THEN PERFORM outbox.refuse('another dispatch has this id'); END IF;
  END IF;
  RETURN (answer.id, answer.seq, answer.outcome)::outbox.enqueued;
END $$;

-- Deletes the oldest expired messages of a reason, and returns how many.
CREATE FUNCTION outbox.sweep_expired(reason text, before float8, at_most integer) RETURNS integer
LANGUAGE plpgsql AS $$
DECLARE
  seqs constant bigint[] := ARRAY(
    SELECT seq FROM outbox.dispatch_outbox
    WHERE status = 'expired' AND reason_code = 'dispatch.expired.' || reason
      AND updated_at <= before
    ORDER BY updated_at LIMIT at_most FOR UPDATE SKIP LOCKED);
BEGIN
  RETURN CASE WHEN seqs = '{}' THEN 0 ELSE cardinality(outbox.remove_dispatches(seqs)) END;
END $$;

-- Replaced messages follow the retention of delivered ones.
CREATE OR REPLACE FUNCTION outbox.sweep(
  kept jsonb, unseen text[], INOUT audit_id bigint,
  OUT removed integer, OUT dead_letters integer, OUT more boolean
) LANGUAGE plpgsql
SET jit = off SET plan_cache_mode = force_generic_plan SET extra_float_digits = 1
SET enable_seqscan = off SET enable_bitmapscan = off SET enable_sort = off AS $$
DECLARE
  at_most constant integer := 200;
  now constant float8 := outbox.clock();
  counts jsonb := '{}';
  what text;
  reason text;
  kept_s float8;
  deleted integer;
BEGIN
  removed := 0;
  FOR what, reason, kept_s IN VALUES
    ('delivered', NULL, kept ->> 'deliveredS'), ('acked', NULL, kept ->> 'deliveredS'),
    ('dead_letter', NULL, kept ->> 'deadLetterS'), ('expired', 'deadline', kept ->> 'deadLetterS'),
    ('expired', 'cancelled', kept ->> 'deadLetterS'), ('expired', 'replaced', kept ->> 'deliveredS'),
    ('inbox', NULL, kept ->> 'inboxS')
  LOOP
    deleted := CASE
      WHEN kept_s = 0 THEN 0
      WHEN what = 'inbox' THEN outbox.sweep_inbox(now - kept_s, unseen, at_most - removed)
      WHEN what = 'expired' THEN outbox.sweep_expired(reason, now - kept_s, at_most - removed)
      ELSE outbox.sweep_status(what, now - kept_s, at_most - removed) END;
    counts := counts || jsonb_build_object(what, deleted + coalesce((counts -> what)::integer, 0));
    removed := removed + deleted;
  END LOOP;
  dead_letters := counts -> 'dead_letter';
  more := removed = at_most;
  IF removed > 0 THEN audit_id := outbox.account_sweep(audit_id, counts, now); END IF;
  IF audit_id IS NOT NULL AND NOT more THEN PERFORM outbox.forget_idle(now); END IF;
END $$;

-- Kinds that belong to an application's handlers. Other runners do not claim them. A kind may
-- appear twice: a unique index would make the applications' transactions wait for each other.
CREATE TABLE outbox.dispatch_handler_kinds (
  id uuid PRIMARY KEY DEFAULT gen_random_uuid(), kind text COLLATE "C" NOT NULL);
CREATE INDEX dispatch_handler_kind ON outbox.dispatch_handler_kinds (kind);

CREATE FUNCTION outbox.reserve_kinds(kinds jsonb) RETURNS void LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  -- A role that may only enqueue must not be able to stop the delivery of a kind.
  IF NOT has_table_privilege('outbox.dispatch_handler_kinds', 'INSERT') THEN RETURN; END IF;
  INSERT INTO outbox.dispatch_handler_kinds (kind)
  SELECT DISTINCT k FROM jsonb_array_elements_text(kinds) k
  WHERE outbox.name_problem(k, 255) IS NULL
    AND NOT EXISTS (SELECT FROM outbox.dispatch_handler_kinds h WHERE h.kind = k COLLATE "C");
END $$;

-- Like `handled`, but returns false for a duplicate, so that the transaction can continue.
CREATE FUNCTION outbox.try_handled(id text, consumer text) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
  PERFORM outbox.handled(id, consumer);
  RETURN true;
EXCEPTION WHEN SQLSTATE 'OX002' THEN RETURN false;
END $$;
