-- Updates the counters in the statement that makes a transition, which always sets `status` or
-- `attempt`. None of these triggers reads what another one writes.

-- After the first hundred kinds, a new counter is added to the one with an empty kind.
CREATE TRIGGER main.dispatch_counts_kind AFTER INSERT ON dispatch_counters WHEN NEW.kind <> '' BEGIN
  INSERT INTO dispatch_kinds (kind) SELECT NEW.kind WHERE (SELECT count(*) FROM dispatch_kinds) < 100 ON CONFLICT (kind) DO NOTHING;
  INSERT INTO dispatch_counters (kind, name, reason, n)
  SELECT '', NEW.name, NEW.reason, NEW.n WHERE NOT EXISTS (SELECT 1 FROM dispatch_kinds WHERE kind = NEW.kind)
  ON CONFLICT (kind, name, reason) DO UPDATE SET n = n + excluded.n;
  DELETE FROM dispatch_counters
  WHERE kind = NEW.kind AND name = NEW.name AND reason = NEW.reason AND NOT EXISTS (SELECT 1 FROM dispatch_kinds WHERE kind = NEW.kind);
END;

CREATE TRIGGER main.dispatch_counts_enter AFTER INSERT ON dispatch_outbox BEGIN
  UPDATE dispatch_figures SET pending = pending + 1 WHERE one = 1;
END;

-- The lag of a claim counts from the due time, or from the end of the lease that it takes over.
CREATE TRIGGER main.dispatch_counts_claim AFTER UPDATE OF status, attempt ON dispatch_outbox WHEN NEW.status = 'delivering' BEGIN
  UPDATE dispatch_figures SET pending = pending - (OLD.status = 'pending'), delivering = delivering + (OLD.status <> 'delivering'),
    claims = claims + 1, lag_sum_s = lag_sum_s + max(0, NEW.updated_at - OLD.next_attempt_at),
    lag_100ms = lag_100ms + (NEW.updated_at - OLD.next_attempt_at <= 0.1),
    lag_500ms = lag_500ms + (NEW.updated_at - OLD.next_attempt_at <= 0.5), lag_1s = lag_1s + (NEW.updated_at - OLD.next_attempt_at <= 1),
    lag_5s = lag_5s + (NEW.updated_at - OLD.next_attempt_at <= 5), lag_15s = lag_15s + (NEW.updated_at - OLD.next_attempt_at <= 15),
    lag_1m = lag_1m + (NEW.updated_at - OLD.next_attempt_at <= 60), lag_5m = lag_5m + (NEW.updated_at - OLD.next_attempt_at <= 300),
    lag_15m = lag_15m + (NEW.updated_at - OLD.next_attempt_at <= 900), lag_1h = lag_1h + (NEW.updated_at - OLD.next_attempt_at <= 3600),
    lag_6h = lag_6h + (NEW.updated_at - OLD.next_attempt_at <= 21600), lag_1d = lag_1d + (NEW.updated_at - OLD.next_attempt_at <= 86400)
  WHERE one = 1;
END;

CREATE TRIGGER main.dispatch_counts_move AFTER UPDATE OF status, attempt ON dispatch_outbox WHEN NEW.status <> 'delivering' BEGIN
  UPDATE dispatch_figures SET pending = pending + (NEW.status = 'pending') - (OLD.status = 'pending'),
    delivering = delivering - (OLD.status = 'delivering'), delivered = delivered + (NEW.status = 'delivered'),
    acked = acked + (NEW.status = 'acked'), dead_letter = dead_letter + (NEW.status = 'dead_letter') - (OLD.status = 'dead_letter'),
    expired = expired + (NEW.status = 'expired') - (OLD.status = 'expired')
  WHERE one = 1;
END;

