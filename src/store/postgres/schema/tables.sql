-- The tables of an outbox on PostgreSQL 15 or later. Columns mean what they mean in
-- ../../sqlite/schema.sql; the comments here name only the differences.
--
-- Every name is qualified, because a trigger runs with the search_path of its caller. The installer
-- replaces the schema name where an address asks for another one. Keys have the collation "C",
-- which is faster and does not change with the C library.

CREATE TABLE outbox.dispatch_schema (version integer NOT NULL);
INSERT INTO outbox.dispatch_schema (version) VALUES (1);

-- The time of the server in epoch seconds, to the millisecond. It is the only clock that all hosts
-- share. now() would be the start of the transaction.
CREATE FUNCTION outbox.clock() RETURNS float8 LANGUAGE sql VOLATILE AS $$
  SELECT pg_catalog.floor(pg_catalog.date_part('epoch', pg_catalog.clock_timestamp()) * 1000) / 1000
$$;

-- Shortens a long text for an index, and keeps different texts apart. An index entry holds 2,704
-- bytes, and a destination may have 8,192.
CREATE FUNCTION outbox.short_key(whole text) RETURNS text LANGUAGE plpgsql IMMUTABLE STRICT AS $$
BEGIN
  IF octet_length(whole) <= 256 THEN RETURN whole; END IF;
  RETURN left(whole, 256) || encode(sha256(convert_to(whole, 'UTF8')), 'hex');
END $$;

-- One row for each dispatch.
--
--   to_key          the destination as indexes have it
--   ready           false while an earlier dispatch of its ordering key may be unfinished
--   is_later        true while it may not be due
--   settled_token   the lock token of the latest settled claim
--   moving_hold     the hold with which `outbox move` has set it aside
--   moving_token    new each time it is set aside; the other database decides once for each token
--
-- `ready` and `is_later` keep dispatches out of the way of the claim, which updates both and checks
-- every condition again. So their defaults are always safe, and only cost time.
--
-- PostgreSQL prepares every CHECK anew for each UPDATE. So the trigger dispatch_enters checks the
-- columns that are written once. The table is vacuumed after a fixed number of changes, because
-- old versions of rows slow the claim however many finished rows there are.
CREATE TABLE outbox.dispatch_outbox (
  seq bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  next_attempt_at float8 NOT NULL,
  created_at float8 NOT NULL,
  updated_at float8 NOT NULL,
  attempt integer NOT NULL DEFAULT 0,
  max_attempts integer NOT NULL DEFAULT 8,
  unresolved integer NOT NULL DEFAULT 0,
  ack_required smallint NOT NULL DEFAULT 0,
  ready boolean NOT NULL DEFAULT true,
  is_later boolean NOT NULL DEFAULT false,
  status text COLLATE "C" NOT NULL DEFAULT 'pending',
  id text COLLATE "C" NOT NULL UNIQUE,
  kind text COLLATE "C" NOT NULL,
  deliver_to text COLLATE "C" NOT NULL,
  to_key text COLLATE "C" NOT NULL GENERATED ALWAYS AS (outbox.short_key(deliver_to)) STORED,
  expires_at float8,
  dedup_key text COLLATE "C",
  ordering_key text COLLATE "C",
  moving_hold bigint,
  moving_token text,
  lock_token text,
  settled_token text,
  holder text,
  ack_token text,
  reason_code text COLLATE "C" NOT NULL DEFAULT 'dispatch.pending.enqueued',
  reason_summary text NOT NULL DEFAULT '',
  source text NOT NULL DEFAULT 'system',
  actor text NOT NULL DEFAULT 'enqueue_dispatch',
  session_id text,
  schedule_run_id text,
  tenant_id text,
  user_id text,
  user_roles text,
  correlation_id text,
  last_error text,
  metadata text NOT NULL DEFAULT '{}',
  payload text NOT NULL,

  CONSTRAINT max_attempts_is_positive CHECK (max_attempts > 0),
  CONSTRAINT lock_token_if_and_only_if_delivering
    CHECK ((status = 'delivering') = (lock_token IS NOT NULL)),
  CONSTRAINT holder_only_while_delivering CHECK (status = 'delivering' OR holder IS NULL),
  CONSTRAINT pending_is_due_before_it_expires
    CHECK (status <> 'pending' OR next_attempt_at <= expires_at),
  CONSTRAINT times_are_finite CHECK (
    greatest(abs(next_attempt_at), abs(created_at), abs(updated_at), abs(expires_at)) <= '1e15')
) WITH (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 20000);

