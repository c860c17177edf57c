-- Kinds that belong to an application's handlers. Other runners do not claim them.

CREATE TABLE main.dispatch_handler_kinds (kind TEXT NOT NULL PRIMARY KEY) STRICT, WITHOUT ROWID;
