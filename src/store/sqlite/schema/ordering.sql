-- Ordering keys and holds. The view dispatch_turn has the rule. Each message caches the answer in
-- `ready`, so that a claim finds it by index. The claim then asks the view again. So a wrong cache
-- can delay a message, but cannot break an order or a hold. SQLite does not promise an order of
-- triggers, so each trigger computes `ready` from the rows that it finds.

-- A new message has the greatest `seq`, unless a program chose one. Then the next may change too.
CREATE TRIGGER main.dispatch_ready_enters AFTER INSERT ON dispatch_outbox
WHEN NEW.ordering_key IS NOT NULL OR NEW.ready = 0 OR EXISTS (SELECT 1 FROM dispatch_holds) BEGIN
  UPDATE dispatch_outbox SET ready = NOT ready
  WHERE seq IN (NEW.seq, (SELECT min(seq) FROM dispatch_outbox INDEXED BY dispatch_line
      WHERE ordering_key = NEW.ordering_key AND ordering_key IS NOT NULL AND status IN ('pending', 'delivering') AND seq > NEW.seq))
    AND ready <> (SELECT may_go FROM dispatch_turn t WHERE t.seq = dispatch_outbox.seq);
END;

-- A message that finishes or is retried also affects the next message of its key.
CREATE TRIGGER main.dispatch_ready_moves AFTER UPDATE OF status ON dispatch_outbox
WHEN (OLD.status IN ('pending', 'delivering')) <> (NEW.status IN ('pending', 'delivering'))
  AND (NEW.ordering_key IS NOT NULL OR NEW.status = 'pending') BEGIN
  UPDATE dispatch_outbox SET ready = NOT ready
  WHERE seq IN (NEW.seq, (SELECT min(seq) FROM dispatch_outbox INDEXED BY dispatch_line
      WHERE ordering_key = NEW.ordering_key AND ordering_key IS NOT NULL AND status IN ('pending', 'delivering') AND seq > NEW.seq))
    AND ready <> (SELECT may_go FROM dispatch_turn t WHERE t.seq = dispatch_outbox.seq);
END;

CREATE TRIGGER main.dispatch_ready_leaves AFTER DELETE ON dispatch_outbox
WHEN OLD.ordering_key IS NOT NULL AND OLD.status IN ('pending', 'delivering') BEGIN
  UPDATE dispatch_outbox SET ready = NOT ready
  WHERE seq = (SELECT min(seq) FROM dispatch_outbox INDEXED BY dispatch_line
      WHERE ordering_key = OLD.ordering_key AND ordering_key IS NOT NULL AND status IN ('pending', 'delivering'))
    AND ready <> (SELECT may_go FROM dispatch_turn t WHERE t.seq = dispatch_outbox.seq);
END;

-- A hold has one statement for each way to find its messages, so that none reads finished rows.
CREATE TRIGGER main.dispatch_hold_begins AFTER INSERT ON dispatch_holds BEGIN
  UPDATE dispatch_outbox SET ready = 0 WHERE seq IN (
    SELECT seq FROM dispatch_outbox INDEXED BY dispatch_ready
    WHERE deliver_to = NEW.deliver_to AND status IN ('pending', 'delivering') AND ready = 1
      AND (NEW.kind IS NULL OR kind = NEW.kind) AND (NEW.ordering_key IS NULL OR ordering_key = NEW.ordering_key));
  UPDATE dispatch_outbox SET ready = 0 WHERE NEW.deliver_to IS NULL AND seq IN (
    SELECT seq FROM dispatch_outbox INDEXED BY dispatch_line
    WHERE ordering_key = NEW.ordering_key AND ordering_key IS NOT NULL AND status IN ('pending', 'delivering') AND ready = 1
      AND (NEW.kind IS NULL OR kind = NEW.kind));
  UPDATE dispatch_outbox SET ready = 0 WHERE NEW.deliver_to IS NULL AND NEW.ordering_key IS NULL AND seq IN (
    SELECT seq FROM dispatch_outbox INDEXED BY dispatch_ready
    WHERE status IN ('pending', 'delivering') AND ready = 1 AND (NEW.kind IS NULL OR kind = NEW.kind));
END;

-- If the filters of a hold could change, the messages that it matched before would stay on hold.
CREATE TRIGGER main.dispatch_hold_is_written_once BEFORE UPDATE OF id, deliver_to, kind, ordering_key ON dispatch_holds BEGIN
  SELECT RAISE(ABORT, 'dispatch: what a hold names is written once; resume it and hold anew');
END;

CREATE TRIGGER main.dispatch_hold_is_over AFTER DELETE ON dispatch_holds BEGIN
  UPDATE dispatch_outbox SET ready = 1
  WHERE OLD.ordering_key IS NOT NULL AND seq IN (
      SELECT seq FROM dispatch_outbox INDEXED BY dispatch_line
      WHERE ordering_key = OLD.ordering_key AND ordering_key IS NOT NULL AND status IN ('pending', 'delivering') AND ready = 0)
    AND (SELECT may_go FROM dispatch_turn t WHERE t.seq = dispatch_outbox.seq);
  UPDATE dispatch_outbox SET ready = 1
  WHERE OLD.ordering_key IS NULL AND seq IN (
      SELECT seq FROM dispatch_outbox INDEXED BY dispatch_due
      WHERE status IN ('pending', 'delivering') AND ready = 0
        AND (OLD.deliver_to IS NULL OR deliver_to = OLD.deliver_to) AND (OLD.kind IS NULL OR kind = OLD.kind))
    AND (SELECT may_go FROM dispatch_turn t WHERE t.seq = dispatch_outbox.seq);
END;

CREATE TRIGGER main.dispatch_moving_begins AFTER INSERT ON dispatch_moving
BEGIN
  UPDATE dispatch_outbox SET ready = 0 WHERE seq = NEW.seq AND ready = 1;
END;

CREATE TRIGGER main.dispatch_moving_ends AFTER DELETE ON dispatch_moving
BEGIN
  UPDATE dispatch_outbox SET ready = 1
  WHERE seq = OLD.seq
    AND ready = 0
    AND (SELECT may_go FROM dispatch_turn t WHERE t.seq = dispatch_outbox.seq);
END;
