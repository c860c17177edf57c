-- Remembers that `outbox run` has used this database, whichever release it was, and its periods.
CREATE TRIGGER main.dispatch_notes_runner AFTER INSERT ON dispatch_runners
WHEN NEW.path NOT LIKE 'handlers:%' BEGIN
  UPDATE dispatch_figures SET had_runner = 1, runner_retention = NEW.retention
  WHERE one = 1 AND (had_runner IS NULL OR runner_retention IS NOT NEW.retention);
END;

CREATE TRIGGER main.dispatch_notes_retention AFTER UPDATE OF retention ON dispatch_runners
WHEN NEW.path NOT LIKE 'handlers:%' BEGIN
  UPDATE dispatch_figures SET runner_retention = NEW.retention WHERE one = 1;
END;
