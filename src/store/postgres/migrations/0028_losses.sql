CREATE TABLE outbox.dispatch_past_holds (
  deliver_to text COLLATE "C",
  kind text COLLATE "C",
  ordering_key text COLLATE "C",
  began_at float8 NOT NULL,
  ended_at float8 NOT NULL
);
ALTER TABLE outbox.dispatch_past_holds REPLICA IDENTITY FULL;

CREATE INDEX dispatch_overdue ON outbox.dispatch_outbox (
  (kind || ''), (CASE WHEN attempt >= max_attempts THEN next_attempt_at ELSE expires_at END))
  WHERE (status IN ('pending', 'delivering') AND (attempt >= max_attempts OR expires_at IS NOT NULL)) IS TRUE;
