-- Stored schedules, by the plan in src/core/stored_schedule.ts.
--
-- An application's transaction may stay open for long, and may have an old snapshot. So it changes
-- no row that a runner writes, and a runner waits for no row or key that it has locked. A runner
-- locks a schedule while it fires, so a removal waits for that occurrence and then cancels it.

-- Cancels the unfinished occurrences of a schedule. Returns false if it had to leave any: a runner
-- leaves those that are locked, and an application those that have changed since its snapshot.
-- Their dedup keys begin with `storedScheduleKey` of src/core/stored_text.ts.
--
-- A runner passes when the schedule was removed, and spares what an operator has retried since.
CREATE FUNCTION outbox.cancel_occurrences(schedule_id text, removed_at float8) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
  key constant text COLLATE "C" := 'stored-schedule:' || schedule_id;
  no_successor outbox.answer;
  waiting bigint;
  is_complete boolean := true;
BEGIN
  no_successor.id := 'cancellation';
  FOR waiting IN
    SELECT seq FROM outbox.dispatch_outbox o
    WHERE dedup_key BETWEEN key AND key || '~'
      AND (status IN ('pending', 'delivering') AND replaced_by IS NULL AND moving_hold IS NULL) IS TRUE
      AND NOT EXISTS (
        SELECT FROM outbox.status_transitions t WHERE t.entity_id = o.id AND t.created_at >= removed_at
          AND t.reason_code = 'dispatch.pending.operator_retry' OFFSET 0)
    ORDER BY seq + 0
  LOOP
    BEGIN
      IF removed_at IS NOT NULL THEN
        PERFORM FROM outbox.dispatch_outbox WHERE seq = waiting FOR NO KEY UPDATE SKIP LOCKED;
        is_complete := is_complete AND FOUND;
        CONTINUE WHEN NOT FOUND;
      END IF;
      PERFORM outbox.replace_message(waiting, no_successor, outbox.clock());
    EXCEPTION WHEN serialization_failure THEN
      is_complete := false;
    END;
  END LOOP;
  RETURN is_complete;
END $$;

-- Adds a position, so that a runner looks at the schedule. After a removal, that runner deletes the
-- positions, and cancels the occurrences that the application's snapshot did not show.
CREATE FUNCTION outbox.dispatch_stored_changes() RETURNS trigger LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
BEGIN
  IF TG_OP = 'DELETE' THEN
    PERFORM outbox.cancel_occurrences(OLD.id, NULL);
    INSERT INTO outbox.dispatch_stored_positions (schedule_id, revision, kind, timing, at, next_at)
    VALUES (OLD.id, OLD.revision + 1, OLD.kind, OLD.timing, outbox.clock(), outbox.clock());
  ELSIF TG_OP = 'INSERT' THEN
    INSERT INTO outbox.dispatch_stored_positions (schedule_id, revision, kind, timing, at, next_at)
    VALUES (NEW.id, NEW.revision, NEW.kind, NEW.timing, NEW.created_at, NEW.first_at);
  ELSIF NEW.timing <> OLD.timing OR NEW.kind <> OLD.kind OR NEW.paused < OLD.paused THEN
    INSERT INTO outbox.dispatch_stored_positions (schedule_id, revision, kind, timing, at, next_at)
    VALUES (NEW.id, NEW.revision, NEW.kind, NEW.timing, NEW.updated_at, NEW.updated_at);
  END IF;
  RETURN NULL;
END $$;
CREATE TRIGGER dispatch_stored_changes
AFTER INSERT OR UPDATE OR DELETE ON outbox.dispatch_stored_schedules
FOR EACH ROW EXECUTE FUNCTION outbox.dispatch_stored_changes();

CREATE TRIGGER dispatch_authorizes BEFORE INSERT ON outbox.dispatch_stored_schedules
FOR EACH STATEMENT EXECUTE FUNCTION outbox.dispatch_authorizes();
CREATE TRIGGER dispatch_wakes AFTER INSERT ON outbox.dispatch_stored_positions
FOR EACH STATEMENT EXECUTE FUNCTION outbox.dispatch_wakes();

