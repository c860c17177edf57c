ALTER TABLE outbox.dispatch_outbox ADD dedup_until float8, ADD kept_until float8;
CREATE INDEX dispatch_retention ON outbox.dispatch_outbox (
  (CASE status WHEN 'expired' THEN reason_code ELSE status END), kept_until, updated_at)
  WHERE (status NOT IN ('pending', 'delivering')) IS TRUE;
