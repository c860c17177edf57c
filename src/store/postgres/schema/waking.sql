-- Wakes runners that sleep. Commits that notify stand in line on the whole server, each with its
-- own disk sync. So a commit notifies only while a runner is a sleeper, and under heavy traffic the
-- runners poll instead (../traffic.ts). A sleeper also looks once a second, and finds what was
-- committed just as it fell asleep.

-- Notes that a runner sleeps if it found nothing, and that it is busy if it filled all its slots.
-- Returns whether it has just fallen asleep. It then looks once more.
CREATE FUNCTION outbox.note_sleep(t outbox.claim_terms, found_count integer) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
  lasts_s constant float8 := 120;
  left_s float8;
BEGIN
  IF found_count >= t.at_most THEN
    DELETE FROM outbox.dispatch_sleepers WHERE holder = t.holder;
  ELSIF found_count = 0 THEN
    SELECT ends_at - t.now INTO left_s FROM outbox.dispatch_sleepers WHERE holder = t.holder;
    IF left_s > lasts_s / 2 THEN RETURN false; END IF;
    DELETE FROM outbox.dispatch_sleepers WHERE holder = t.holder OR ends_at < t.now;
    INSERT INTO outbox.dispatch_sleepers (holder, ends_at) VALUES (t.holder, t.now + lasts_s);
    RETURN coalesce(left_s, 0) <= 0;
  END IF;
  RETURN false;
END $$;

-- Makes the sleepers' rows end soon, except those that `note_sleep` has only just written. A live
-- runner of any release renews its row at its next look, and a killed one does not. This avoids
-- UPDATE, which a role with hand-made privileges may lack.
CREATE FUNCTION outbox.call_roll(at float8) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  lasts_s constant float8 := 120; -- as in `note_sleep`
  grace_s constant float8 := 2;
BEGIN
  WITH called AS (
    DELETE FROM outbox.dispatch_sleepers
    WHERE ends_at > at + grace_s AND ends_at < at + lasts_s - grace_s RETURNING holder)
  INSERT INTO outbox.dispatch_sleepers (holder, ends_at) SELECT holder, at + grace_s FROM called;
END $$;

-- The `Arrivals` of ../traffic.ts. Only the sequence knows of uncommitted messages, and only the
-- owner may read it.
CREATE FUNCTION outbox.arrivals() RETURNS json LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  last_seq constant bigint :=
    coalesce(pg_sequence_last_value(to_regclass('outbox.dispatch_outbox_seq_seq')), 0);
  is_committed constant boolean := true FROM outbox.dispatch_outbox WHERE seq = last_seq - 1;
  snapshot constant pg_snapshot := pg_current_snapshot();
BEGIN
  RETURN json_build_object(
    'last_seq', last_seq, 'overlaps', is_committed IS NULL,
    'xmin', pg_snapshot_xmin(snapshot)::text::bigint,
    'xmax', pg_snapshot_xmax(snapshot)::text::bigint);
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
