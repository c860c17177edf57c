-- Deletes what is old enough, by the rules of ../../sqlite/retention.ts. Locked rows are passed
-- over, so several hosts can sweep at once, and no open transaction stops a sweep.

-- Deletes messages, their history, and their last errors in the audit. Returns those that are
-- gone: a trigger of others may keep some.
CREATE FUNCTION outbox.remove_dispatches(seqs bigint[], OUT removed bigint[]) LANGUAGE plpgsql
SET jit = off SET enable_seqscan = off AS $$
DECLARE
  ids text[];
BEGIN
  WITH gone AS (DELETE FROM outbox.dispatch_outbox WHERE seq = ANY (seqs) RETURNING seq, id)
  SELECT coalesce(array_agg(seq), '{}'), array_agg(id) INTO removed, ids FROM gone;
  DELETE FROM outbox.status_transitions WHERE entity_id = ANY (ids) AND entity_type = 'dispatch';
  UPDATE outbox.admin_events SET details = details::jsonb - 'last_error'
  WHERE target_id = ANY (ids) AND target_id IS NOT NULL
    AND details::jsonb ->> 'last_error' IS NOT NULL;
END $$;

-- Looks at the oldest messages that have ended in this way, and hides those whose dedup window has
-- not ended from sweeps until it does. Returns whether there were any.
--
--   ended_as   a status, or the reason of an expired message
CREATE FUNCTION outbox.keep_for_windows(ended_as text, before float8, at_most integer)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
  now constant float8 := outbox.clock();
  seqs constant bigint[] := ARRAY(
    SELECT seq FROM (
      SELECT seq, dedup_released, dedup_until FROM outbox.dispatch_outbox
      WHERE (status NOT IN ('pending', 'delivering')) IS TRUE
        AND CASE status WHEN 'expired' THEN reason_code ELSE status END = ended_as
        AND kept_until IS NULL AND updated_at <= before
      ORDER BY kept_until, updated_at LIMIT at_most FOR UPDATE SKIP LOCKED) oldest
    WHERE dedup_released = 0 AND dedup_until > now);
BEGIN
  IF seqs = '{}' THEN RETURN false; END IF;
  UPDATE outbox.dispatch_outbox SET kept_until = dedup_until WHERE seq = ANY (seqs);
  RETURN FOUND;
END $$;

-- Deletes messages that have ended in this way: those that were kept for a dedup window that is now
-- over, and then the oldest others. Returns how many.
CREATE FUNCTION outbox.sweep_status(ended_as text, before float8, at_most integer) RETURNS integer
LANGUAGE plpgsql AS $$
DECLARE
  now constant float8 := outbox.clock();
  lapsed constant bigint[] := ARRAY(
    SELECT seq FROM outbox.dispatch_outbox
    WHERE (status NOT IN ('pending', 'delivering')) IS TRUE
      AND CASE status WHEN 'expired' THEN reason_code ELSE status END = ended_as
      AND kept_until <= now AND updated_at <= before
    ORDER BY kept_until, updated_at LIMIT at_most FOR UPDATE SKIP LOCKED);
  seqs constant bigint[] := lapsed || ARRAY(
    SELECT seq FROM (
      SELECT seq, dedup_released, dedup_until FROM outbox.dispatch_outbox
      WHERE (status NOT IN ('pending', 'delivering')) IS TRUE
        AND CASE status WHEN 'expired' THEN reason_code ELSE status END = ended_as
        AND kept_until IS NULL AND updated_at <= before
      ORDER BY kept_until, updated_at
      LIMIT at_most - cardinality(lapsed) FOR UPDATE SKIP LOCKED) oldest
    WHERE (dedup_released = 0 AND dedup_until > now) IS NOT TRUE);
BEGIN
  RETURN CASE WHEN seqs = '{}' THEN 0 ELSE cardinality(outbox.remove_dispatches(seqs)) END;
END $$;

