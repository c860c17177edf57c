ALTER TABLE outbox.dispatch_runners ADD retention text;
ALTER TABLE outbox.dispatch_seen ADD runner_retention text;