-- An attempt is `lost` if its claim was taken over, or was ended by another runner after its lease.
CREATE TRIGGER main.dispatch_counts_end AFTER UPDATE OF status, attempt ON dispatch_outbox WHEN OLD.status = 'delivering' BEGIN
  INSERT INTO dispatch_counters (kind, name, reason, n)
  VALUES (NEW.kind, 'attempts', CASE
    WHEN NEW.status IN ('delivering', 'expired') OR NEW.lost_attempt = OLD.attempt OR (NEW.reason_code = 'dispatch.dead_letter.max_attempts' AND NEW.actor <> OLD.actor) THEN 'lost'
    ELSE NEW.reason_code END, 1)
  ON CONFLICT (kind, name, reason) DO UPDATE SET n = n + 1;
END;

-- One trigger covers both directions, because SQLite enters each trigger before it tests its WHEN.
CREATE TRIGGER main.dispatch_counts_dead AFTER UPDATE OF status, attempt ON dispatch_outbox WHEN 'dead_letter' IN (OLD.status, NEW.status) BEGIN
  UPDATE dispatch_counters SET n = n - 1 WHERE OLD.status = 'dead_letter' AND kind = '' AND name = 'dead' AND reason = OLD.reason_code;
  INSERT INTO dispatch_counters (kind, name, reason, n) SELECT NEW.kind, 'dead_letters', NEW.reason_code, 1 WHERE NEW.status = 'dead_letter'
  ON CONFLICT (kind, name, reason) DO UPDATE SET n = n + 1;
  INSERT INTO dispatch_counters (kind, name, reason, n) SELECT '', 'dead', NEW.reason_code, 1 WHERE NEW.status = 'dead_letter'
  ON CONFLICT (kind, name, reason) DO UPDATE SET n = n + 1;
END;

CREATE TRIGGER main.dispatch_counts_leave AFTER DELETE ON dispatch_outbox BEGIN
  UPDATE dispatch_figures SET pending = pending - (OLD.status = 'pending'), delivering = delivering - (OLD.status = 'delivering'),
    delivered = delivered - (OLD.status = 'delivered'), acked = acked - (OLD.status = 'acked'),
    dead_letter = dead_letter - (OLD.status = 'dead_letter'), expired = expired - (OLD.status = 'expired')
  WHERE one = 1;
END;
CREATE TRIGGER main.dispatch_counts_leave_undone AFTER DELETE ON dispatch_outbox WHEN OLD.status IN ('delivering', 'dead_letter') BEGIN
  UPDATE dispatch_counters SET n = n - 1 WHERE OLD.status = 'dead_letter' AND kind = '' AND name = 'dead' AND reason = OLD.reason_code;
  INSERT INTO dispatch_counters (kind, name, reason, n) SELECT OLD.kind, 'attempts', 'lost', 1 WHERE OLD.status = 'delivering'
  ON CONFLICT (kind, name, reason) DO UPDATE SET n = n + 1;
END;

-- A new destination has a closed circuit, so there is no trigger for INSERT to slow every enqueue.
CREATE TRIGGER main.dispatch_counts_circuit AFTER UPDATE OF open_until ON dispatch_destinations
WHEN (OLD.open_until IS NULL) <> (NEW.open_until IS NULL) BEGIN
  UPDATE dispatch_figures SET open_circuits = open_circuits + (NEW.open_until IS NOT NULL) - (OLD.open_until IS NOT NULL) WHERE one = 1;
  UPDATE dispatch_destinations SET opened_at = CASE WHEN NEW.open_until IS NOT NULL THEN coalesce(NEW.failed_at, NEW.open_until)
    WHEN NEW.failing_since IS NOT NULL THEN opened_at END
  WHERE deliver_to = NEW.deliver_to;
END;
CREATE TRIGGER main.dispatch_counts_circuit_leaves AFTER DELETE ON dispatch_destinations WHEN OLD.open_until IS NOT NULL BEGIN
  UPDATE dispatch_figures SET open_circuits = open_circuits - 1 WHERE one = 1;
END;
