CREATE TABLE main.dispatch_runners (
  id INTEGER PRIMARY KEY,
  holder TEXT NOT NULL UNIQUE,
  once INTEGER NOT NULL,
  since REAL NOT NULL,
  claimed INTEGER NOT NULL DEFAULT 0,
  ended_at REAL,
  version TEXT NOT NULL,
  path TEXT NOT NULL,

  CONSTRAINT once_is_0_or_1 CHECK (once IN (0, 1)),
  CONSTRAINT claimed_is_0_or_1 CHECK (claimed IN (0, 1)),
  CONSTRAINT since_is_finite CHECK (abs(since) <= 1e15),
  CONSTRAINT ended_at_is_finite CHECK (abs(ended_at) <= 1e15)
) STRICT;

CREATE TABLE main.dispatch_samples (
  at INTEGER NOT NULL PRIMARY KEY,
  delivered INTEGER NOT NULL,
  failed INTEGER NOT NULL,
  died INTEGER NOT NULL,
  expired INTEGER NOT NULL,
  waiting INTEGER NOT NULL DEFAULT 0
) STRICT;

CREATE TABLE main.dispatch_moving (
  seq INTEGER PRIMARY KEY,
  hold INTEGER NOT NULL,
  token TEXT NOT NULL
) STRICT;

ALTER TABLE main.dispatch_figures ADD COLUMN seen_until REAL;
ALTER TABLE main.dispatch_figures ADD COLUMN expired_ever INTEGER NOT NULL DEFAULT 0;
ALTER TABLE main.dispatch_figures ADD COLUMN pending_sampled INTEGER NOT NULL DEFAULT 0;
ALTER TABLE main.dispatch_destinations ADD COLUMN failing_since REAL;
ALTER TABLE main.dispatch_destinations ADD COLUMN paced_until REAL;
ALTER TABLE main.dispatch_destinations ADD COLUMN paced_boot TEXT;
ALTER TABLE main.dispatch_destinations ADD COLUMN paced_s REAL;
ALTER TABLE main.dispatch_destinations
  ADD COLUMN next_at REAL AS (max(wake_at, coalesce(paced_until, wake_at)));
ALTER TABLE main.dispatch_holds ADD COLUMN moving_to TEXT;