-- No two dispatches have the same dedup key.
CREATE UNIQUE INDEX dispatch_dedup ON outbox.dispatch_outbox (dedup_key)
  WHERE dedup_key IS NOT NULL;

-- The lanes of the claim. A lane is the due dispatches of one destination and one kind.
CREATE INDEX dispatch_lane ON outbox.dispatch_outbox (to_key, kind, next_attempt_at, seq)
  WHERE status IN ('pending', 'delivering') AND ready AND NOT is_later AND moving_hold IS NULL;

-- This finds the dispatches that have come due and are not in their lanes yet.
CREATE INDEX dispatch_later ON outbox.dispatch_outbox (next_attempt_at)
  WHERE status IN ('pending', 'delivering') AND is_later;

-- This finds the unfinished dispatches of an ordering key, in their order.
CREATE INDEX dispatch_line ON outbox.dispatch_outbox (ordering_key, seq)
  WHERE ordering_key IS NOT NULL AND status IN ('pending', 'delivering');

-- These find dispatches that are due or claimed, that have expired, and that have no attempt left.
CREATE INDEX dispatch_due ON outbox.dispatch_outbox (status, next_attempt_at)
  WHERE status IN ('pending', 'delivering');
CREATE INDEX dispatch_expiry ON outbox.dispatch_outbox (expires_at)
  WHERE status IN ('pending', 'delivering') AND expires_at IS NOT NULL;
CREATE INDEX dispatch_spent ON outbox.dispatch_outbox (next_attempt_at)
  WHERE status IN ('pending', 'delivering') AND attempt >= max_attempts;

-- These find the oldest finished dispatches, and those that are set aside.
CREATE INDEX dispatch_finished ON outbox.dispatch_outbox (status, updated_at)
  WHERE status NOT IN ('pending', 'delivering');
CREATE INDEX dispatch_moving ON outbox.dispatch_outbox (moving_hold, seq)
  WHERE moving_hold IS NOT NULL;

-- This finds the newest dead letter of a reason. Dead letters lie scattered over the table, so it
-- also has the columns by which they are counted.
CREATE INDEX dispatch_dead ON outbox.dispatch_outbox (reason_code, updated_at)
  INCLUDE (seq, expires_at, status, to_key, kind, ordering_key)
  WHERE status = 'dead_letter';

-- The history: one row for each move. With `settled_token`, a runner whose connection broke during
-- a commit finds out whether its outcome was written. Rows do not commit in the order of `id`, so
-- who follows the history goes by `written_by`, the transaction.
CREATE TABLE outbox.status_transitions (
  id bigint GENERATED ALWAYS AS IDENTITY,
  written_by xid8 NOT NULL DEFAULT pg_current_xact_id(),
  created_at float8 NOT NULL,
  entity_type text NOT NULL DEFAULT 'dispatch',
  entity_id text COLLATE "C" NOT NULL,
  previous_status text,
  status text NOT NULL,
  reason_code text NOT NULL,
  reason_summary text NOT NULL,
  evidence_refs text NOT NULL DEFAULT '[]',
  source text NOT NULL,
  actor text NOT NULL,
  metadata text NOT NULL DEFAULT '{}',
  settled_token text,
  PRIMARY KEY (written_by, id)
);
CREATE INDEX status_transitions_of_entity ON outbox.status_transitions (entity_id);

