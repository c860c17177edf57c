-- The allowed transitions, the same as `EDGES` in src/core/lifecycle.ts. A new message has the
-- previous status ''. Every upgrade writes these rows again.
DELETE FROM main.dispatch_edges;
INSERT INTO main.dispatch_edges (from_status, to_status, reason_code) VALUES
  ('', 'pending', 'dispatch.pending.enqueued'),
  ('pending', 'delivering', 'dispatch.delivering.attempt'),
  ('delivering', 'delivering', 'dispatch.delivering.attempt'),
  ('delivering', 'delivered', 'dispatch.delivered.transport_ok'),
  ('delivering', 'pending', 'dispatch.delivered.transport_ok'),
  ('delivering', 'pending', 'dispatch.pending.retry_backoff'),
  ('delivering', 'pending', 'dispatch.pending.released'),
  ('delivering', 'pending', 'dispatch.pending.config_fault'),
  ('delivering', 'dead_letter', 'dispatch.dead_letter.max_attempts'),
  ('delivering', 'dead_letter', 'dispatch.dead_letter.unresolvable'),
  ('delivering', 'dead_letter', 'dispatch.dead_letter.rejected'),
  ('pending', 'dead_letter', 'dispatch.dead_letter.ack_timeout'),
  ('pending', 'dead_letter', 'dispatch.dead_letter.max_attempts'),
  ('pending', 'expired', 'dispatch.expired.deadline'),
  ('delivering', 'expired', 'dispatch.expired.deadline'),
  ('pending', 'expired', 'dispatch.expired.cancelled'),
  ('delivering', 'expired', 'dispatch.expired.cancelled'),
  ('pending', 'expired', 'dispatch.expired.replaced'),
  ('delivering', 'expired', 'dispatch.expired.replaced'),
  ('pending', 'acked', 'dispatch.acked.consumer'),
  ('delivering', 'acked', 'dispatch.acked.consumer'),
  ('pending', 'pending', 'dispatch.pending.operator_retry'),
  ('dead_letter', 'pending', 'dispatch.pending.operator_retry'),
  ('expired', 'pending', 'dispatch.pending.operator_retry');
