ALTER TABLE main.dispatch_handler_kinds ADD COLUMN is_assumed INTEGER NOT NULL DEFAULT 0;
