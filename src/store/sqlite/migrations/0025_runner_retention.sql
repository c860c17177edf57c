ALTER TABLE main.dispatch_runners ADD COLUMN retention TEXT;
ALTER TABLE main.dispatch_figures ADD COLUMN runner_retention TEXT;