-- The same for the expired messages of a reason.
CREATE FUNCTION outbox.sweep_expired(reason text, before float8, at_most integer) RETURNS integer
LANGUAGE plpgsql AS $$
BEGIN
  RETURN outbox.sweep_status('dispatch.expired.' || reason, before, at_most);
END $$;

-- Deletes old entries of inboxes. An entry stays while its message may come again, and while
-- somebody may work on it. `unseen` are the holders that do not live on the host of the caller.
CREATE FUNCTION outbox.sweep_inbox(before float8, unseen text[], at_most integer) RETURNS integer
LANGUAGE plpgsql AS $$
DECLARE
  entries constant tid[] := ARRAY(
    SELECT ctid FROM outbox.dispatch_inbox i
    WHERE coalesce(done_at, begun_at) <= before
      AND (holder IS NULL OR (holder = ANY (unseen) AND outbox.may_take_over(begun_at)))
      AND (
        SELECT status IN ('pending', 'delivering') FROM outbox.dispatch_outbox
        WHERE id = i.dispatch_id) IS NOT TRUE
    ORDER BY coalesce(done_at, begun_at) LIMIT at_most FOR UPDATE SKIP LOCKED);
BEGIN
  DELETE FROM outbox.dispatch_inbox WHERE ctid = ANY (entries);
  RETURN cardinality(entries);
END $$;

-- Deletes notices and turns that are a week old, passes that were not confirmed within a day, and
-- destinations without unfinished messages whose failures, circuit, pace and pause are a day old.
CREATE FUNCTION outbox.forget_idle(now float8) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  idle tid[];
BEGIN
  DELETE FROM outbox.dispatch_told WHERE topic_key = ANY (ARRAY(
    SELECT topic_key FROM outbox.dispatch_told WHERE told_at <= now - 7 * 86400
    FOR UPDATE SKIP LOCKED));
  DELETE FROM outbox.dispatch_turns WHERE search = ANY (ARRAY(
    SELECT search FROM outbox.dispatch_turns WHERE at <= now - 7 * 86400 FOR UPDATE SKIP LOCKED));
  IF has_table_privilege('outbox.dispatch_passes'::regclass, 'DELETE') THEN
    DELETE FROM outbox.dispatch_passes WHERE token = ANY (ARRAY(
      SELECT token FROM outbox.dispatch_passes WHERE at <= now - 86400 FOR UPDATE SKIP LOCKED));
  END IF;
  -- A claim waits for these rows, so the search comes before the lock. A row that changes
  -- meanwhile gets another `ctid`, and stays.
  idle := ARRAY(
    SELECT ctid FROM outbox.dispatch_destinations
    WHERE greatest(failed_at, open_until, paced_until, throttled_until, '-infinity') <= now - 86400
      AND (
        SELECT jsonb_object_agg(to_key, true) FROM (
          SELECT DISTINCT to_key FROM outbox.dispatch_outbox
          WHERE status IN ('pending', 'delivering')) busy) ? outbox.short_key(deliver_to) IS NOT TRUE
    LIMIT 10000);
  DELETE FROM outbox.dispatch_destinations WHERE ctid = ANY (ARRAY(
    SELECT ctid FROM outbox.dispatch_destinations WHERE ctid = ANY (idle) FOR UPDATE SKIP LOCKED));
END $$;

-- Adds the `counts` of a batch to an audit row, by the rules of ../../sqlite/sweep_audit.ts.
-- `audit_id` comes in as the row of the sweep's previous batch, and goes out as that of this one.
--
-- Each CASE keeps the cast away from the details of other entries, which may not be valid jsonb.
CREATE FUNCTION outbox.account_sweep(INOUT audit_id bigint, counts jsonb, now float8)
LANGUAGE plpgsql SET lock_timeout = '1s' SET jit = off SET enable_seqscan = off AS $$
DECLARE
  reach constant integer := 10000;
  before jsonb;
  sums text;
