ALTER TABLE outbox.dispatch_destinations ADD paced_kind text COLLATE "C";
ALTER TABLE outbox.dispatch_seen ADD had_runner boolean;

-- A runner's record may be gone, as in a backup. The exit code of a command shows it too.
UPDATE outbox.dispatch_seen SET had_runner = true
WHERE EXISTS (SELECT 1 FROM outbox.dispatch_runners WHERE path NOT LIKE 'handlers:%')
  OR EXISTS (
    SELECT 1 FROM (SELECT metadata FROM outbox.status_transitions ORDER BY written_by DESC LIMIT 10000) latest
    WHERE substr(metadata, 1, 80) ~ ',"exit":[0-9]');
