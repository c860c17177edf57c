ALTER TABLE main.dispatch_failing_series ADD COLUMN last_seq INTEGER;
ALTER TABLE main.dispatch_failing_series ADD COLUMN limit_s REAL;
