-- Records which runners deliver from this database, by the rules of ../../sqlite/runners.ts.

-- Records a runner. `entering` is a `Registration` of src/store/delivery.ts.
CREATE FUNCTION outbox.enter_runner(t outbox.claim_terms, entering jsonb, has_claimed boolean)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  is_once constant boolean := entering -> 'once';
  quiet_s constant float8 := 570;
  kept constant integer := CASE WHEN is_once THEN 9 ELSE 256 END;
BEGIN
  IF is_once AND NOT has_claimed AND EXISTS (
    SELECT FROM outbox.dispatch_runners WHERE once = 1 AND abs(since - t.now) < quiet_s)
  THEN
    RETURN;
  END IF;
  INSERT INTO outbox.dispatch_runners AS r (
    holder, once, since, seen_at, claimed, version, path, priorities, retention)
  VALUES (
    t.holder, is_once::integer, t.now, t.now, (is_once AND has_claimed)::integer,
    entering ->> 'version', entering ->> 'path', entering ->> 'priorities', entering ->> 'retention')
  ON CONFLICT (holder) DO UPDATE
  SET since = CASE WHEN r.ended_at IS NULL THEN r.since ELSE t.now END, ended_at = NULL,
    seen_at = t.now, claimed = greatest(r.claimed, excluded.claimed), priorities = excluded.priorities,
    retention = excluded.retention;
  DELETE FROM outbox.dispatch_runners
  WHERE once = is_once::integer
    AND (
      entering -> 'gone' ? holder
      OR id NOT IN (
        SELECT id FROM outbox.dispatch_runners WHERE once = is_once::integer
        ORDER BY ended_at IS NULL DESC, seen_at DESC, id DESC LIMIT kept))
    AND id IS DISTINCT FROM (SELECT max(id) FROM outbox.dispatch_runners WHERE claimed = 1);
END $$;

-- Remembers that `outbox run` has used this database, whichever release it was, and its periods.
CREATE FUNCTION outbox.dispatch_notes_runner() RETURNS trigger LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF NOT EXISTS (
    SELECT FROM outbox.dispatch_seen WHERE had_runner AND runner_retention IS NOT DISTINCT FROM NEW.retention)
  THEN
    INSERT INTO outbox.dispatch_seen (one, had_runner, runner_retention) VALUES (true, true, NEW.retention)
    ON CONFLICT (one) DO UPDATE SET had_runner = true, runner_retention = NEW.retention;
  END IF;
  RETURN NULL;
END $$;

CREATE TRIGGER dispatch_notes_runner AFTER INSERT OR UPDATE OF retention ON outbox.dispatch_runners FOR EACH ROW
WHEN (NEW.path NOT LIKE 'handlers:%') EXECUTE FUNCTION outbox.dispatch_notes_runner();

-- Notes that a `run` still works, at most three times a minute.
CREATE FUNCTION outbox.note_seen(t outbox.claim_terms) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  UPDATE outbox.dispatch_runners SET seen_at = t.now
  WHERE holder = t.holder AND once = 0 AND abs(t.now - seen_at) >= 20;
END $$;

-- Whether an `outbox run` is active or cron is on time, as `activeRunners` in
-- src/diagnostics/deliverer.ts judges it from another host. The report of `run --once` has the
-- interval that it has learned, and the latest sign of life of a long run. Patterns read these two
-- numbers, because a cast to JSON would raise an error for some characters of other fields.
CREATE FUNCTION outbox.has_runner(at float8) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
  silent_s constant float8 := 90;
  most_skew_s constant float8 := 60;
  cron_tick_s constant float8 := 60;
  is_running boolean;
  started_at float8;
  report text;
BEGIN
  SELECT bool_or(once = 0 AND ended_at IS NULL AND abs(at - seen_at) <= silent_s),
    max(since) FILTER (WHERE once = 1 AND since <= at + most_skew_s)
  INTO is_running, started_at FROM outbox.dispatch_runners WHERE path NOT LIKE 'handlers:%';
  IF is_running OR at - started_at <= 2 * cron_tick_s THEN RETURN true; END IF;
  IF started_at IS NULL OR NOT has_table_privilege('outbox.dispatch_told'::regclass, 'SELECT') THEN
    RETURN false;
  END IF;

  SELECT text INTO report FROM outbox.dispatch_told WHERE topic_key = 'runner once';
  RETURN abs(at - greatest(started_at, substring(report, ',"at":([0-9]{1,15})')::float8))
    <= 2 * greatest(cron_tick_s, substring(report, ',"gap_s":([0-9]{1,15})')::float8);
END $$;

-- Whether a library worker of this kind is active. It has its kinds as JSON in place of a path.
CREATE FUNCTION outbox.has_worker(kind text, at float8) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
  silent_s constant float8 := 90; -- as in `has_runner`
BEGIN
  RETURN EXISTS (
    SELECT FROM outbox.dispatch_runners
    WHERE path LIKE 'handlers:%' AND strpos(path, to_json(kind)::text) > 0
      AND ended_at IS NULL AND abs(at - seen_at) <= silent_s);
END $$;
