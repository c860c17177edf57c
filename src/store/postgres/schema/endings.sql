-- Ends dispatches that have expired or have no attempt left, even if a hold, a key or a circuit
-- keeps them back. Enters the alerts that tell of deaths.

-- Locks and returns some due dispatches that have come to their end.
CREATE FUNCTION outbox.overdue(t outbox.claim_terms) RETURNS bigint[] LANGUAGE plpgsql AS $$
DECLARE
  at_most constant integer := 256;
  expired constant bigint[] := ARRAY(
    SELECT seq FROM outbox.dispatch_outbox
    WHERE status IN ('pending', 'delivering') AND expires_at <= t.now
      AND next_attempt_at <= t.due_by AND seq <> ALL (t.in_hand)
    ORDER BY expires_at LIMIT at_most FOR UPDATE SKIP LOCKED);
BEGIN
  RETURN expired || ARRAY(
    SELECT seq FROM outbox.dispatch_outbox
    WHERE status IN ('pending', 'delivering') AND attempt >= max_attempts
      AND next_attempt_at <= t.due_by AND seq <> ALL (t.in_hand || expired)
    ORDER BY next_attempt_at LIMIT at_most - cardinality(expired) FOR UPDATE SKIP LOCKED);
END $$;

-- How such a dispatch ends.
CREATE FUNCTION outbox.ending(
  o outbox.dispatch_outbox, at float8,
  OUT status text, OUT reason_code text, OUT reason_summary text, OUT last_error text
) LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
  used constant text := o.attempt || ' of ' || o.max_attempts;
BEGIN
  status := 'dead_letter';
  reason_code := 'dispatch.dead_letter.max_attempts';
  last_error := o.last_error;
  IF o.expires_at <= at THEN
    status := 'expired';
    reason_code := 'dispatch.expired.deadline';
    reason_summary := 'its time was over' || CASE
      WHEN o.status = 'delivering' THEN '; the runner of attempt ' || o.attempt || ' vanished'
      ELSE '' END;
  ELSIF o.status = 'delivering' THEN
    reason_summary := 'the runner of attempt ' || used || ' vanished';
    last_error := 'the runner vanished during attempt ' || o.attempt;
  ELSIF o.ack_required = 1 THEN
    reason_code := 'dispatch.dead_letter.ack_timeout';
    reason_summary := 'sent, ' || used || ' attempts used, no acknowledgement came';
  ELSE
    reason_summary := used || ' attempts used';
  END IF;
END $$;

CREATE FUNCTION outbox.end_overdue(t outbox.claim_terms, seqs bigint[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  UPDATE outbox.dispatch_outbox o
  SET (status, reason_code, reason_summary, last_error) = (SELECT * FROM outbox.ending(o, t.now)),
    lock_token = NULL, holder = NULL, next_attempt_at = t.now, updated_at = t.now,
    source = 'scheduler', actor = t.holder, metadata = '{"attempt":' || attempt || '}'
  WHERE seq = ANY (seqs);
END $$;

-- Of these overdue dispatches, the first two that die, if `alerts` lacks one of them; else null.
-- The runner words the alerts and calls again, so that a death and its alert share one commit. An
-- hour has two alerts at most, and none tells of the death of an alert.
CREATE FUNCTION outbox.unannounced(t outbox.claim_terms, seqs bigint[], alerts jsonb) RETURNS json
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN (
    SELECT json_agg(dying)
    FROM (
      SELECT o.seq, o.id, o.kind, o.deliver_to, o.attempt, e.reason_code, e.last_error
      FROM outbox.dispatch_outbox o CROSS JOIN outbox.ending(o, t.now) e
      WHERE o.seq = ANY (seqs) AND e.status = 'dead_letter' AND o.kind <> 'dead_letter'
      ORDER BY array_position(seqs, o.seq) LIMIT 2) dying
    HAVING NOT bool_and(alerts ? dying.seq::text));
END $$;

-- Enters the alerts for those of these dispatches that are dead. `alerts` has the two requests of
-- src/core/alert.ts for each `seq`. An error undoes only the alerts.
CREATE FUNCTION outbox.enter_alerts(t outbox.claim_terms, seqs bigint[], alerts jsonb) RETURNS void
LANGUAGE plpgsql SET lock_timeout = '100ms' AS $$
DECLARE
  alert jsonb;
BEGIN
  FOR alert IN
    SELECT alerts -> seq::text FROM outbox.dispatch_outbox
    WHERE seq = ANY (seqs) AND status = 'dead_letter' AND alerts ? seq::text
    ORDER BY array_position(seqs, seq) LIMIT 2
  LOOP
    IF (outbox.enter(alert -> 'first', t.due_by)).outcome = 'duplicate' THEN
      PERFORM outbox.enter(alert -> 'more', NULL);
    END IF;
  END LOOP;
EXCEPTION WHEN OTHERS THEN
  RAISE WARNING 'dispatch: an alert was not entered: %', SQLERRM;
END $$;
