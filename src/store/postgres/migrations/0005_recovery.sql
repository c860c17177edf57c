-- Keeps the outbox correct under TRUNCATE, restored dumps and two-phase commit.

-- Corrects the counts of existing messages. The differences come from one snapshot, so they stay
-- right while others write.
CREATE FUNCTION outbox.recount() RETURNS boolean LANGUAGE plpgsql SET jit = off AS $$
DECLARE
  differences constant outbox.dispatch_counters[] := ARRAY(
    WITH actual AS (
      SELECT status, reason_code, count(*) AS n FROM outbox.dispatch_outbox GROUP BY 1, 2)
    SELECT (name, '', reason, sum(n))::outbox.dispatch_counters
    FROM (
      SELECT name, reason, -n AS n FROM outbox.dispatch_totals WHERE name IN ('status', 'dead')
      UNION ALL SELECT 'status', status, n FROM actual
      UNION ALL SELECT 'dead', reason_code, n FROM actual WHERE status = 'dead_letter') parts
    GROUP BY name, reason HAVING sum(n) <> 0);
BEGIN
  IF cardinality(differences) = 0 THEN RETURN false; END IF;
  -- A concurrent fold would lock the same rows in another order.
  LOCK outbox.dispatch_counters IN SHARE ROW EXCLUSIVE MODE;
  INSERT INTO outbox.dispatch_counters AS c SELECT * FROM unnest(differences)
  ON CONFLICT (name, kind, reason) DO UPDATE SET n = c.n + excluded.n;
  INSERT INTO outbox.dispatch_samples AS s (at, what, n)
  SELECT outbox.start_of(outbox.clock(), 60), 'waiting', n
  FROM unnest(differences) WHERE reason = 'pending'
  ON CONFLICT (at, what) DO UPDATE SET n = s.n + excluded.n;
  RETURN true;
END $$;

CREATE FUNCTION outbox.dispatch_truncated() RETURNS trigger LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  DELETE FROM outbox.status_transitions WHERE entity_type = 'dispatch';
  PERFORM outbox.recount();
  RETURN NULL;
END $$;
CREATE TRIGGER dispatch_truncated AFTER TRUNCATE ON outbox.dispatch_outbox
FOR EACH STATEMENT EXECUTE FUNCTION outbox.dispatch_truncated();

-- `pg_restore --no-acl` opens every function to PUBLIC, even this one. Until `outbox migrate` closes
-- them again, only an explicit grant counts.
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

-- A transaction that has notified cannot be prepared. Where two-phase commit is enabled, the
-- notification is left to the deferred trigger of a key lock, which sees how the transaction ends.
CREATE OR REPLACE FUNCTION outbox.dispatch_wakes() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  IF NOT EXISTS (SELECT FROM outbox.dispatch_sleepers WHERE ends_at > outbox.clock()) THEN
    RETURN NULL;
  END IF;
  -- The name is split so that it stays the same in a schema with another name.
  IF lower(current_setting('outbox' || '.notify', true)) IN ('off', 'false', 'no', '0') THEN
    RETURN NULL;
  ELSIF current_setting('max_prepared_transactions') = '0' THEN
    PERFORM pg_notify(TG_TABLE_SCHEMA, '');
  ELSE
    PERFORM outbox.lock_key('notify ' || pg_current_xact_id());
  END IF;
  RETURN NULL;
END $$;

-- Under SERIALIZABLE, finding the row by its key would conflict with the locks of other keys.
CREATE OR REPLACE FUNCTION outbox.dispatch_unlocks() RETURNS trigger LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
BEGIN
  DELETE FROM outbox.dispatch_key_locks WHERE ctid = NEW.ctid;
  IF NEW.key = 'notify ' || pg_current_xact_id()
    AND coalesce(current_query(), '') !~* 'prepare[[:space:]]+transaction'
  THEN
    PERFORM pg_notify(TG_TABLE_SCHEMA, '');
  END IF;
  RETURN NULL;
END $$;
