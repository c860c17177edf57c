-- `revision` counts the migrations that were applied. `version` says which programs may use the
-- database, and rises only with a migration that older programs cannot work with.
ALTER TABLE outbox.dispatch_schema ADD COLUMN revision integer NOT NULL DEFAULT 2;
