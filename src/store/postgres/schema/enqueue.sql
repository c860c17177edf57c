-- Enqueues dispatches.

-- An `Answer` of src/core/dispatch.ts.
CREATE TYPE outbox.answer AS (
  id text, seq bigint, outcome text, status text, attempt integer, next_attempt_at float8,
  expires_at float8, ack_token text, differs text[]);

-- Enters a checked request. It is due at `due_by` at the latest.
CREATE FUNCTION outbox.enter(request jsonb, due_by float8) RETURNS outbox.answer
LANGUAGE plpgsql AS $$
DECLARE
  r outbox.dispatch_outbox :=
    jsonb_populate_record(NULL::outbox.dispatch_outbox, request - 'ack_required');
  answer outbox.answer;
BEGIN
  PERFORM outbox.lock_key(r.ordering_key);
  r.created_at := outbox.clock();
  r.next_attempt_at :=
    least(greatest((request ->> 'not_before')::float8, r.created_at), r.expires_at, due_by);
  INSERT INTO outbox.dispatch_outbox (
    id, kind, deliver_to, payload, dedup_key, ordering_key, max_attempts, next_attempt_at,
    ack_required, ack_token, created_at, updated_at, expires_at, reason_summary, ready, is_later)
  VALUES (
    r.id, r.kind, r.deliver_to, '{"body":' || (request ->> 'body') || '}', r.dedup_key,
    r.ordering_key, r.max_attempts, r.next_attempt_at, (r.ack_token IS NOT NULL)::integer,
    r.ack_token, r.created_at, r.created_at, r.expires_at, 'enqueued kind=' || r.kind,
    r.ordering_key IS NULL, r.next_attempt_at > r.created_at)
  ON CONFLICT (dedup_key) WHERE dedup_key IS NOT NULL DO NOTHING
  RETURNING id, seq, 'created', status, attempt, next_attempt_at, expires_at, ack_token, '{}'
  INTO answer;
  IF NOT FOUND THEN
    SELECT id, seq, 'duplicate', status, attempt, next_attempt_at, expires_at, ack_token, '{}'
    INTO answer FROM outbox.dispatch_outbox WHERE dedup_key = r.dedup_key;
  END IF;
  RETURN answer;
END $$;
