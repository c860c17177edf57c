ALTER TABLE main.dispatch_destinations ADD COLUMN started_at REAL;
ALTER TABLE main.dispatch_runners ADD COLUMN priorities TEXT;