-- What operators and sweeps changed or deleted: the audit.
CREATE TABLE outbox.admin_events (
  id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  created_at float8 NOT NULL,
  action text NOT NULL,
  target_id text COLLATE "C",
  details text NOT NULL DEFAULT '{}',
  actor text NOT NULL
);
CREATE INDEX admin_events_of_target ON outbox.admin_events (target_id, id)
  WHERE target_id IS NOT NULL;

-- Ordering keys whose first unfinished dispatch may have changed. A trigger cannot say which one is
-- first now, because other transactions on the key may be open. So it leaves a mark, which the
-- claim sees exactly when it sees the change.
CREATE TABLE outbox.dispatch_marks (ordering_key text COLLATE "C" NOT NULL);

-- Holds. A hold changes no dispatch: the claim passes over the lanes that it matches. The filters
-- of a hold with `moving_to` are empty texts, which match nothing.
CREATE TABLE outbox.dispatch_holds (
  id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  deliver_to text COLLATE "C",
  kind text COLLATE "C",
  ordering_key text COLLATE "C",
  note text,
  created_at float8 NOT NULL,
  ends_at float8,
  actor text NOT NULL,
  moving_to text
);

-- Destinations that have failed or have a pace. An enqueue never writes here, so the open
-- transaction of a program delays no claim.
--
--   paced_at   the last start, if the settings have a pace
CREATE TABLE outbox.dispatch_destinations (
  to_key text COLLATE "C" PRIMARY KEY,
  deliver_to text COLLATE "C" NOT NULL,
  failures integer NOT NULL DEFAULT 0,
  failing_since float8,
  failed_at float8,
  opened_at float8,
  open_until float8,
  paced_at float8,
  paced_until float8
);
CREATE INDEX dispatch_open ON outbox.dispatch_destinations (open_until)
  WHERE open_until IS NOT NULL;
CREATE INDEX dispatch_paced ON outbox.dispatch_destinations (paced_until)
  WHERE paced_until IS NOT NULL;

-- Moves that the figures do not have yet. A shared counter would make every enqueue wait for the
-- commit of the one before. A new dispatch has no `old_status`, a deleted one no `status`.
--
--   lag_s     of a claim: how late it was
--   is_lost   whether an attempt ended without an outcome
CREATE TABLE outbox.dispatch_uncounted (
  at float8 NOT NULL,
  lag_s float8,
  is_lost boolean NOT NULL DEFAULT false,
  kind text COLLATE "C" NOT NULL,
  old_status text COLLATE "C",
  old_reason_code text COLLATE "C",
  status text COLLATE "C",
  reason_code text COLLATE "C"
);

-- Runners that wait for new dispatches. A runner renews its row before `ends_at`.
CREATE UNLOGGED TABLE outbox.dispatch_sleepers (holder text PRIMARY KEY, ends_at float8 NOT NULL);

-- Each `run` since its first commit, and the latest `run --once`. No host sees the processes of
-- another one, so a `run` notes in `seen_at` that it still works.
CREATE TABLE outbox.dispatch_runners (
  id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  holder text NOT NULL UNIQUE,
  once smallint NOT NULL,
  since float8 NOT NULL,
  seen_at float8 NOT NULL,
  claimed smallint NOT NULL DEFAULT 0,
  ended_at float8,
  version text NOT NULL,
  path text NOT NULL
);

-- The notices that people got, for all runners together.
CREATE TABLE outbox.dispatch_told (
  topic_key text COLLATE "C" PRIMARY KEY,
  topic text COLLATE "C" NOT NULL,
  text text NOT NULL,
  since float8 NOT NULL,
  told_at float8 NOT NULL
);

-- An application may publish all tables for logical replication. The server then refuses to change
-- a table without a primary key, unless the whole row identifies it. Since version 18 it also
-- refuses a generated primary key, so writers fill `to_key` and `topic_key` with `short_key`.
ALTER TABLE outbox.dispatch_schema REPLICA IDENTITY FULL;
ALTER TABLE outbox.dispatch_marks REPLICA IDENTITY FULL;
ALTER TABLE outbox.dispatch_uncounted REPLICA IDENTITY FULL;
