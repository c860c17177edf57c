-- `revision` counts the migrations that were applied. `version` says which programs may use the
-- database, and rises only with a migration that older programs cannot work with.
ALTER TABLE main.dispatch_schema ADD COLUMN revision INTEGER NOT NULL DEFAULT 8;
