-- Keeps `due_at`, `flight` and `started_at` in dispatch_destinations up to date. They make claims
-- cheap, but a claim counts live leases itself, so a wrong value cannot break a limit.

CREATE TRIGGER main.dispatch_due_enters AFTER INSERT ON dispatch_outbox BEGIN
  INSERT INTO dispatch_destinations (deliver_to, due_at, flight)
  SELECT NEW.deliver_to, min(next_attempt_at), (SELECT count(*) FROM dispatch_outbox INDEXED BY dispatch_flight
    WHERE deliver_to = NEW.deliver_to AND status = 'delivering' AND next_attempt_at > NEW.updated_at)
  FROM dispatch_outbox INDEXED BY dispatch_ready
  WHERE deliver_to = NEW.deliver_to AND status IN ('pending', 'delivering') AND ready = 1
  ON CONFLICT (deliver_to) DO UPDATE SET due_at = excluded.due_at, flight = excluded.flight,
    started_at = min(started_at, NEW.updated_at)
  WHERE due_at IS NOT excluded.due_at OR flight <> excluded.flight;
END;

CREATE TRIGGER main.dispatch_due_moves AFTER UPDATE OF status, next_attempt_at, ready ON dispatch_outbox BEGIN
  INSERT INTO dispatch_destinations (deliver_to, due_at, flight)
  SELECT NEW.deliver_to, min(next_attempt_at), (SELECT count(*) FROM dispatch_outbox INDEXED BY dispatch_flight
    WHERE deliver_to = NEW.deliver_to AND status = 'delivering' AND next_attempt_at > NEW.updated_at)
  FROM dispatch_outbox INDEXED BY dispatch_ready
  WHERE deliver_to = NEW.deliver_to AND status IN ('pending', 'delivering') AND ready = 1
  ON CONFLICT (deliver_to) DO UPDATE SET due_at = excluded.due_at, flight = excluded.flight,
    started_at = iif(excluded.flight > flight, NEW.updated_at, started_at)
  WHERE due_at IS NOT excluded.due_at OR flight <> excluded.flight;
END;

CREATE TRIGGER main.dispatch_due_leaves AFTER DELETE ON dispatch_outbox WHEN OLD.status IN ('pending', 'delivering') BEGIN
  INSERT INTO dispatch_destinations (deliver_to, due_at, flight)
  SELECT OLD.deliver_to, min(next_attempt_at), (SELECT count(*) FROM dispatch_outbox INDEXED BY dispatch_flight
    WHERE deliver_to = OLD.deliver_to AND status = 'delivering' AND next_attempt_at > OLD.updated_at)
  FROM dispatch_outbox INDEXED BY dispatch_ready
  WHERE deliver_to = OLD.deliver_to AND status IN ('pending', 'delivering') AND ready = 1
  ON CONFLICT (deliver_to) DO UPDATE SET due_at = excluded.due_at, flight = excluded.flight
  WHERE due_at IS NOT excluded.due_at OR flight <> excluded.flight;
END;
