ALTER TABLE outbox.dispatch_handler_kinds ADD is_assumed boolean NOT NULL DEFAULT false;
ALTER TABLE outbox.dispatch_outbox ADD refunds integer, ADD was_due_at float8;
ALTER TYPE outbox.claim_terms ADD ATTRIBUTE attempt_limits jsonb;
ALTER TYPE outbox.settlement ADD ATTRIBUTE refunds integer;

-- A claim now also sets the limit. A role that may update only some columns needs this one too.
DO $$
DECLARE
  role_name text;
BEGIN
  FOR role_name IN
    SELECT CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END
    FROM pg_attribute, aclexplode(attacl)
    WHERE attrelid = 'outbox.dispatch_outbox'::regclass AND attname = 'lock_token'
      AND privilege_type = 'UPDATE'
  LOOP
    EXECUTE 'GRANT UPDATE (max_attempts, retry_limit) ON outbox.dispatch_outbox TO ' || role_name;
  END LOOP;
END $$;
