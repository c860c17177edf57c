-- Keeps dispatch_fallbacks up to date, whichever program enqueues or ends a message. A runner makes
-- the copies. Copies (../../is_copy.ts) and the messages of library handlers have no fallback.

CREATE TRIGGER main.dispatch_fallback_enters AFTER INSERT ON dispatch_outbox BEGIN
  INSERT INTO dispatch_fallbacks (seq, due_at, late_at)
  SELECT NEW.seq, NEW.next_attempt_at, NEW.next_attempt_at + after_s
  FROM (SELECT fallback_after_s AS after_s FROM dispatch_routes WHERE kind IN (NEW.kind, '') ORDER BY kind DESC LIMIT 1)
  WHERE after_s IS NOT NULL AND {{isCopySql(NEW.dedup_key)}} IS NOT 1
    AND NOT EXISTS (SELECT 1 FROM dispatch_handler_kinds WHERE kind = NEW.kind AND (NOT is_assumed OR kind = NEW.deliver_to));
END;

-- A dead letter is late at once. After a retry, the time starts again if the message had ended or
-- is postponed.
CREATE TRIGGER main.dispatch_fallback_moves AFTER UPDATE OF status ON dispatch_outbox
WHEN NEW.status = 'dead_letter' OR NEW.reason_code = 'dispatch.pending.operator_retry' BEGIN
  INSERT INTO dispatch_fallbacks (seq, due_at, late_at)
  SELECT NEW.seq, NEW.next_attempt_at, iif(NEW.status = 'pending', NEW.next_attempt_at + after_s, 0)
  FROM (SELECT fallback_after_s AS after_s FROM dispatch_routes WHERE kind IN (NEW.kind, '') ORDER BY kind DESC LIMIT 1)
  WHERE after_s IS NOT NULL AND {{isCopySql(NEW.dedup_key)}} IS NOT 1
    AND NOT EXISTS (SELECT 1 FROM dispatch_handler_kinds WHERE kind = NEW.kind AND (NOT is_assumed OR kind = NEW.deliver_to))
  ON CONFLICT (seq) DO UPDATE SET due_at = excluded.due_at, late_at = excluded.late_at
  WHERE late_at IS NOT NULL AND (OLD.status <> NEW.status OR excluded.due_at NOT BETWEEN due_at AND NEW.updated_at);
END;

CREATE TRIGGER main.dispatch_fallback_leaves AFTER DELETE ON dispatch_outbox BEGIN
  DELETE FROM dispatch_fallbacks WHERE seq = OLD.seq;
END;

-- A replacement inherits from its predecessor, which may have ended:
--
--   copy  the latest copy for the key, which its own copy will replace
--   told  whether that copy stands for this outage. One that expired has told nobody
--   late  when the predecessor was late, if it was overdue. The row of an expired message is
--         forgotten only after it has become late
--   sent  when it was first sent, if it waits for an acknowledgement
CREATE TRIGGER main.dispatch_fallback_passes INSTEAD OF INSERT ON dispatch_replace BEGIN
  UPDATE dispatch_fallbacks SET earlier_copy_id = coalesce(copy, earlier_copy_id), is_told = is_told OR told,
    late_at = iif(told OR late IS NULL, late_at, max(due_at, min(late_at, late))), sent_at = iif(told OR late IS NULL, sent_at, sent)
  FROM (SELECT coalesce(copy_id, earlier_copy_id) AS copy,
      status NOT IN ('delivered', 'acked') AND (copy_id NOTNULL OR is_told) AND NOT EXISTS (
        SELECT 1 FROM dispatch_outbox WHERE id = coalesce(copy_id, earlier_copy_id) AND reason_code GLOB '*.deadline') AS told,
      iif(status IN ('delivered', 'acked') OR reason_code GLOB '*.cancelled' OR due_at > NEW.at, NULL,
        coalesce(nullif(late_at, 1e15), iif(reason_code GLOB '*.deadline', 0, NULL))) AS late,
      coalesce(sent_at, (SELECT min(t.created_at) FROM status_transitions t WHERE entity_id = o.id AND t.reason_code GLOB '*_ok')) AS sent
    FROM dispatch_outbox o LEFT JOIN dispatch_fallbacks USING (seq) WHERE o.seq = NEW.seq)
  WHERE seq = (SELECT seq FROM dispatch_outbox WHERE id = NEW.replaced_by);
  DELETE FROM dispatch_fallbacks WHERE seq = NEW.seq AND copy_id IS NULL AND due_at <= NEW.at
    AND (earlier_copy_id IS NULL OR NEW.replaced_by <> 'cancellation');
