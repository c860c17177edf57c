-- Whatever could let a listed lane start sooner wakes it, whichever program writes; see ../aside.ts.

CREATE TRIGGER main.dispatch_aside_enters AFTER INSERT ON dispatch_outbox
WHEN EXISTS (SELECT 1 FROM dispatch_aside_lanes WHERE kind = NEW.kind AND deliver_to >= NEW.deliver_to) BEGIN
  INSERT INTO dispatch_aside_lanes (kind, deliver_to) VALUES (NEW.kind, NEW.deliver_to)
  ON CONFLICT (kind, deliver_to) DO UPDATE SET terms = NULL, wakes_at = NULL;
END;

CREATE TRIGGER main.dispatch_aside_moves AFTER UPDATE OF status, next_attempt_at, ready ON dispatch_outbox
WHEN EXISTS (SELECT 1 FROM dispatch_aside_lanes WHERE kind = NEW.kind AND deliver_to >= NEW.deliver_to) BEGIN
  INSERT INTO dispatch_aside_lanes (kind, deliver_to) VALUES (NEW.kind, NEW.deliver_to)
  ON CONFLICT (kind, deliver_to) DO UPDATE SET terms = NULL, wakes_at = NULL;
END;

-- The key of a route's circuit is its destination, followed by char(31) and the route.
CREATE TRIGGER main.dispatch_aside_opens AFTER UPDATE OF open_until, throttled_until, paced_until ON dispatch_destinations BEGIN
  UPDATE dispatch_aside_lanes SET terms = NULL, wakes_at = NULL
  WHERE deliver_to = substr(OLD.deliver_to, 1, instr(OLD.deliver_to || char(31), char(31)) - 1);
END;

CREATE TRIGGER main.dispatch_aside_pace_moves AFTER UPDATE ON dispatch_lanes BEGIN
  UPDATE dispatch_aside_lanes SET terms = NULL, wakes_at = NULL WHERE kind = OLD.kind AND deliver_to = OLD.deliver_to;
END;

CREATE TRIGGER main.dispatch_aside_pace_ends AFTER DELETE ON dispatch_lanes BEGIN
  UPDATE dispatch_aside_lanes SET terms = NULL, wakes_at = NULL WHERE kind = OLD.kind AND deliver_to = OLD.deliver_to;
END;
