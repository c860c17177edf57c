ALTER TABLE main.dispatch_destinations ADD COLUMN paced_kind TEXT;
ALTER TABLE main.dispatch_figures ADD COLUMN had_runner INTEGER;

-- A runner's record may be gone, as in a backup. The exit code of a command shows it too.
UPDATE main.dispatch_figures SET had_runner = 1
WHERE EXISTS (SELECT 1 FROM main.dispatch_runners WHERE path NOT LIKE 'handlers:%')
  OR EXISTS (
    SELECT 1 FROM (SELECT metadata FROM main.status_transitions ORDER BY rowid DESC LIMIT 10000) latest
    WHERE substr(metadata, 1, 80) GLOB '*,"exit":[0-9]*');