-- Whose a new schedule is. It outlives a login that is rotated, so it belongs to the role that has
-- the grant: the caller, or else a group of the caller.
CREATE FUNCTION outbox.owner_of_new_schedule() RETURNS name LANGUAGE plpgsql STABLE AS $$
BEGIN
  IF outbox.caller_may('UPDATE', NULL) THEN RETURN outbox.caller(); END IF;
  RETURN coalesce((
    SELECT pg_get_userbyid(grantee) FROM pg_proc, aclexplode(proacl)
    WHERE oid = 'outbox.store_schedule'::regproc AND pg_has_role(outbox.caller(), nullif(grantee, 0), 'USAGE')
    ORDER BY pg_get_userbyid(grantee) <> outbox.caller(), grantee LIMIT 1), outbox.caller());
END $$;

-- A role that may only enqueue changes only its own schedules, as it replaces only its own messages.
CREATE FUNCTION outbox.require_own_schedule(stored_by text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  IF NOT outbox.caller_may('UPDATE', stored_by) THEN
    RAISE insufficient_privilege USING
      MESSAGE = 'dispatch: permission denied to change a schedule that another role stored',
      HINT = 'Use the role that stored it, or a role with run access.';
  END IF;
END $$;

-- Stores a `ScheduleWrite` of ../../stored_schedules.ts, and returns a `WriteOutcome`. The name of
-- another tenant or kind is no error, which would abort the application's transaction.
CREATE FUNCTION outbox.store_schedule(given jsonb) RETURNS text LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
DECLARE
  now constant float8 := floor(outbox.clock() * 1000) / 1000;
  n outbox.dispatch_stored_schedules :=
    jsonb_populate_record(NULL::outbox.dispatch_stored_schedules, given);
  wrong constant text := coalesce(
    'name ' || outbox.name_problem(n.name, 200), 'id ' || outbox.id_problem(n.id),
    'kind ' || outbox.name_problem(n.kind, 255), 'deliver_to ' || outbox.name_problem(n.deliver_to, 8192),
    'timing ' || outbox.text_problem(n.timing, 1024, 'bytes'),
    'options ' || outbox.text_problem(n.options, 8192, 'bytes'),
    'first_at ' || outbox.time_problem(n.first_at));
  o outbox.dispatch_stored_schedules;
  new_user text;
  outcome text;
BEGIN
  IF wrong IS NOT NULL THEN PERFORM outbox.refuse(wrong); END IF;
  IF NOT outbox.caller_may('INSERT', NULL) THEN PERFORM outbox.limit_body(n.body); END IF;

  -- The application has computed `first_at` by its own clock, so that holds only if it is not ahead.
  n.first_at := CASE WHEN n.paused = 1 THEN NULL
    WHEN n.timing::jsonb ? 'every_ms' THEN now + (n.timing::jsonb ->> 'every_ms')::float8 / 1000
    WHEN (given ->> 'first_after')::float8 <= now THEN greatest(n.first_at, now) ELSE now END;

  -- The first look locks nothing. A further round follows if another transaction came first.
  WHILE outcome IS NULL LOOP
    SELECT * INTO o FROM outbox.dispatch_stored_schedules WHERE name = n.name;
    IF NOT FOUND THEN
      INSERT INTO outbox.dispatch_stored_schedules (
        name, id, kind, deliver_to, tenant_id, user_id, timing, paused, options, created_at,
        updated_at, first_at, stored_by, body_length, body)
      VALUES (
        n.name, n.id, n.kind, n.deliver_to, n.tenant_id, n.user_id, n.timing, n.paused, n.options, now,
        now, n.first_at, outbox.owner_of_new_schedule(), length(n.body), n.body)
      ON CONFLICT (name) DO NOTHING
      RETURNING 'created' INTO outcome;
      CONTINUE;
    END IF;

    IF o.tenant_id IS DISTINCT FROM n.tenant_id THEN RETURN 'other tenant'; END IF;
    IF o.kind <> n.kind THEN
      -- Release 0.14.0 sends no `keeps_user`, and takes any outcome but 'other tenant' for success.
      RETURN CASE WHEN given ? 'keeps_user' THEN 'other kind' ELSE 'other tenant' END;
    END IF;

    new_user := CASE WHEN (given ->> 'keeps_user')::boolean THEN o.user_id ELSE n.user_id END;
    IF (o.deliver_to, o.user_id, o.timing, o.paused, o.options, o.body)
      IS NOT DISTINCT FROM (n.deliver_to, new_user, n.timing, n.paused, n.options, n.body)
    THEN
      outcome := 'unchanged';
    ELSE
      PERFORM outbox.require_own_schedule(o.stored_by);
      UPDATE outbox.dispatch_stored_schedules
      SET deliver_to = n.deliver_to, user_id = new_user, timing = n.timing,
        paused = n.paused, options = n.options, body = n.body, body_length = length(n.body),
        revision = revision + 1, updated_at = now,
        resumed_at = CASE WHEN n.paused < paused THEN now ELSE resumed_at END
      WHERE id = o.id AND revision = o.revision
      RETURNING 'changed' INTO outcome;
    END IF;
  END LOOP;

  IF given ->> 'reserves' = 'assumed' THEN PERFORM outbox.assume_handler(n.kind); END IF;
  IF given ->> 'reserves' = 'confirmed'
    AND NOT EXISTS (SELECT FROM outbox.dispatch_handler_kinds WHERE kind = n.kind AND NOT is_assumed)
    AND has_table_privilege(outbox.caller(), 'outbox.dispatch_handler_kinds'::regclass, 'INSERT')
  THEN
    PERFORM outbox.reserve_kinds(jsonb_build_array(n.kind));
  END IF;
  RETURN outcome;
END $$;

-- Returns whether there was such a schedule. A null tenant stands for any.
CREATE FUNCTION outbox.remove_schedule(of_name text, of_tenant text) RETURNS boolean LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
DECLARE
  o record;
BEGIN
  SELECT id, stored_by INTO o FROM outbox.dispatch_stored_schedules
  WHERE name = of_name COLLATE "C" AND (of_tenant IS NULL OR tenant_id = of_tenant COLLATE "C") IS TRUE
  FOR UPDATE;
  IF NOT FOUND THEN RETURN false; END IF;

  PERFORM outbox.require_own_schedule(o.stored_by);
  DELETE FROM outbox.dispatch_stored_schedules WHERE id = o.id;
  RETURN true;
END $$;

-- The `StoredKind`s of ../../stored_schedules.ts. Each costs one index search. A role whose
-- privileges were granted by hand may be unable to read the positions, and then finds none.
CREATE FUNCTION outbox.stored_kinds() RETURNS json LANGUAGE plpgsql STABLE
SET enable_seqscan = off SET extra_float_digits = 1 AS $$
DECLARE
  first record;
  after text COLLATE "C" := '';
  may_fire boolean;
  kinds json[] := '{}';
BEGIN
  IF NOT has_table_privilege('outbox.dispatch_stored_positions'::regclass, 'SELECT') THEN
    RETURN '[]';
  END IF;
  LOOP
    SELECT kind, next_at INTO first FROM outbox.dispatch_stored_positions
    WHERE kind > after AND next_at IS NOT NULL ORDER BY kind, next_at LIMIT 1;
    EXIT WHEN NOT FOUND;
    after := first.kind;
    IF may_fire IS NULL THEN
      may_fire := has_table_privilege('outbox.dispatch_stored_schedules'::regclass, 'SELECT')
        AND has_table_privilege('outbox.dispatch_stored_schedules'::regclass, 'UPDATE')
        AND has_table_privilege('outbox.dispatch_stored_positions'::regclass, 'UPDATE')
        AND has_function_privilege('outbox.advance_stored_schedules'::regproc, 'EXECUTE');
    END IF;
    kinds := kinds || json_build_object(
      'kind', after, 'next_at', first.next_at, 'in_s', first.next_at - outbox.clock(), 'may_fire', may_fire,
      'is_assumed', (SELECT bool_and(is_assumed) FROM outbox.dispatch_handler_kinds WHERE kind = after));
  END LOOP;
  RETURN to_json(kinds);
END $$;

-- Like `lock_key`, but returns false instead of waiting.
CREATE FUNCTION outbox.try_lock_key(key text) RETURNS boolean LANGUAGE plpgsql
SET lock_timeout = '2ms' AS $$
BEGIN
  PERFORM outbox.lock_key(key);
  RETURN true;
EXCEPTION WHEN lock_not_available THEN RETURN false;
END $$;

-- `advanceStoredSchedules` of ../../stored_schedules.ts. Whoever has locked the first position of a
-- schedule may write all of its positions.
CREATE FUNCTION outbox.advance_stored_schedules(changes jsonb, due_by float8) RETURNS json
LANGUAGE plpgsql SET enable_seqscan = off SET jit = off SET plan_cache_mode = force_generic_plan AS $$
DECLARE
  runner_key constant bigint := 1e15;
  c record;
  can_act boolean;
  key text;
  keys_taken jsonb := '{}';
  plain jsonb[] := '{}';
  applied jsonb[] := '{}';
BEGIN
  FOR c IN SELECT * FROM jsonb_to_recordset(changes) AS (
    action text, id text COLLATE "C", first_revision integer, revision integer, moves bigint, kind text,
    retry_at float8, error text, timing text, at float8, next_at float8, last_at float8, request jsonb)
  LOOP
    PERFORM FROM outbox.dispatch_stored_positions
    WHERE schedule_id = c.id AND revision = c.first_revision AND moves = c.moves FOR UPDATE SKIP LOCKED;
    CONTINUE WHEN NOT FOUND;

    -- Takes every lock that the action needs, without waiting for any.
    can_act := false;
    IF c.action = 'remove' THEN
      can_act := outbox.cancel_occurrences(
        c.id, (SELECT max(at) FROM outbox.dispatch_stored_positions WHERE schedule_id = c.id));
    ELSIF c.action = 'advance' THEN
      PERFORM FROM outbox.dispatch_stored_schedules
      WHERE id = c.id AND revision = c.revision FOR SHARE SKIP LOCKED;
      can_act := FOUND;
    END IF;
    key := c.request ->> 'ordering_key';
    IF can_act AND key IS NOT NULL THEN
      IF NOT keys_taken ? key THEN
        keys_taken := keys_taken || jsonb_build_object(key, outbox.try_lock_key(key));
      END IF;
      can_act := keys_taken -> key;
    END IF;
    IF can_act AND c.request ? 'replaces' THEN
      can_act := NOT EXISTS (
        SELECT FROM outbox.dispatch_outbox previous
        WHERE dedup_key = (c.request ->> 'dedup_key') COLLATE "C" AND dedup_released = runner_key
          AND NOT EXISTS (SELECT FROM outbox.dispatch_outbox WHERE seq = previous.seq FOR UPDATE SKIP LOCKED));
    END IF;

    IF NOT can_act THEN
      UPDATE outbox.dispatch_stored_positions
      SET moves = moves + 1, kind = c.kind, next_at = c.retry_at, error = c.error
      WHERE schedule_id = c.id AND revision <= c.revision;
    ELSIF c.action = 'remove' THEN
      DELETE FROM outbox.dispatch_stored_positions WHERE schedule_id = c.id;
      DELETE FROM outbox.dispatch_failing_series WHERE dedup_key = 'stored-schedule:' || c.id;
    ELSE
      IF c.request ? 'replaces' THEN
        PERFORM outbox.enter_own(c.request, due_by, NULL);
      ELSIF c.request IS NOT NULL THEN
        plain := plain || c.request;
      END IF;
      UPDATE outbox.dispatch_stored_positions
      SET moves = moves + 1, kind = c.kind, timing = c.timing, at = c.at, next_at = c.next_at, error = NULL,
        last_at = coalesce(c.last_at, last_at),
        last_id = CASE WHEN c.last_at IS NULL THEN last_id ELSE c.request ->> 'id' END
      WHERE schedule_id = c.id AND revision = c.first_revision;
      IF c.revision > c.first_revision THEN
        DELETE FROM outbox.dispatch_stored_positions
        WHERE schedule_id = c.id AND revision > c.first_revision AND revision <= c.revision;
      END IF;
    END IF;
    applied := applied
      || jsonb_build_object('id', c.id, 'is_postponed', NOT can_act, 'message_id', c.request -> 'id');
  END LOOP;

  -- The key of an occurrence is taken only if it has been enqueued before, so none is lost here.
  IF plain <> '{}' THEN PERFORM outbox.insert_rows(plain, outbox.clock(), due_by, runner_key); END IF;
  RETURN to_json(ARRAY(
    SELECT change || jsonb_build_object(
      'seq', (SELECT seq FROM outbox.dispatch_outbox WHERE id = (change ->> 'message_id') COLLATE "C"))
    FROM unnest(applied) change));
END $$;
