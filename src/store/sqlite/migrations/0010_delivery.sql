-- Finds the ready dispatches of one kind, so that a claim can skip kinds without a route.
CREATE INDEX main.dispatch_ready_kind ON dispatch_outbox (kind, deliver_to, next_attempt_at)
  WHERE status IN ('pending', 'delivering') AND ready = 1;
