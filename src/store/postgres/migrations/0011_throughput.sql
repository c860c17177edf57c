CREATE TABLE outbox.dispatch_passes (
  token uuid PRIMARY KEY DEFAULT gen_random_uuid(),
  at float8 NOT NULL
);

DROP INDEX outbox.dispatch_released;
CREATE INDEX dispatch_released ON outbox.dispatch_outbox (dedup_key, created_at)
  WHERE (dedup_released > 0 AND status IN ('pending', 'delivering')) IS TRUE
    AND replaced_by IS NULL;

CREATE TABLE outbox.dispatch_renewals (
  lock_token text COLLATE "C",
  ends_at float8,
  PRIMARY KEY (lock_token, ends_at)
);