BEGIN
  -- The sweep's own row, if an earlier batch has deleted dead letters.
  SELECT id, details::jsonb INTO audit_id, before FROM outbox.admin_events
  WHERE id = audit_id AND CASE WHEN action = 'dispatch.sweep' AND actor = 'retention'
    THEN details::jsonb -> 'dead_letter' <> '0' END;

  IF audit_id IS NULL AND counts -> 'dead_letter' = '0' THEN
    -- Routine sweeps wait for each other, so that only one begins the day's row.
    BEGIN
      PERFORM pg_advisory_xact_lock('outbox.admin_events'::regclass::oid::integer, 0);
    EXCEPTION WHEN lock_not_available THEN
      -- A frozen host must not stop retention. Its row is skipped, and the day gets a second one.
    END;
    SELECT id, details::jsonb INTO audit_id, before FROM outbox.admin_events
    WHERE id > (SELECT max(id) FROM outbox.admin_events) - reach
      AND floor(created_at / 86400) = floor(now / 86400)
      AND CASE WHEN action = 'dispatch.sweep' AND actor = 'retention'
        THEN details::jsonb -> 'dead_letter' = '0' END
    ORDER BY id DESC LIMIT 1 FOR UPDATE SKIP LOCKED;
  END IF;

  sums := (
    SELECT format('{%s,"ended_at":%s}', string_agg(
      format('"%s":%s', name, (counts -> name)::bigint + coalesce((before -> name)::bigint, 0)),
      ','), greatest(now, (before -> 'ended_at')::float8))
    FROM unnest('{delivered, acked, dead_letter, expired, inbox}'::text[]) name);
  UPDATE outbox.admin_events SET details = sums WHERE id = audit_id;
  IF FOUND THEN RETURN; END IF;
  INSERT INTO outbox.admin_events (created_at, action, details, actor)
  VALUES (now, 'dispatch.sweep', sums, 'retention') RETURNING id INTO audit_id;
END $$;

-- Deletes one batch. It is one statement, so a frozen host keeps no row locked. Replaced messages
-- follow the retention of delivered ones.
--
--   kept       a `RetentionOptions` of src/store/delivery.ts
--   audit_id   the audit row of the sweep's latest batch; null while it has deleted nothing
CREATE FUNCTION outbox.sweep(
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
  has_kept boolean := false;
BEGIN
  removed := 0;
  FOR what, reason, kept_s IN VALUES
    ('dead_letter', NULL, kept ->> 'deadLetterS'), ('delivered', NULL, kept ->> 'deliveredS'),
    ('acked', NULL, kept ->> 'deliveredS'), ('expired', 'deadline', kept ->> 'deadLetterS'),
    ('expired', 'cancelled', kept ->> 'deadLetterS'), ('expired', 'replaced', kept ->> 'deliveredS'),
    ('inbox', NULL, kept ->> 'inboxS')
  LOOP
    IF kept_s <> 0 AND what <> 'inbox' THEN
      has_kept := outbox.keep_for_windows(
        coalesce('dispatch.expired.' || reason, what), now - kept_s, at_most - removed) OR has_kept;
    END IF;
    deleted := CASE
      WHEN kept_s = 0 THEN 0
      WHEN what = 'inbox' THEN outbox.sweep_inbox(now - kept_s, unseen, at_most - removed)
      WHEN what = 'expired' THEN outbox.sweep_expired(reason, now - kept_s, at_most - removed)
      ELSE outbox.sweep_status(what, now - kept_s, at_most - removed) END;
    counts := counts || jsonb_build_object(what, deleted + coalesce((counts -> what)::integer, 0));
    removed := removed + deleted;
  END LOOP;
  dead_letters := counts -> 'dead_letter';
  more := removed = at_most OR has_kept;
  IF removed > 0 THEN audit_id := outbox.account_sweep(audit_id, counts, now); END IF;
  IF audit_id IS NOT NULL AND NOT more THEN PERFORM outbox.forget_idle(now); END IF;
END $$;
