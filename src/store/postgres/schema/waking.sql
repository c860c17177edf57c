-- Wakes runners that sleep. Commits that notify stand in line on the whole server: 32 connections
-- made 1,500 a second, not 5,000. So a commit notifies only while a runner sleeps. A runner also
-- looks once a second, and finds what was committed just as it fell asleep.

-- Notes that a runner sleeps if it found nothing, and that it is busy if it filled all its slots.
-- Returns whether it has just fallen asleep. It then looks once more.
CREATE FUNCTION outbox.note_sleep(t outbox.claim_terms, found_count integer) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
  lasts_s constant float8 := 120;
BEGIN
  IF found_count >= t.at_most THEN
    DELETE FROM outbox.dispatch_sleepers WHERE holder = t.holder;
  ELSIF found_count = 0 AND NOT EXISTS (
    SELECT FROM outbox.dispatch_sleepers WHERE holder = t.holder AND ends_at > t.now + lasts_s / 2)
  THEN
    DELETE FROM outbox.dispatch_sleepers WHERE holder = t.holder OR ends_at < t.now;
    INSERT INTO outbox.dispatch_sleepers (holder, ends_at) VALUES (t.holder, t.now + lasts_s);
    RETURN true;
  END IF;
  RETURN false;
END $$;

-- Notifies the channel that has the name of the schema. A transaction that has notified cannot be
-- prepared. So where two-phase commit is enabled, the notification is left to the deferred trigger
-- of a key lock, which sees how the transaction ends.
CREATE FUNCTION outbox.dispatch_wakes() RETURNS trigger LANGUAGE plpgsql AS $$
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

-- A message is enqueued, or an operator changes something.
CREATE TRIGGER dispatch_wakes AFTER INSERT ON outbox.dispatch_outbox
FOR EACH STATEMENT EXECUTE FUNCTION outbox.dispatch_wakes();
CREATE TRIGGER dispatch_wakes AFTER INSERT OR UPDATE ON outbox.admin_events
FOR EACH STATEMENT EXECUTE FUNCTION outbox.dispatch_wakes();
