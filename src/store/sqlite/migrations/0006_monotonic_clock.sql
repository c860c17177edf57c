ALTER TABLE main.dispatch_outbox ADD COLUMN lease_boot TEXT;
ALTER TABLE main.dispatch_outbox ADD COLUMN lease_ends_s REAL;
ALTER TABLE main.dispatch_inbox ADD COLUMN begun_boot TEXT;
ALTER TABLE main.dispatch_inbox ADD COLUMN begun_s REAL;
