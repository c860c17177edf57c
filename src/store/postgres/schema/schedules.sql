-- `advanceSchedules` of src/store/schedules.ts. Rows are locked by name, so runners cannot deadlock.
CREATE FUNCTION outbox.advance_schedules(changes jsonb, due_by float8) RETURNS json
LANGUAGE plpgsql SET enable_seqscan = off SET jit = off AS $$
DECLARE
  c record;
  made outbox.answer;
  applied json[] := '{}';
BEGIN
  FOR c IN SELECT * FROM jsonb_to_recordset(changes)
    AS (name text, stamp text, last_at float8, last_id text, served text, request jsonb) ORDER BY 1
  LOOP
    IF c.stamp IS NULL THEN
      INSERT INTO outbox.dispatch_schedules (name, served) VALUES (c.name, c.served)
      ON CONFLICT DO NOTHING;
    ELSE
      PERFORM FROM outbox.dispatch_schedules
      WHERE name = c.name AND served || coalesce(last_id, '') = c.stamp FOR UPDATE;
    END IF;
    CONTINUE WHEN NOT FOUND;
    made := CASE WHEN c.request IS NOT NULL THEN outbox.enter_own(
      c.request, due_by, (SELECT last_id FROM outbox.dispatch_schedules WHERE name = c.name)) END;
    UPDATE outbox.dispatch_schedules
    SET last_at = c.last_at, last_id = coalesce(made.id, c.last_id), served = c.served
    WHERE name = c.name;
    DELETE FROM outbox.dispatch_schedules WHERE name = c.name AND served = '[]';
    applied := applied || json_build_object('name', c.name, 'seq', made.seq);
  END LOOP;
  RETURN to_json(applied);
END $$;
