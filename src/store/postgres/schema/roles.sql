-- Decides what the calling role may do inside the functions that run with the owner's privileges.

-- The calling role. In a SECURITY DEFINER function, current_user would be the owner.
CREATE FUNCTION outbox.caller() RETURNS name LANGUAGE sql STABLE AS $$
  SELECT coalesce(nullif(pg_catalog.current_setting('role'), 'none')::name, session_user)
$$;

-- Whether the caller has a privilege on all messages, or is a member of the role that enqueued one.
CREATE FUNCTION outbox.caller_may(privilege text, enqueued_by text) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN has_table_privilege(outbox.caller(), 'outbox.dispatch_outbox'::regclass, privilege)
    OR pg_has_role(outbox.caller(), to_regrole(quote_ident(enqueued_by)), 'USAGE') IS TRUE;
END $$;

-- `pg_restore --no-acl` opens every function to PUBLIC, even this one. Until `outbox migrate`
-- closes them again, only an explicit grant counts.
CREATE FUNCTION outbox.dispatch_authorizes() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  IF NOT has_function_privilege('public', 'outbox.dispatch_authorizes'::regproc, 'EXECUTE') THEN
    RETURN NULL;
  END IF;
  IF has_table_privilege(outbox.caller(), TG_RELID, 'INSERT') THEN RETURN NULL; END IF;
  IF NOT EXISTS (
    SELECT FROM pg_proc, aclexplode(proacl)
    WHERE oid IN ('outbox.enqueue'::regproc, 'outbox.enter_all'::regproc, 'outbox.handled'::regproc)
      AND pg_has_role(outbox.caller(), nullif(grantee, 0), 'USAGE'))
  THEN
    RAISE insufficient_privilege USING
      MESSAGE = format('dispatch: permission denied for role %s', outbox.caller()),
      HINT = 'As the schema owner, run: outbox migrate --grant ROLE enqueue';
  END IF;
  RETURN NULL;
END $$;
CREATE TRIGGER dispatch_authorizes BEFORE INSERT ON outbox.dispatch_outbox
FOR EACH STATEMENT EXECUTE FUNCTION outbox.dispatch_authorizes();
CREATE TRIGGER dispatch_authorizes BEFORE INSERT ON outbox.dispatch_inbox
FOR EACH STATEMENT EXECUTE FUNCTION outbox.dispatch_authorizes();
CREATE TRIGGER dispatch_authorizes BEFORE INSERT ON outbox.dispatch_handler_kinds
FOR EACH STATEMENT EXECUTE FUNCTION outbox.dispatch_authorizes();
