-- Every view. Each is stored on one line, because drizzle-kit cannot read any other.

-- Whether an unfinished message may be claimed. `waits_for` is the first earlier unfinished message
-- with the same ordering key, and `held_by` is a matching hold. `may_go` is true if both are null.
-- A hold may or may not name the destination and the key, which takes four searches of the index.
CREATE VIEW main.dispatch_turn AS
SELECT seq, waits_for, held_by, waits_for IS NULL AND held_by IS NULL AS may_go FROM (
  SELECT o.seq,
    ( SELECT p.seq FROM dispatch_outbox p INDEXED BY dispatch_line
      WHERE p.ordering_key = o.ordering_key AND p.ordering_key IS NOT NULL
        AND p.status IN ('pending', 'delivering') AND p.seq < o.seq
      ORDER BY p.seq LIMIT 1 ) AS waits_for,
    coalesce(
      (SELECT m.hold FROM dispatch_moving m WHERE m.seq = o.seq),
      CASE WHEN (SELECT min(id) FROM dispatch_holds) IS NOT NULL THEN (
        SELECT min(h.id) FROM (SELECT 1 AS n UNION ALL SELECT 2 UNION ALL SELECT 3 UNION ALL SELECT 4)
        CROSS JOIN dispatch_holds h INDEXED BY dispatch_hold_names
        WHERE h.deliver_to IS CASE WHEN n & 1 THEN o.deliver_to END
          AND h.ordering_key IS CASE WHEN n & 2 THEN o.ordering_key END
          AND (h.kind IS NULL OR h.kind = o.kind)) END) AS held_by
  FROM dispatch_outbox o);

-- The SQL interface for enqueuing; see enqueue.sql. A SELECT shows messages as they were requested,
-- except that `not_before` is not kept. The body is the last member of the envelope.
CREATE VIEW main.dispatch_enqueue AS
SELECT id, kind, deliver_to,
  CASE WHEN instr(payload, ',"body":') > 0
    THEN substr(payload, instr(payload, ',"body":') + 8, length(payload) - instr(payload, ',"body":') - 8) END AS body,
  dedup_key, ack_required, max_attempts, expires_at, NULL AS not_before, ordering_key, session_id, schedule_run_id,
  CASE WHEN json_valid(payload) THEN json_extract(payload, '$.emitter_role') END AS emitter_role,
  tenant_id, user_id, user_roles, correlation_id
FROM dispatch_outbox;

-- dispatch_enqueue with more columns. It is a separate view, because programs may rely on the
-- number of columns of the first. A SELECT shows the message that holds each key.
CREATE VIEW main.dispatch_enqueue_dedup AS
SELECT e.*, NULL AS on_duplicate, NULL AS dedup_window_seconds, o.traceparent
FROM dispatch_enqueue e JOIN dispatch_outbox o ON o.id = e.id
WHERE o.dedup_released = 0;

-- The SQL interface for idempotent consumers; see inbox.sql.
CREATE VIEW main.dispatch_handled AS
SELECT dispatch_id, consumer FROM dispatch_inbox WHERE done_at IS NOT NULL;

-- These views have no rows. An INSERT calls their trigger, like a procedure.
CREATE VIEW main.dispatch_entry AS
SELECT NULL AS id, NULL AS signal_id, NULL AS ack_token, NULL AS ms, NULL AS kind, NULL AS deliver_to, NULL AS body, NULL AS dedup_key,
  NULL AS max_attempts, NULL AS expires_at, NULL AS not_before, NULL AS ordering_key, NULL AS session_id, NULL AS schedule_run_id,
  NULL AS emitter_role, NULL AS tenant_id, NULL AS user_id, NULL AS user_roles, NULL AS correlation_id
WHERE 0;
CREATE VIEW main.dispatch_utf8 AS SELECT NULL AS field, NULL AS value WHERE 0;
CREATE VIEW main.dispatch_blank AS SELECT NULL AS field, NULL AS value WHERE 0;
CREATE VIEW main.dispatch_replace AS SELECT NULL AS seq, NULL AS replaced_by, NULL AS at WHERE 0;
-- Takes a request of the library, from an asynchronous client. The public views cannot gain a column.
CREATE VIEW main.dispatch_request AS SELECT *, NULL AS retry_limit, NULL AS limit_is_default, NULL AS must_share, NULL AS reserves FROM dispatch_enqueue_dedup WHERE 0;
