-- Finds the ready dispatches of one kind, so that a claim can skip kinds without a route.
CREATE INDEX main.dispatch_ready_kind ON dispatch_outbox (kind, deliver_to, next_attempt_at)
  WHERE status IN ('pending', 'delivering') AND ready = 1;

-- A receiver that was rate limiting at `throttled_at` gets nothing before `throttled_until`. After
-- that it gets one attempt at a time, until an attempt is not rate limited and clears both.
ALTER TABLE main.dispatch_destinations ADD COLUMN throttled_at REAL;
ALTER TABLE main.dispatch_destinations ADD COLUMN throttled_until REAL;
CREATE INDEX main.dispatch_throttled ON dispatch_destinations (throttled_until)
  WHERE throttled_until IS NOT NULL;

-- The earliest next start for kinds whose route has its own pace: `paced_until` on the wall clock,
-- and `paced_s` on the monotonic clock of the boot `paced_boot`.
CREATE TABLE main.dispatch_lanes (
  kind TEXT NOT NULL,
  deliver_to TEXT NOT NULL,
  paced_until REAL NOT NULL,
  paced_boot TEXT,
  paced_s REAL,
  PRIMARY KEY (kind, deliver_to)
) STRICT, WITHOUT ROWID;

-- These let `status` find failing and blocked dispatches without reading a large backlog.
CREATE INDEX main.dispatch_tried ON dispatch_outbox (reason_code, attempt, deliver_to)
  WHERE status = 'pending' AND reason_code <> 'dispatch.pending.enqueued';
CREATE INDEX main.dispatch_parked ON dispatch_outbox (kind, deliver_to, next_attempt_at)
  WHERE status = 'pending' AND ready = 0;
