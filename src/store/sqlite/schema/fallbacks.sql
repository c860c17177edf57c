-- Keeps dispatch_fallbacks up to date, whichever program enqueues or ends a message. A runner makes
-- the copies. Copies, whose dedup key is `fallback-of:` and an ID, and the kinds of library handlers
-- have no fallback.

CREATE TRIGGER main.dispatch_fallback_enters AFTER INSERT ON dispatch_outbox BEGIN
  INSERT INTO dispatch_fallbacks (seq, due_at, late_at)
  SELECT NEW.seq, NEW.next_attempt_at, NEW.next_attempt_at + after_s
  FROM (SELECT fallback_after_s AS after_s FROM dispatch_routes WHERE kind IN (NEW.kind, '') ORDER BY kind DESC LIMIT 1)
  WHERE after_s IS NOT NULL AND (NEW.dedup_key GLOB 'fallback-of:*' AND length(NEW.dedup_key) = 44) IS NOT 1
    AND NEW.kind NOT IN (SELECT kind FROM dispatch_handler_kinds);
END;

-- A dead letter is late at once. After a retry, the time starts again if the message had ended or
-- is postponed.
CREATE TRIGGER main.dispatch_fallback_moves AFTER UPDATE OF status ON dispatch_outbox
WHEN NEW.status = 'dead_letter' OR NEW.reason_code = 'dispatch.pending.operator_retry' BEGIN
  INSERT INTO dispatch_fallbacks (seq, due_at, late_at)
  SELECT NEW.seq, NEW.next_attempt_at, iif(NEW.status = 'pending', NEW.next_attempt_at + after_s, 0)
  FROM (SELECT fallback_after_s AS after_s FROM dispatch_routes WHERE kind IN (NEW.kind, '') ORDER BY kind DESC LIMIT 1)
  WHERE after_s IS NOT NULL AND (NEW.dedup_key GLOB 'fallback-of:*' AND length(NEW.dedup_key) = 44) IS NOT 1
    AND NEW.kind NOT IN (SELECT kind FROM dispatch_handler_kinds)
  ON CONFLICT (seq) DO UPDATE SET due_at = excluded.due_at, late_at = excluded.late_at
  WHERE late_at IS NOT NULL AND (OLD.status <> NEW.status OR excluded.due_at NOT BETWEEN due_at AND NEW.updated_at);
END;

CREATE TRIGGER main.dispatch_fallback_leaves AFTER DELETE ON dispatch_outbox BEGIN
  DELETE FROM dispatch_fallbacks WHERE seq = OLD.seq;
END;
