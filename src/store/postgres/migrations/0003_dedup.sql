ALTER TABLE outbox.dispatch_outbox
  ADD COLUMN dedup_released bigint NOT NULL DEFAULT 0,
  ADD COLUMN replaced_by text,
  ADD COLUMN enqueued_by text,
  ADD COLUMN traceparent text;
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

CREATE TABLE outbox.dispatch_handler_kinds (
  id uuid PRIMARY KEY DEFAULT gen_random_uuid(), kind text COLLATE "C" NOT NULL);
CREATE INDEX dispatch_handler_kind ON outbox.dispatch_handler_kinds (kind);

-- More arguments make a new function. Renaming the old one keeps the objects that depend on it.
ALTER FUNCTION outbox.enqueue RENAME TO enqueue_v1;
