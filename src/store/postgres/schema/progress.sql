-- Writes and deletes the progress that handlers report.

-- Stores the values of the claims whose lock tokens still match. `reports` is a list of
-- `ProgressReport` (../../progress.ts). Outcomes and renewals use the same connection, so this
-- waits for nobody: it fails if the table is locked, and skips the rows that are. Returns the
-- tokens that it has skipped.
--
-- The lock on a message only keeps it from being deleted, which would leave its progress behind.
CREATE FUNCTION outbox.store_progress(reports jsonb) RETURNS text[] LANGUAGE plpgsql
SET lock_timeout = '50ms' SET enable_seqscan = off AS $$
DECLARE
  now constant float8 := outbox.clock();
  r record;
  is_free boolean;
  skipped text[] := '{}';
BEGIN
  LOCK outbox.dispatch_progress IN ROW EXCLUSIVE MODE NOWAIT;
  FOR r IN SELECT * FROM jsonb_to_recordset(reports)
    AS (seq bigint, token text, value text, age_s float8)
  LOOP
    PERFORM FROM outbox.dispatch_outbox WHERE seq = r.seq AND lock_token = r.token
    FOR KEY SHARE SKIP LOCKED;
    is_free := FOUND;
    IF is_free AND EXISTS (SELECT FROM outbox.dispatch_progress WHERE seq = r.seq) THEN
      PERFORM FROM outbox.dispatch_progress WHERE seq = r.seq FOR NO KEY UPDATE SKIP LOCKED;
      is_free := FOUND;
    END IF;

    IF is_free THEN
      INSERT INTO outbox.dispatch_progress (seq, at, value) VALUES (r.seq, now - r.age_s, r.value)
      ON CONFLICT (seq) DO UPDATE SET at = now - r.age_s, value = r.value;
    ELSIF EXISTS (SELECT FROM outbox.dispatch_outbox WHERE seq = r.seq AND lock_token = r.token) THEN
      skipped := skipped || r.token;
    END IF;
  END LOOP;
  RETURN skipped;
END $$;

-- Progress goes with its message, whichever program or role deletes that.
CREATE FUNCTION outbox.dispatch_progress_leaves() RETURNS trigger LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
BEGIN
  DELETE FROM outbox.dispatch_progress WHERE seq = ANY (ARRAY(SELECT seq FROM deleted));
  RETURN NULL;
END $$;
CREATE TRIGGER dispatch_progress_leaves AFTER DELETE ON outbox.dispatch_outbox
REFERENCING OLD TABLE AS deleted
FOR EACH STATEMENT EXECUTE FUNCTION outbox.dispatch_progress_leaves();
