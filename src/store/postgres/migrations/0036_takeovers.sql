ALTER TABLE outbox.dispatch_outbox ADD took_over boolean;

-- `choose_and_lock_level` loses a parameter, and the definitions create it again.
DROP FUNCTION IF EXISTS
  outbox.limit_of, outbox.choose_in_only_lane, outbox.choose, outbox.choose_quickly,
  outbox.choose_and_lock, outbox.choose_and_lock_level, outbox.yielding, outbox.note_failure,
  outbox.note_success, outbox.old_places, outbox.old_place, outbox.next_in_s, outbox.insert_request;

-- A view or rule that an application made for revision 1 depends on `enqueue_v1`, and keeps working.
DO $$
BEGIN
  DROP FUNCTION IF EXISTS outbox.enqueue_v1;
EXCEPTION WHEN dependent_objects_still_exist THEN
  CREATE OR REPLACE FUNCTION outbox.enqueue_v1(
    kind text, deliver_to text, body anycompatible DEFAULT NULL::text, dedup_key text DEFAULT NULL,
    ordering_key text DEFAULT NULL, ack_required boolean DEFAULT NULL,
    max_attempts float8 DEFAULT NULL, expires_at float8 DEFAULT NULL, not_before float8 DEFAULT NULL,
    session_id text DEFAULT NULL, schedule_run_id text DEFAULT NULL, emitter_role text DEFAULT NULL,
    tenant_id text DEFAULT NULL, user_id text DEFAULT NULL, user_roles text DEFAULT NULL,
    correlation_id text DEFAULT NULL, id text DEFAULT NULL)
  RETURNS outbox.enqueued LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS
  'BEGIN RETURN outbox.enqueue($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17); END';
END $$;
