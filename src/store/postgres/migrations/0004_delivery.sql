ALTER TYPE outbox.claim_terms
  ADD ATTRIBUTE route_limits jsonb, ADD ATTRIBUTE route_paces jsonb, ADD ATTRIBUTE skip jsonb,
  ADD ATTRIBUTE for_handlers boolean, ADD ATTRIBUTE look_ahead_s float8;
ALTER TABLE outbox.dispatch_destinations ADD COLUMN throttled_until float8;

CREATE TABLE outbox.dispatch_lanes (
  to_key text COLLATE "C",
  kind text COLLATE "C",
  paced_at float8 NOT NULL,
  paced_until float8 NOT NULL,
  PRIMARY KEY (to_key, kind)
);

CREATE INDEX dispatch_lane_by_kind ON outbox.dispatch_outbox ((kind || ''), to_key)
  WHERE status IN ('pending', 'delivering') AND ready AND NOT is_later AND moving_hold IS NULL;
CREATE INDEX dispatch_throttled ON outbox.dispatch_destinations (throttled_until)
  WHERE throttled_until IS NOT NULL;
CREATE INDEX dispatch_tried ON outbox.dispatch_outbox (reason_code, attempt, to_key)
  WHERE status = 'pending' AND reason_code <> 'dispatch.pending.enqueued';
CREATE INDEX dispatch_parked ON outbox.dispatch_outbox (kind, to_key, next_attempt_at)
  WHERE status = 'pending' AND (is_later OR NOT ready);
