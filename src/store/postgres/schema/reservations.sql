-- Lets a call take an ordering key and a dedup key together, without holding one while it waits for
-- the other. A transaction that has cancelled by the dedup key may need the ordering key next.
--
-- The lock of a key is a row, which can be neither tried nor released. So each key also has an
-- advisory lock, its reservation, which comes first. A call with both sorts of keys takes theirs
-- exclusively. All others share them, and so wait for each other only at the rows.

-- The reservation of the empty key is shared by the transactions that have given up reserving.
CREATE FUNCTION outbox.reservation(key text) RETURNS bigint LANGUAGE sql STABLE AS $$
  SELECT hashtextextended(key, 'outbox.dispatch_key_locks'::regclass::oid::bigint)
$$;

CREATE FUNCTION outbox.own_reservations() RETURNS bigint[] LANGUAGE sql AS $$
  SELECT coalesce(nullif(current_setting('outbox_dedup.reservations', true), ''), '{}')::bigint[]
$$;

CREATE FUNCTION outbox.note_reservations(added bigint[]) RETURNS text LANGUAGE sql AS $$
  SELECT set_config('outbox_dedup.reservations', (outbox.own_reservations() || added)::text, true)
$$;

-- Advisory locks need shared memory, of which a server has 64 for each transaction by default.
CREATE FUNCTION outbox.may_reserve(keys integer) RETURNS boolean LANGUAGE sql AS $$
  SELECT cardinality(outbox.own_reservations()) + keys < 64
$$;

-- A key that sorts after all dedup keys needs none, because no call holds it while it waits for one.
-- A transaction that has given up must not begin again: a call may be waiting for one of its rows.
CREATE FUNCTION outbox.needs_reservation(key text) RETURNS boolean LANGUAGE sql AS $$
  SELECT key < 'dedup!' COLLATE "C"
    AND NOT outbox.own_reservations() && ARRAY[outbox.reservation(key), outbox.reservation('')]
$$;

CREATE FUNCTION outbox.share_reservation(key text) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  id constant bigint := outbox.reservation(CASE WHEN outbox.may_reserve(1) THEN key ELSE '' END);
BEGIN
  PERFORM pg_advisory_xact_lock_shared(id), outbox.note_reservations(ARRAY[id]);
END $$;

-- Whether every open transaction has reserved the keys that it holds. If even the shared lock is
-- refused, another caller of this function has the exclusive one, which proves the same.
CREATE FUNCTION outbox.all_reserve() RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
  id constant bigint := outbox.reservation('');
  answer boolean;
BEGIN
  BEGIN
    answer := pg_try_advisory_xact_lock(id) OR NOT pg_try_advisory_xact_lock_shared(id);
    RAISE object_in_use; -- releases the lock
  EXCEPTION WHEN object_in_use THEN
    RETURN answer;
  END;
END $$;

-- Reserves all these keys, which are in byte order, or none. The rounds take turns to wait for the
-- ordering keys and for the dedup keys, and only try the other sort. So a round never holds more
-- than a wait in byte order would, and adds no deadlock. It gives up if the keys are never free
-- together, or if it might still have to wait for a row.
CREATE FUNCTION outbox.reserve_together(keys text[]) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
  is_reliable boolean := true;
BEGIN
  FOR round IN 1..20 LOOP
    BEGIN
      PERFORM pg_advisory_xact_lock(outbox.reservation(key)) FROM unnest(keys) key
      WHERE key ^@ 'dedup ' = (round % 2 = 0);
      PERFORM FROM unnest(keys) key WHERE NOT pg_try_advisory_xact_lock(outbox.reservation(key));
      IF FOUND THEN RAISE object_in_use; END IF;
      is_reliable := outbox.all_reserve();
      IF NOT is_reliable THEN RAISE object_in_use; END IF;
      PERFORM outbox.note_reservations(array_agg(outbox.reservation(key))) FROM unnest(keys) key;
      RETURN true;
    EXCEPTION WHEN object_in_use THEN -- releases the round's reservations
      EXIT WHEN NOT is_reliable;
    END;
  END LOOP;
  RETURN false;
END $$;

-- Waits until nobody holds a key, and does not keep it.
CREATE FUNCTION outbox.await_key(key text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  PERFORM outbox.lock_key(key);
  RAISE object_in_use;
EXCEPTION WHEN object_in_use THEN
END $$;

-- Comes before a call locks several keys. One that has too many gives up before its first key.
CREATE FUNCTION outbox.reserve_keys(keys text[]) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  wanted constant text[] := ARRAY(
    SELECT DISTINCT key COLLATE "C" FROM unnest(keys) key WHERE outbox.needs_reservation(key) ORDER BY 1);
BEGIN
  IF wanted = '{}' THEN RETURN; END IF;
  IF NOT outbox.may_reserve(cardinality(wanted)) THEN
    PERFORM outbox.share_reservation('');
  ELSIF wanted[cardinality(wanted)] ^@ 'dedup ' AND NOT wanted[1] ^@ 'dedup ' THEN
    IF outbox.reserve_together(wanted) THEN RETURN; END IF;
    -- At least let the cancellations end that are open now.
    PERFORM outbox.await_key(key) FROM unnest(wanted) key WHERE key ^@ 'dedup ';
  END IF;
END $$;
