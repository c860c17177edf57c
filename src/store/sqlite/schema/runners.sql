-- Remembers that `outbox run` has used this database, whichever release it was.
CREATE TRIGGER main.dispatch_notes_runner AFTER INSERT ON dispatch_runners
WHEN NEW.path NOT LIKE 'handlers:%' BEGIN
  UPDATE dispatch_figures SET had_runner = 1 WHERE one = 1 AND had_runner IS NULL;
END;