END;

-- A replacement remembers the unfinished copy of its predecessor, or the one that this remembered.
-- A job's recovery or success does not, because only the copy says why the job had failed.
CREATE TRIGGER main.dispatch_fallback_outdates INSTEAD OF INSERT ON dispatch_replace BEGIN
  UPDATE dispatch_outbox SET outdated_copy_id = copy
  FROM (SELECT c.id AS copy FROM dispatch_outbox o LEFT JOIN dispatch_fallbacks f USING (seq)
    CROSS JOIN dispatch_outbox c ON c.id = coalesce(f.copy_id, o.outdated_copy_id)
    WHERE o.seq = NEW.seq AND c.status || '' IN ('pending', 'delivering'))
  WHERE id = NEW.replaced_by
    AND (dedup_key GLOB 'exec:*' AND payload ->> '$.body.event' IN ('recovered', 'succeeded')) IS NOT 1;
END;

-- Once that replacement has arrived, it replaces the copy too. A running attempt may finish.
CREATE TRIGGER main.dispatch_fallback_overtaken AFTER UPDATE OF status ON dispatch_outbox
WHEN NEW.outdated_copy_id NOTNULL AND NEW.status IN ('delivered', 'acked') BEGIN
  INSERT INTO dispatch_replace (seq, replaced_by, at)
  SELECT seq, NEW.id, NEW.updated_at FROM dispatch_outbox
  WHERE id = NEW.outdated_copy_id AND replaced_by IS NULL AND seq NOT IN (SELECT seq FROM dispatch_moving);
END;

-- A message that was replaced during its attempt has arrived after all, so its heirs start afresh.
CREATE TRIGGER main.dispatch_fallback_arrives AFTER UPDATE OF status ON dispatch_outbox
WHEN NEW.status IN ('delivered', 'acked') AND NEW.replaced_by NOTNULL BEGIN
  UPDATE dispatch_fallbacks SET is_told = NULL, sent_at = NULL, late_at = iif(late_at > 0, coalesce(due_at +
    (SELECT fallback_after_s FROM dispatch_routes WHERE kind IN (NEW.kind, '') ORDER BY kind DESC), late_at), late_at)
  WHERE seq IN (WITH h (n, i) AS (SELECT 0, NEW.replaced_by UNION SELECT seq, replaced_by FROM h JOIN dispatch_outbox ON id = i) SELECT n FROM h);
END;

-- A cancelled message takes its unfinished copy along, or the one that it has inherited. A running
-- attempt may finish. The message then counts as not copied, in case an operator retries it.
CREATE TRIGGER main.dispatch_fallback_cancelled AFTER UPDATE OF status, replaced_by ON dispatch_outbox
WHEN NEW.reason_code = 'dispatch.expired.cancelled'
  OR NEW.replaced_by = 'cancellation' AND NEW.status = 'delivering' BEGIN
  UPDATE dispatch_outbox
  SET replaced_by = 'cancellation', dedup_released = seq, status = 'expired',
    reason_code = 'dispatch.expired.cancelled', reason_summary = 'its original was cancelled',
    source = 'operator', actor = iif(NEW.status = 'expired', NEW.actor, 'library'),
    next_attempt_at = at, updated_at = at, metadata = json_object('attempt', attempt)
  FROM (SELECT iif(NEW.status = 'expired', NEW.updated_at, NEW.expires_at) AS at)
  WHERE id = coalesce((SELECT coalesce(copy_id, earlier_copy_id) FROM dispatch_fallbacks WHERE seq = NEW.seq), NEW.outdated_copy_id)
    AND status = 'pending' AND seq NOT IN (SELECT seq FROM dispatch_moving);
  UPDATE dispatch_outbox
  SET replaced_by = 'cancellation', dedup_released = seq, expires_at = updated_at
  WHERE id = coalesce((SELECT coalesce(copy_id, earlier_copy_id) FROM dispatch_fallbacks WHERE seq = NEW.seq), NEW.outdated_copy_id)
    AND status = 'delivering';
  DELETE FROM dispatch_fallbacks WHERE seq = NEW.seq
    AND (SELECT replaced_by FROM dispatch_outbox WHERE id = coalesce(copy_id, earlier_copy_id)) = 'cancellation';
END;
