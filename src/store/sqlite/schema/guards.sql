-- Closes the ways round the lifecycle. A BEFORE trigger that aborts holds in every conflict mode.

CREATE TRIGGER main.dispatch_edges_stay BEFORE UPDATE ON dispatch_edges BEGIN
  SELECT RAISE(ABORT, 'dispatch: the table of lawful moves is sealed');
END;
CREATE TRIGGER main.dispatch_edges_lose_none BEFORE DELETE ON dispatch_edges BEGIN
  SELECT RAISE(ABORT, 'dispatch: the table of lawful moves is sealed');
END;
CREATE TRIGGER main.dispatch_edges_gain_none BEFORE INSERT ON dispatch_edges
BEGIN
  SELECT RAISE(ABORT, 'dispatch: the table of lawful moves is sealed');
END;

-- Only an operator may reset the attempts of a message. A runner that could would never stop.
CREATE TRIGGER main.dispatch_operator_retries
AFTER UPDATE OF status, attempt, lock_token, reason_code, reason_summary, source, actor, metadata
ON dispatch_outbox
WHEN NEW.reason_code = 'dispatch.pending.operator_retry' AND NEW.source IS NOT 'operator' BEGIN
  SELECT RAISE(ABORT, 'dispatch: operator_retry needs the source operator');
END;

-- OR REPLACE would delete the row that has the value, without any history.
CREATE TRIGGER main.dispatch_never_replaces BEFORE INSERT ON dispatch_outbox
BEGIN
  SELECT RAISE(ABORT, 'dispatch: this seq is taken')
  WHERE EXISTS (SELECT 1 FROM dispatch_outbox WHERE seq = NEW.seq);
  SELECT RAISE(ABORT, 'dispatch: this id is taken')
  WHERE EXISTS (SELECT 1 FROM dispatch_outbox WHERE id = NEW.id);
  SELECT RAISE(ABORT, 'dispatch: this dedup_key is taken')
  WHERE EXISTS (
    SELECT 1 FROM dispatch_outbox
    WHERE dedup_key = NEW.dedup_key AND dedup_released = NEW.dedup_released);
END;
