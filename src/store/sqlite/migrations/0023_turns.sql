ALTER TABLE main.dispatch_destinations ADD COLUMN kept_turns TEXT;
ALTER TABLE main.dispatch_destinations ADD COLUMN succeeded_at REAL;
ALTER TABLE main.dispatch_destinations ADD COLUMN closed_at REAL;
ALTER TABLE main.dispatch_destinations ADD COLUMN doubted_before REAL;
ALTER TABLE main.dispatch_destinations ADD COLUMN probes INTEGER;
ALTER TABLE main.dispatch_destinations ADD COLUMN owes_catch_up INTEGER;
