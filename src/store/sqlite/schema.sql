-- The tables, views and triggers of a new database. The numbered steps in `migrations/` bring older
-- databases to the same schema, and a test compares the two.
--
-- Comments stand before a statement, never in it: SQLite stores the text of a statement with its
-- comments, and reads it again at every start. Names of new tables begin with `main.`: this text
-- may run on a program's own handle, where a TEMP table could hide ours. It must run on SQLite
-- 3.38, so it uses no later syntax.
--
-- When a trigger refuses something, its message begins with `dispatch:`. OR IGNORE and OR REPLACE
-- do not get round RAISE(ABORT).


-- 1. The schema and the lifecycle

-- One row with the version of this schema.
CREATE TABLE main.dispatch_schema (version INTEGER NOT NULL) STRICT;
INSERT INTO main.dispatch_schema (version) VALUES (7);

-- All allowed moves from status to status, the same as `EDGES` in src/core/lifecycle.ts. A new
-- dispatch moves from the status ''.
CREATE TABLE main.dispatch_edges (
  from_status TEXT NOT NULL,
  to_status TEXT NOT NULL,
  reason_code TEXT NOT NULL,
  PRIMARY KEY (from_status, to_status, reason_code)
) STRICT, WITHOUT ROWID;

INSERT INTO main.dispatch_edges (from_status, to_status, reason_code) VALUES
  ('', 'pending', 'dispatch.pending.enqueued'),
  ('pending', 'delivering', 'dispatch.delivering.attempt'),
  ('delivering', 'delivering', 'dispatch.delivering.attempt'),
  ('delivering', 'delivered', 'dispatch.delivered.transport_ok'),
  ('delivering', 'pending', 'dispatch.delivered.transport_ok'),
  ('delivering', 'pending', 'dispatch.pending.retry_backoff'),
  ('delivering', 'pending', 'dispatch.pending.released'),
  ('delivering', 'pending', 'dispatch.pending.config_fault'),
  ('delivering', 'dead_letter', 'dispatch.dead_letter.max_attempts'),
  ('delivering', 'dead_letter', 'dispatch.dead_letter.unresolvable'),
  ('delivering', 'dead_letter', 'dispatch.dead_letter.rejected'),
  ('pending', 'dead_letter', 'dispatch.dead_letter.ack_timeout'),
  ('pending', 'dead_letter', 'dispatch.dead_letter.max_attempts'),
  ('pending', 'expired', 'dispatch.expired.deadline'),
  ('delivering', 'expired', 'dispatch.expired.deadline'),
  ('pending', 'expired', 'dispatch.expired.cancelled'),
  ('delivering', 'expired', 'dispatch.expired.cancelled'),
  ('pending', 'acked', 'dispatch.acked.consumer'),
  ('delivering', 'acked', 'dispatch.acked.consumer'),
  ('pending', 'pending', 'dispatch.pending.operator_retry'),
  ('dead_letter', 'pending', 'dispatch.pending.operator_retry'),
  ('expired', 'pending', 'dispatch.pending.operator_retry');

-- Nobody can add, change or delete an allowed move.
CREATE TRIGGER main.dispatch_edges_gain_none BEFORE INSERT ON dispatch_edges
BEGIN
  SELECT RAISE(ABORT, 'dispatch: the table of lawful moves is sealed');
END;

CREATE TRIGGER main.dispatch_edges_stay BEFORE UPDATE ON dispatch_edges
BEGIN
  SELECT RAISE(ABORT, 'dispatch: the table of lawful moves is sealed');
END;

CREATE TRIGGER main.dispatch_edges_lose_none BEFORE DELETE ON dispatch_edges
BEGIN
  SELECT RAISE(ABORT, 'dispatch: the table of lawful moves is sealed');
END;


-- 2. Dispatches, their history, and what operators did

-- One row for each dispatch. Times are epoch seconds, except `lease_ends_s`.
--
--   next_attempt_at   pending: when it is due; delivering: when its lease ends
--   ready             a cache of `may_go` in the view dispatch_turn
--   lock_token        the random proof of having the claim, new with every claim
--   holder            the claimant: host, PID namespace, PID and start time of the process
--   lease_ends_s      when the lease ends on the machine's monotonic clock, which nobody can set;
--                     null if the claimant had no such clock
--   lease_boot        the boot from which that clock counts
--   unresolved        how often its kind had no route
--   reason_code ...   `reason_code` to `updated_at`, and `metadata`, describe the last move; a
--                     trigger copies them into the history
--
-- The envelope in `payload` is large, so it is the last column: SQLite reads a row only as far as
-- needed.
CREATE TABLE main.dispatch_outbox (
  seq INTEGER PRIMARY KEY AUTOINCREMENT,
  id TEXT NOT NULL UNIQUE,
  kind TEXT NOT NULL,
  deliver_to TEXT NOT NULL,
  dedup_key TEXT,
  ordering_key TEXT,
  status TEXT NOT NULL DEFAULT 'pending',
  ready INTEGER NOT NULL DEFAULT 1,
  attempt INTEGER NOT NULL DEFAULT 0,
  max_attempts INTEGER NOT NULL DEFAULT 8,
  next_attempt_at REAL NOT NULL,
  created_at REAL NOT NULL,
  expires_at REAL,
  lock_token TEXT,
  holder TEXT,
  lease_boot TEXT,
  lease_ends_s REAL,
  ack_required INTEGER NOT NULL DEFAULT 0,
  ack_token TEXT,
  unresolved INTEGER NOT NULL DEFAULT 0,
  reason_code TEXT NOT NULL DEFAULT 'dispatch.pending.enqueued',
  reason_summary TEXT NOT NULL DEFAULT '',
  source TEXT NOT NULL DEFAULT 'system',
  actor TEXT NOT NULL DEFAULT 'enqueue_dispatch',
  updated_at REAL NOT NULL,
  session_id TEXT,
  schedule_run_id TEXT,
  tenant_id TEXT,
  user_id TEXT,
  user_roles TEXT,
  correlation_id TEXT,
  last_error TEXT,
  metadata TEXT NOT NULL DEFAULT '{}',
  payload TEXT NOT NULL,

  CONSTRAINT seq_is_positive CHECK (seq > 0),
  CONSTRAINT id_is_32_hex_digits
    CHECK (length(CAST(id AS BLOB)) = 32 AND id NOT GLOB '*[^0-9a-f]*'),
  CONSTRAINT kind_is_not_empty CHECK (kind <> ''),
  CONSTRAINT deliver_to_is_not_empty CHECK (deliver_to <> ''),
  CONSTRAINT dedup_key_is_not_empty CHECK (dedup_key <> ''),
  CONSTRAINT ordering_key_is_not_empty CHECK (ordering_key <> ''),
  CONSTRAINT payload_is_json CHECK (json_valid(payload)),
  CONSTRAINT metadata_is_json CHECK (json_valid(metadata)),
  CONSTRAINT status_is_known
    CHECK (status IN ('pending', 'delivering', 'delivered', 'acked', 'dead_letter', 'expired')),
  CONSTRAINT attempt_is_not_negative CHECK (attempt >= 0),
  CONSTRAINT max_attempts_is_positive CHECK (max_attempts > 0),
  CONSTRAINT unresolved_is_not_negative CHECK (unresolved >= 0),
  CONSTRAINT ack_required_is_0_or_1 CHECK (ack_required IN (0, 1)),
  CONSTRAINT ack_token_if_and_only_if_ack_required
    CHECK ((ack_required = 1) = (ack_token IS NOT NULL)),
  CONSTRAINT lock_token_if_and_only_if_delivering
    CHECK ((status = 'delivering') = (lock_token IS NOT NULL)),
  CONSTRAINT holder_only_while_delivering CHECK (status = 'delivering' OR holder IS NULL),
  CONSTRAINT pending_is_due_before_it_expires
    CHECK (status <> 'pending' OR expires_at IS NULL OR next_attempt_at <= expires_at),
  CONSTRAINT next_attempt_at_is_finite CHECK (abs(next_attempt_at) <= 1e15),
  CONSTRAINT created_at_is_finite CHECK (abs(created_at) <= 1e15),
  CONSTRAINT updated_at_is_finite CHECK (abs(updated_at) <= 1e15),
  CONSTRAINT expires_at_is_finite CHECK (abs(expires_at) <= 1e15),
  CONSTRAINT ready_is_0_or_1 CHECK (ready IN (0, 1))
) STRICT;

-- The history: one row for each move of a dispatch.
CREATE TABLE main.status_transitions (
  id INTEGER PRIMARY KEY,
  entity_type TEXT NOT NULL,
  entity_id TEXT NOT NULL,
  previous_status TEXT,
  status TEXT NOT NULL,
  reason_code TEXT NOT NULL,
  reason_summary TEXT NOT NULL,
  evidence_refs TEXT NOT NULL DEFAULT '[]',
  source TEXT NOT NULL,
  actor TEXT NOT NULL,
  created_at REAL NOT NULL,
  metadata TEXT NOT NULL DEFAULT '{}',

  CONSTRAINT evidence_refs_is_json CHECK (json_valid(evidence_refs)),
  CONSTRAINT metadata_is_json CHECK (json_valid(metadata)),
  CONSTRAINT created_at_is_finite CHECK (abs(created_at) <= 1e15)
) STRICT;

-- What operators and sweeps changed or deleted: the audit.
CREATE TABLE main.admin_events (
  id INTEGER PRIMARY KEY,
  created_at REAL NOT NULL,
  action TEXT NOT NULL,
  target_id TEXT,
  details TEXT NOT NULL DEFAULT '{}',
  actor TEXT NOT NULL,

  CONSTRAINT details_is_json CHECK (json_valid(details)),
  CONSTRAINT created_at_is_finite CHECK (abs(created_at) <= 1e15)
) STRICT;

-- These find the history and the audit of one dispatch.
CREATE INDEX main.status_transitions_of_entity ON status_transitions (entity_id, id);
CREATE INDEX main.admin_events_of_target ON admin_events (target_id, id)
  WHERE target_id IS NOT NULL;

-- No two dispatches have the same dedup key.
CREATE UNIQUE INDEX main.dispatch_dedup ON dispatch_outbox (dedup_key)
  WHERE dedup_key IS NOT NULL;

-- These find dispatches that are due, that have expired, and that have no attempt left.
CREATE INDEX main.dispatch_due ON dispatch_outbox (status, next_attempt_at)
  WHERE status IN ('pending', 'delivering');
CREATE INDEX main.dispatch_expiry ON dispatch_outbox (expires_at)
  WHERE status IN ('pending', 'delivering') AND expires_at IS NOT NULL;
CREATE INDEX main.dispatch_spent ON dispatch_outbox (next_attempt_at)
  WHERE status IN ('pending', 'delivering') AND attempt >= max_attempts;

-- This finds the oldest finished dispatches, for retention.
CREATE INDEX main.dispatch_finished ON dispatch_outbox (status, updated_at)
  WHERE status NOT IN ('pending', 'delivering');

-- The first finds the newest dead letter of a reason. The second counts dead letters without
-- sorting them, and without reading the table, over which they lie scattered.
CREATE INDEX main.dispatch_dead ON dispatch_outbox (reason_code, updated_at)
  WHERE status = 'dead_letter';
CREATE INDEX main.dispatch_dead_to
  ON dispatch_outbox (reason_code, deliver_to, updated_at, expires_at, kind, ordering_key, status)
  WHERE status = 'dead_letter';

-- A new dispatch cannot replace another one. OR REPLACE would delete the old row without history.
CREATE TRIGGER main.dispatch_never_replaces BEFORE INSERT ON dispatch_outbox
BEGIN
  SELECT RAISE(ABORT, 'dispatch: this seq is taken')
  WHERE EXISTS (SELECT 1 FROM dispatch_outbox WHERE seq = NEW.seq);
  SELECT RAISE(ABORT, 'dispatch: this id is taken')
  WHERE EXISTS (SELECT 1 FROM dispatch_outbox WHERE id = NEW.id);
  SELECT RAISE(ABORT, 'dispatch: this dedup_key is taken')
  WHERE EXISTS (SELECT 1 FROM dispatch_outbox WHERE dedup_key = NEW.dedup_key);
END;

-- The content of a dispatch never changes.
CREATE TRIGGER main.dispatch_written_once
BEFORE UPDATE OF
  id, kind, deliver_to, payload, dedup_key, ordering_key, ack_token, created_at
ON dispatch_outbox
WHEN OLD.id IS NOT NEW.id
  OR OLD.kind IS NOT NEW.kind
  OR OLD.deliver_to IS NOT NEW.deliver_to
  OR OLD.payload IS NOT NEW.payload
  OR OLD.dedup_key IS NOT NEW.dedup_key
  OR OLD.ordering_key IS NOT NEW.ordering_key
  OR OLD.ack_token IS NOT NEW.ack_token
  OR OLD.created_at IS NOT NEW.created_at
BEGIN
  SELECT RAISE(ABORT, 'dispatch: id, kind, deliver_to, payload, dedup_key, ordering_key, ack_token and created_at are written once');
END;

-- The number of a dispatch never changes either. This needs a trigger of its own: an UPDATE OF list
-- does not notice a change by the column's other names, rowid and oid.
CREATE TRIGGER main.dispatch_seq_is_written_once BEFORE UPDATE ON dispatch_outbox
WHEN OLD.seq IS NOT NEW.seq
BEGIN
  SELECT RAISE(ABORT, 'dispatch: seq is written once');
END;

-- A new dispatch is pending, and gets its first row of history. The trigger then checks that this
-- row exists, because under OR IGNORE a failed insert is silent.
CREATE TRIGGER main.dispatch_enters AFTER INSERT ON dispatch_outbox
BEGIN
  SELECT RAISE(ABORT, 'dispatch: a row enters as pending, reason dispatch.pending.enqueued')
  WHERE NOT EXISTS (
    SELECT 1 FROM dispatch_edges
    WHERE from_status = '' AND to_status = NEW.status AND reason_code = NEW.reason_code);
  SELECT RAISE(ABORT, 'dispatch: a row enters with attempt 0')
  WHERE NEW.attempt <> 0;

  INSERT INTO status_transitions (
    entity_type, entity_id, previous_status, status,
    reason_code, reason_summary, source, actor, created_at, metadata)
  VALUES (
    'dispatch', NEW.id, NULL, NEW.status,
    NEW.reason_code, NEW.reason_summary, NEW.source, NEW.actor, NEW.updated_at, NEW.metadata);
  SELECT RAISE(ABORT, 'dispatch: the history row was not written')
  WHERE changes() <> 1;
END;

-- A dispatch moves only as the lifecycle allows, and each move adds a row of history. Setting one
-- of these columns counts as a move, even if the status stays.
CREATE TRIGGER main.dispatch_moves
AFTER UPDATE OF
  status, attempt, lock_token, reason_code, reason_summary, source, actor, metadata
ON dispatch_outbox
BEGIN
  SELECT RAISE(ABORT, 'dispatch: this move is not in the lifecycle')
  WHERE NOT EXISTS (
    SELECT 1 FROM dispatch_edges
    WHERE from_status = OLD.status AND to_status = NEW.status AND reason_code = NEW.reason_code);
  SELECT RAISE(ABORT, 'dispatch: the attempt number does not follow from the move')
  WHERE NEW.attempt <> CASE
    WHEN NEW.status = 'delivering'
      THEN OLD.attempt + 1
    WHEN NEW.reason_code IN ('dispatch.pending.released', 'dispatch.pending.config_fault')
      THEN OLD.attempt - 1
    WHEN NEW.reason_code = 'dispatch.pending.operator_retry'
      THEN 0
    ELSE OLD.attempt
  END;
  SELECT RAISE(ABORT, 'dispatch: the lease is not over')
  WHERE OLD.status = 'delivering'
    AND NEW.status IN ('delivering', 'expired')
    AND OLD.next_attempt_at > NEW.updated_at;
  SELECT RAISE(ABORT, 'dispatch: a claim needs a new lock token')
  WHERE NEW.status = 'delivering' AND NEW.lock_token IS OLD.lock_token;
  SELECT RAISE(ABORT, 'dispatch: delivered is for rows without ack_required, sent and waiting for those with it')
  WHERE NEW.reason_code = 'dispatch.delivered.transport_ok'
    AND NEW.ack_required <> (NEW.status = 'pending');

  INSERT INTO status_transitions (
    entity_type, entity_id, previous_status, status,
    reason_code, reason_summary, source, actor, created_at, metadata)
  VALUES (
    'dispatch', NEW.id, OLD.status, NEW.status,
    NEW.reason_code, NEW.reason_summary, NEW.source, NEW.actor, NEW.updated_at, NEW.metadata);
  SELECT RAISE(ABORT, 'dispatch: the history row was not written')
  WHERE changes() <> 1;
END;

-- Only an operator can set the attempts of a dispatch back to 0. A runner that could would send
-- without end.
CREATE TRIGGER main.dispatch_operator_retries
AFTER UPDATE OF
  status, attempt, lock_token, reason_code, reason_summary, source, actor, metadata
ON dispatch_outbox
WHEN NEW.reason_code = 'dispatch.pending.operator_retry' AND NEW.source IS NOT 'operator'
BEGIN
  SELECT RAISE(ABORT, 'dispatch: operator_retry needs the source operator');
END;


-- 3. Which dispatches may be claimed: ordering and holds
--
-- The view dispatch_turn has the rule. Each dispatch caches the answer in `ready`, so that a claim
-- finds it by index. The claim then asks the view again. So a wrong cache can delay a dispatch, but
-- cannot break an order or a hold. SQLite does not promise an order of triggers, so each trigger
-- computes `ready` from the rows that it finds.

-- Holds: an operator stops dispatches. A hold stops those that match all of its filters; one
-- without filters stops all. `ends_at` is null if it lasts until an operator resumes.
--
-- A hold with `moving_to` belongs to `outbox move`. Its filters are empty texts, which match no
-- dispatch; it stops those in dispatch_moving.
CREATE TABLE main.dispatch_holds (
  id INTEGER PRIMARY KEY,
  deliver_to TEXT,
  kind TEXT,
  ordering_key TEXT,
  note TEXT,
  created_at REAL NOT NULL,
  ends_at REAL,
  actor TEXT NOT NULL,
  moving_to TEXT,

  CONSTRAINT created_at_is_finite CHECK (abs(created_at) <= 1e15),
  CONSTRAINT ends_at_is_finite CHECK (abs(ends_at) <= 1e15)
) STRICT;

-- Dispatches that `outbox move` has set aside for another database, which may have them already.
--
--   hold    the row of dispatch_holds that names the other database
--   token   new each time a dispatch is set aside; the other database decides once for each token
CREATE TABLE main.dispatch_moving (
  seq INTEGER PRIMARY KEY,
  hold INTEGER NOT NULL,
  token TEXT NOT NULL
) STRICT;

-- This finds the holds that have ended.
CREATE INDEX main.dispatch_hold_ends ON dispatch_holds (ends_at)
  WHERE ends_at IS NOT NULL;

-- These find the unfinished dispatches of an ordering key, in their order, and the claimed ones.
CREATE INDEX main.dispatch_line ON dispatch_outbox (ordering_key, seq)
  WHERE ordering_key IS NOT NULL AND status IN ('pending', 'delivering');
CREATE INDEX main.dispatch_key_flight ON dispatch_outbox (ordering_key, next_attempt_at)
  WHERE status = 'delivering' AND ordering_key IS NOT NULL;

-- This finds what may be claimed for a destination, the longest due first.
CREATE INDEX main.dispatch_ready ON dispatch_outbox (deliver_to, next_attempt_at, seq, kind)
  WHERE status IN ('pending', 'delivering') AND ready = 1;

-- Tells whether an unfinished dispatch may be claimed. `waits_for` is the first unfinished dispatch
-- before it with the same ordering key; `held_by` is a hold that stops it. It may go if both are
-- null.
CREATE VIEW main.dispatch_turn AS
SELECT seq, waits_for, held_by, waits_for IS NULL AND held_by IS NULL AS may_go
FROM (
  SELECT
    o.seq,
    (
      SELECT p.seq FROM dispatch_outbox p INDEXED BY dispatch_line
      WHERE p.ordering_key = o.ordering_key
        AND p.ordering_key IS NOT NULL
        AND p.status IN ('pending', 'delivering')
        AND p.seq < o.seq
      ORDER BY p.seq
      LIMIT 1
    ) AS waits_for,
    coalesce(
      (SELECT m.hold FROM dispatch_moving m WHERE m.seq = o.seq),
      (
        SELECT h.id FROM dispatch_holds h
        WHERE (h.deliver_to IS NULL OR h.deliver_to = o.deliver_to)
          AND (h.kind IS NULL OR h.kind = o.kind)
          AND (h.ordering_key IS NULL OR h.ordering_key = o.ordering_key)
        ORDER BY h.id
        LIMIT 1
      )) AS held_by
  FROM dispatch_outbox o);

-- A dispatch enters, and its `ready` is computed. Usually it has the greatest `seq`. If a program
-- chose a smaller one, the next dispatch of its key may have to wait, so that one is computed too.
CREATE TRIGGER main.dispatch_ready_enters AFTER INSERT ON dispatch_outbox
WHEN NEW.ordering_key IS NOT NULL
  OR NEW.ready = 0
  OR EXISTS (SELECT 1 FROM dispatch_holds)
BEGIN
  UPDATE dispatch_outbox SET ready = NOT ready
  WHERE seq IN (
      NEW.seq,
      (
        SELECT min(seq) FROM dispatch_outbox INDEXED BY dispatch_line
        WHERE ordering_key = NEW.ordering_key
          AND ordering_key IS NOT NULL
          AND status IN ('pending', 'delivering')
          AND seq > NEW.seq
      ))
    AND ready <> (SELECT may_go FROM dispatch_turn t WHERE t.seq = dispatch_outbox.seq);
END;

-- A dispatch finishes, or an operator puts it back. `ready` is computed for it and for the next
-- dispatch of its key.
CREATE TRIGGER main.dispatch_ready_moves AFTER UPDATE OF status ON dispatch_outbox
WHEN (OLD.status IN ('pending', 'delivering')) <> (NEW.status IN ('pending', 'delivering'))
  AND (NEW.ordering_key IS NOT NULL OR NEW.status = 'pending')
BEGIN
  UPDATE dispatch_outbox SET ready = NOT ready
  WHERE seq IN (
      NEW.seq,
      (
        SELECT min(seq) FROM dispatch_outbox INDEXED BY dispatch_line
        WHERE ordering_key = NEW.ordering_key
          AND ordering_key IS NOT NULL
          AND status IN ('pending', 'delivering')
          AND seq > NEW.seq
      ))
    AND ready <> (SELECT may_go FROM dispatch_turn t WHERE t.seq = dispatch_outbox.seq);
END;

-- A dispatch is deleted, so the next one of its key may go.
CREATE TRIGGER main.dispatch_ready_leaves AFTER DELETE ON dispatch_outbox
WHEN OLD.ordering_key IS NOT NULL AND OLD.status IN ('pending', 'delivering')
BEGIN
  UPDATE dispatch_outbox SET ready = NOT ready
  WHERE seq = (
      SELECT min(seq) FROM dispatch_outbox INDEXED BY dispatch_line
      WHERE ordering_key = OLD.ordering_key
        AND ordering_key IS NOT NULL
        AND status IN ('pending', 'delivering'))
    AND ready <> (SELECT may_go FROM dispatch_turn t WHERE t.seq = dispatch_outbox.seq);
END;

-- A hold begins, and the dispatches that it matches wait. There is one statement for each way to
-- find them (by destination, by key, all), so that none reads finished dispatches.
CREATE TRIGGER main.dispatch_hold_begins AFTER INSERT ON dispatch_holds
BEGIN
  UPDATE dispatch_outbox SET ready = 0
  WHERE seq IN (
    SELECT seq FROM dispatch_outbox INDEXED BY dispatch_ready
    WHERE deliver_to = NEW.deliver_to
      AND status IN ('pending', 'delivering')
      AND ready = 1
      AND (NEW.kind IS NULL OR kind = NEW.kind)
      AND (NEW.ordering_key IS NULL OR ordering_key = NEW.ordering_key));
  UPDATE dispatch_outbox SET ready = 0
  WHERE NEW.deliver_to IS NULL AND seq IN (
    SELECT seq FROM dispatch_outbox INDEXED BY dispatch_line
    WHERE ordering_key = NEW.ordering_key
      AND ordering_key IS NOT NULL
      AND status IN ('pending', 'delivering')
      AND ready = 1
      AND (NEW.kind IS NULL OR kind = NEW.kind));
  UPDATE dispatch_outbox SET ready = 0
  WHERE NEW.deliver_to IS NULL AND NEW.ordering_key IS NULL AND seq IN (
    SELECT seq FROM dispatch_outbox INDEXED BY dispatch_ready
    WHERE status IN ('pending', 'delivering')
      AND ready = 1
      AND (NEW.kind IS NULL OR kind = NEW.kind));
END;

-- `outbox move` sets a dispatch aside, or its move ends.
CREATE TRIGGER main.dispatch_moving_begins AFTER INSERT ON dispatch_moving
BEGIN
  UPDATE dispatch_outbox SET ready = 0 WHERE seq = NEW.seq AND ready = 1;
END;

CREATE TRIGGER main.dispatch_moving_ends AFTER DELETE ON dispatch_moving
BEGIN
  UPDATE dispatch_outbox SET ready = 1
  WHERE seq = OLD.seq
    AND ready = 0
    AND (SELECT may_go FROM dispatch_turn t WHERE t.seq = dispatch_outbox.seq);
END;

-- The filters of a hold never change. Otherwise the dispatches that it stopped would stay stopped.
CREATE TRIGGER main.dispatch_hold_is_written_once
BEFORE UPDATE OF id, deliver_to, kind, ordering_key ON dispatch_holds
BEGIN
  SELECT RAISE(ABORT, 'dispatch: what a hold names is written once; resume it and hold anew');
END;

-- A hold ends, and its dispatches may go if nothing else stops them.
CREATE TRIGGER main.dispatch_hold_is_over AFTER DELETE ON dispatch_holds
BEGIN
  UPDATE dispatch_outbox SET ready = 1
  WHERE OLD.ordering_key IS NOT NULL
    AND seq IN (
      SELECT seq FROM dispatch_outbox INDEXED BY dispatch_line
      WHERE ordering_key = OLD.ordering_key
        AND ordering_key IS NOT NULL
        AND status IN ('pending', 'delivering')
        AND ready = 0)
    AND (SELECT may_go FROM dispatch_turn t WHERE t.seq = dispatch_outbox.seq);
  UPDATE dispatch_outbox SET ready = 1
  WHERE OLD.ordering_key IS NULL
    AND seq IN (
      SELECT seq FROM dispatch_outbox INDEXED BY dispatch_due
      WHERE status IN ('pending', 'delivering')
        AND ready = 0
        AND (OLD.deliver_to IS NULL OR deliver_to = OLD.deliver_to)
        AND (OLD.kind IS NULL OR kind = OLD.kind))
    AND (SELECT may_go FROM dispatch_turn t WHERE t.seq = dispatch_outbox.seq);
END;


-- 4. Destinations and their circuits

-- One row for each destination.
--
--   due_at         when its first ready dispatch is due; null if it has none
--   flight         how many live claims it has, as of its last move. The next claim subtracts those
--                  whose leases have ended since
--   failures       how many attempts have failed since the last success
--   failing_since  when the first of them failed
--   failed_at      when the last of them failed
--   opened_at      when its circuit opened, which may be many cooldowns ago
--   open_until     when the cooldown ends; null if the circuit is closed. After the cooldown, the
--                  circuit lets one claim at a time through, as a probe
--   wake_at        when its first ready dispatch is due and the cooldown is over
--   paced_until    with `dispatch.pace`: the earliest time of the next start
--   paced_s        the last start on the machine's monotonic clock, which nobody can set
--   paced_boot     the boot from which that clock counts
--   next_at        the later of `wake_at` and `paced_until`: when a claim may find something
CREATE TABLE main.dispatch_destinations (
  deliver_to TEXT NOT NULL PRIMARY KEY,
  due_at REAL,
  flight INTEGER NOT NULL DEFAULT 0,
  failures INTEGER NOT NULL DEFAULT 0,
  failed_at REAL,
  opened_at REAL,
  open_until REAL,
  wake_at REAL AS (max(due_at, coalesce(open_until, due_at))),
  failing_since REAL,
  paced_until REAL,
  paced_boot TEXT,
  paced_s REAL,
  next_at REAL AS (max(wake_at, coalesce(paced_until, wake_at))),

  CONSTRAINT failures_is_not_negative CHECK (failures >= 0)
) STRICT, WITHOUT ROWID;

-- This counts the claims of a destination. Runners limit their number, so counting them is cheap.
CREATE INDEX main.dispatch_flight ON dispatch_outbox (deliver_to, next_attempt_at)
  WHERE status = 'delivering';

-- The order in which destinations get a free slot: the one with the fewest claims first, then the
-- one that has waited longest.
CREATE INDEX main.dispatch_wake ON dispatch_destinations (flight, next_at);

-- These find open circuits by their end, by their beginning, and by the length of their cooldown.
-- The last one finds cooldowns that are longer than the settings now allow.
CREATE INDEX main.dispatch_open ON dispatch_destinations (open_until)
  WHERE open_until IS NOT NULL;
CREATE INDEX main.dispatch_opened ON dispatch_destinations (opened_at, deliver_to)
  WHERE open_until IS NOT NULL;
CREATE INDEX main.dispatch_cooldown ON dispatch_destinations (open_until - failed_at)
  WHERE open_until IS NOT NULL;

-- This finds the destinations with a pace.
CREATE INDEX main.dispatch_paced ON dispatch_destinations (paced_until)
  WHERE paced_until IS NOT NULL;

-- A dispatch enters, moves or is deleted: these triggers update `due_at` and `flight` of its
-- destination.
CREATE TRIGGER main.dispatch_due_enters AFTER INSERT ON dispatch_outbox
BEGIN
  INSERT INTO dispatch_destinations (deliver_to, due_at, flight)
  SELECT
    NEW.deliver_to,
    min(next_attempt_at),
    (
      SELECT count(*) FROM dispatch_outbox INDEXED BY dispatch_flight
      WHERE deliver_to = NEW.deliver_to
        AND status = 'delivering'
        AND next_attempt_at > NEW.updated_at
    )
  FROM dispatch_outbox INDEXED BY dispatch_ready
  WHERE deliver_to = NEW.deliver_to AND status IN ('pending', 'delivering') AND ready = 1
  ON CONFLICT (deliver_to) DO UPDATE SET due_at = excluded.due_at, flight = excluded.flight
  WHERE due_at IS NOT excluded.due_at OR flight <> excluded.flight;
END;

CREATE TRIGGER main.dispatch_due_moves
AFTER UPDATE OF status, next_attempt_at, ready ON dispatch_outbox
BEGIN
  INSERT INTO dispatch_destinations (deliver_to, due_at, flight)
  SELECT
    NEW.deliver_to,
    min(next_attempt_at),
    (
      SELECT count(*) FROM dispatch_outbox INDEXED BY dispatch_flight
      WHERE deliver_to = NEW.deliver_to
        AND status = 'delivering'
        AND next_attempt_at > NEW.updated_at
    )
  FROM dispatch_outbox INDEXED BY dispatch_ready
  WHERE deliver_to = NEW.deliver_to AND status IN ('pending', 'delivering') AND ready = 1
  ON CONFLICT (deliver_to) DO UPDATE SET due_at = excluded.due_at, flight = excluded.flight
  WHERE due_at IS NOT excluded.due_at OR flight <> excluded.flight;
END;

CREATE TRIGGER main.dispatch_due_leaves AFTER DELETE ON dispatch_outbox
WHEN OLD.status IN ('pending', 'delivering')
BEGIN
  INSERT INTO dispatch_destinations (deliver_to, due_at, flight)
  SELECT
    OLD.deliver_to,
    min(next_attempt_at),
    (
      SELECT count(*) FROM dispatch_outbox INDEXED BY dispatch_flight
      WHERE deliver_to = OLD.deliver_to
        AND status = 'delivering'
        AND next_attempt_at > OLD.updated_at
    )
  FROM dispatch_outbox INDEXED BY dispatch_ready
  WHERE deliver_to = OLD.deliver_to AND status IN ('pending', 'delivering') AND ready = 1
  ON CONFLICT (deliver_to) DO UPDATE SET due_at = excluded.due_at, flight = excluded.flight
  WHERE due_at IS NOT excluded.due_at OR flight <> excluded.flight;
END;


-- 5. Figures that are cheap to read
--
-- Triggers update the counters, in the statement that makes the move. None of these triggers reads
-- what another one writes.

-- One row of numbers.
--
--   pending ... expired   how many dispatches have this status now
--   open_circuits         how many circuits are open now, including those after their cooldown
--   claims                how many claims there have been
--   lag_sum_s             the sum of their delays after the due time, in seconds
--   lag_100ms ... lag_1d  how many claims were at most this late
--   expired_ever          how many dispatches have expired; the runner that ends them counts them
--   seen_until            a person knows of all deaths until then, so `status` does not report them
--   pending_sampled       how many were pending at the end of the latest minute in dispatch_samples
CREATE TABLE main.dispatch_figures (
  one INTEGER PRIMARY KEY DEFAULT 1,
  pending INTEGER NOT NULL DEFAULT 0,
  delivering INTEGER NOT NULL DEFAULT 0,
  delivered INTEGER NOT NULL DEFAULT 0,
  acked INTEGER NOT NULL DEFAULT 0,
  dead_letter INTEGER NOT NULL DEFAULT 0,
  expired INTEGER NOT NULL DEFAULT 0,
  open_circuits INTEGER NOT NULL DEFAULT 0,
  claims INTEGER NOT NULL DEFAULT 0,
  lag_sum_s REAL NOT NULL DEFAULT 0,
  lag_100ms INTEGER NOT NULL DEFAULT 0,
  lag_500ms INTEGER NOT NULL DEFAULT 0,
  lag_1s INTEGER NOT NULL DEFAULT 0,
  lag_5s INTEGER NOT NULL DEFAULT 0,
  lag_15s INTEGER NOT NULL DEFAULT 0,
  lag_1m INTEGER NOT NULL DEFAULT 0,
  lag_5m INTEGER NOT NULL DEFAULT 0,
  lag_15m INTEGER NOT NULL DEFAULT 0,
  lag_1h INTEGER NOT NULL DEFAULT 0,
  lag_6h INTEGER NOT NULL DEFAULT 0,
  lag_1d INTEGER NOT NULL DEFAULT 0,
  expired_ever INTEGER NOT NULL DEFAULT 0,
  seen_until REAL,
  pending_sampled INTEGER NOT NULL DEFAULT 0,

  CONSTRAINT there_is_one_row CHECK (one = 1)
) STRICT;
INSERT INTO main.dispatch_figures (one) VALUES (1);

-- Counters by kind and reason.
--
--   kind     '' for all kinds after the first hundred, and for counters of all kinds together
--   name     attempts: how many have ended; dead_letters: how many dispatches have died; both only
--            rise. dead: how many dead letters there are now, of all kinds
--   reason   a reason code; for attempts also `lost`
CREATE TABLE main.dispatch_counters (
  kind TEXT NOT NULL,
  name TEXT NOT NULL,
  reason TEXT NOT NULL,
  n INTEGER NOT NULL,
  PRIMARY KEY (kind, name, reason),

  CONSTRAINT name_is_known CHECK (name IN ('attempts', 'dead_letters', 'dead'))
) STRICT, WITHOUT ROWID;

-- The first hundred kinds, which have counters of their own.
CREATE TABLE main.dispatch_kinds (kind TEXT NOT NULL PRIMARY KEY) STRICT, WITHOUT ROWID;

-- A new counter, which is rare. If there are a hundred other kinds already, its value is added to
-- the counter of the kind ''.
CREATE TRIGGER main.dispatch_counts_kind AFTER INSERT ON dispatch_counters
WHEN NEW.kind <> ''
BEGIN
  INSERT INTO dispatch_kinds (kind)
  SELECT NEW.kind
  WHERE (SELECT count(*) FROM dispatch_kinds) < 100
  ON CONFLICT (kind) DO NOTHING;
  INSERT INTO dispatch_counters (kind, name, reason, n)
  SELECT '', NEW.name, NEW.reason, NEW.n
  WHERE NOT EXISTS (SELECT 1 FROM dispatch_kinds WHERE kind = NEW.kind)
  ON CONFLICT (kind, name, reason) DO UPDATE SET n = n + excluded.n;
  DELETE FROM dispatch_counters
  WHERE kind = NEW.kind
    AND name = NEW.name
    AND reason = NEW.reason
    AND NOT EXISTS (SELECT 1 FROM dispatch_kinds WHERE kind = NEW.kind);
END;

-- A dispatch enters.
CREATE TRIGGER main.dispatch_counts_enter AFTER INSERT ON dispatch_outbox
BEGIN
  UPDATE dispatch_figures SET pending = pending + 1 WHERE one = 1;
END;

-- A dispatch is claimed. The delay counts from its due time, or from the end of the lease before.
CREATE TRIGGER main.dispatch_counts_claim AFTER UPDATE OF status, attempt ON dispatch_outbox
WHEN NEW.status = 'delivering'
BEGIN
  UPDATE dispatch_figures
  SET
    pending = pending - (OLD.status = 'pending'),
    delivering = delivering + (OLD.status <> 'delivering'),
    claims = claims + 1,
    lag_sum_s = lag_sum_s + max(0, NEW.updated_at - OLD.next_attempt_at),
    lag_100ms = lag_100ms + (NEW.updated_at - OLD.next_attempt_at <= 0.1),
    lag_500ms = lag_500ms + (NEW.updated_at - OLD.next_attempt_at <= 0.5),
    lag_1s = lag_1s + (NEW.updated_at - OLD.next_attempt_at <= 1),
    lag_5s = lag_5s + (NEW.updated_at - OLD.next_attempt_at <= 5),
    lag_15s = lag_15s + (NEW.updated_at - OLD.next_attempt_at <= 15),
    lag_1m = lag_1m + (NEW.updated_at - OLD.next_attempt_at <= 60),
    lag_5m = lag_5m + (NEW.updated_at - OLD.next_attempt_at <= 300),
    lag_15m = lag_15m + (NEW.updated_at - OLD.next_attempt_at <= 900),
    lag_1h = lag_1h + (NEW.updated_at - OLD.next_attempt_at <= 3600),
    lag_6h = lag_6h + (NEW.updated_at - OLD.next_attempt_at <= 21600),
    lag_1d = lag_1d + (NEW.updated_at - OLD.next_attempt_at <= 86400)
  WHERE one = 1;
END;

-- Every other move changes the status.
CREATE TRIGGER main.dispatch_counts_move AFTER UPDATE OF status, attempt ON dispatch_outbox
WHEN NEW.status <> 'delivering'
BEGIN
  UPDATE dispatch_figures
  SET
    pending = pending + (NEW.status = 'pending') - (OLD.status = 'pending'),
    delivering = delivering - (OLD.status = 'delivering'),
    delivered = delivered + (NEW.status = 'delivered'),
    acked = acked + (NEW.status = 'acked'),
    dead_letter = dead_letter + (NEW.status = 'dead_letter') - (OLD.status = 'dead_letter'),
    expired = expired + (NEW.status = 'expired') - (OLD.status = 'expired')
  WHERE one = 1;
END;

-- An attempt ends. It is `lost` if its lease ended without an outcome. Then another claim took the
-- dispatch over, or the dispatch expired, or another runner found that it was the last attempt.
CREATE TRIGGER main.dispatch_counts_end AFTER UPDATE OF status, attempt ON dispatch_outbox
WHEN OLD.status = 'delivering'
BEGIN
  INSERT INTO dispatch_counters (kind, name, reason, n)
  VALUES (
    NEW.kind,
    'attempts',
    CASE
      WHEN NEW.status IN ('delivering', 'expired')
        OR (NEW.reason_code = 'dispatch.dead_letter.max_attempts' AND NEW.actor <> OLD.actor)
        THEN 'lost'
      ELSE NEW.reason_code
    END,
    1)
  ON CONFLICT (kind, name, reason) DO UPDATE SET n = n + 1;
END;

-- A dispatch dies, or an operator puts a dead one back. Both are rare, so they share a trigger:
-- each trigger costs time even if its WHEN is false.
CREATE TRIGGER main.dispatch_counts_dead AFTER UPDATE OF status, attempt ON dispatch_outbox
WHEN 'dead_letter' IN (OLD.status, NEW.status)
BEGIN
  UPDATE dispatch_counters SET n = n - 1
  WHERE OLD.status = 'dead_letter' AND kind = '' AND name = 'dead' AND reason = OLD.reason_code;
  INSERT INTO dispatch_counters (kind, name, reason, n)
  SELECT NEW.kind, 'dead_letters', NEW.reason_code, 1
  WHERE NEW.status = 'dead_letter'
  ON CONFLICT (kind, name, reason) DO UPDATE SET n = n + 1;
  INSERT INTO dispatch_counters (kind, name, reason, n)
  SELECT '', 'dead', NEW.reason_code, 1
  WHERE NEW.status = 'dead_letter'
  ON CONFLICT (kind, name, reason) DO UPDATE SET n = n + 1;
END;

-- A dispatch is deleted.
CREATE TRIGGER main.dispatch_counts_leave AFTER DELETE ON dispatch_outbox
BEGIN
  UPDATE dispatch_figures
  SET
    pending = pending - (OLD.status = 'pending'),
    delivering = delivering - (OLD.status = 'delivering'),
    delivered = delivered - (OLD.status = 'delivered'),
    acked = acked - (OLD.status = 'acked'),
    dead_letter = dead_letter - (OLD.status = 'dead_letter'),
    expired = expired - (OLD.status = 'expired')
  WHERE one = 1;
END;

-- A dead or claimed dispatch is deleted. If it was claimed, its attempt is lost.
CREATE TRIGGER main.dispatch_counts_leave_undone AFTER DELETE ON dispatch_outbox
WHEN OLD.status IN ('delivering', 'dead_letter')
BEGIN
  UPDATE dispatch_counters SET n = n - 1
  WHERE OLD.status = 'dead_letter' AND kind = '' AND name = 'dead' AND reason = OLD.reason_code;
  INSERT INTO dispatch_counters (kind, name, reason, n)
  SELECT OLD.kind, 'attempts', 'lost', 1
  WHERE OLD.status = 'delivering'
  ON CONFLICT (kind, name, reason) DO UPDATE SET n = n + 1;
END;

-- A circuit opens or closes. New destinations have a closed one.
CREATE TRIGGER main.dispatch_counts_circuit AFTER UPDATE OF open_until ON dispatch_destinations
WHEN (OLD.open_until IS NULL) <> (NEW.open_until IS NULL)
BEGIN
  UPDATE dispatch_figures
  SET open_circuits = open_circuits + (NEW.open_until IS NOT NULL) - (OLD.open_until IS NOT NULL)
  WHERE one = 1;
  UPDATE dispatch_destinations
  SET opened_at = CASE
    WHEN NEW.open_until IS NOT NULL THEN coalesce(NEW.failed_at, NEW.open_until)
  END
  WHERE deliver_to = NEW.deliver_to;
END;

-- A destination with an open circuit is deleted.
CREATE TRIGGER main.dispatch_counts_circuit_leaves AFTER DELETE ON dispatch_destinations
WHEN OLD.open_until IS NOT NULL
BEGIN
  UPDATE dispatch_figures SET open_circuits = open_circuits - 1 WHERE one = 1;
END;


-- The runners of this database: each `run` since its first commit, and the latest `run --once`.
--
--   holder     host, PID namespace, PID and start time of the process
--   once       1 for `run --once`
--   since      when it began
--   claimed    `run --once`: 1 if anything was due
--   ended_at   `run`: when it ended; null while it runs, or if it was killed
--   version    the version of the program
--   path       the directories in which it looks for commands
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

-- Running totals from the start of each minute in which something happened. The difference between
-- two rows happened in the minute of the first one.
--
--   at          a whole minute, in epoch seconds; after a day, one row stays for each quarter of an
--               hour
--   delivered   attempts that succeeded
--   failed      attempts that failed
--   died        dispatches that died
--   expired     dispatches that were not delivered in time
--   waiting     dispatches that were pending at the end of the previous row's period
CREATE TABLE main.dispatch_samples (
  at INTEGER NOT NULL PRIMARY KEY,
  delivered INTEGER NOT NULL,
  failed INTEGER NOT NULL,
  died INTEGER NOT NULL,
  expired INTEGER NOT NULL,
  waiting INTEGER NOT NULL DEFAULT 0
) STRICT;


-- 6. Memory that outlives a process

-- The notices that people got, for all runners together: when a trouble begins, hourly while it
-- lasts, and when it ends.
CREATE TABLE main.dispatch_told (
  topic TEXT NOT NULL PRIMARY KEY,
  text TEXT NOT NULL,
  since REAL NOT NULL,
  told_at REAL NOT NULL
) STRICT, WITHOUT ROWID;

-- The messages that a consumer has handled, so that it handles each only once. A failure deletes
-- the entry. If the process of an unfinished entry has ended, another one may take it over.
--
--   dispatch_id   a dispatch of this database or of another one
--   begun_boot    with `begun_s`: when the work began, on the machine's monotonic clock
--   holder        the process at work: host, PID namespace, PID and start time
--   token         the random proof of being at work, new with every beginning
--   done_at       when the work succeeded; null if a process is at work, or died
CREATE TABLE main.dispatch_inbox (
  consumer TEXT NOT NULL,
  dispatch_id TEXT NOT NULL,
  begun_at REAL NOT NULL,
  begun_boot TEXT,
  begun_s REAL,
  holder TEXT,
  token TEXT,
  done_at REAL,
  PRIMARY KEY (consumer, dispatch_id),

  CONSTRAINT consumer_is_not_empty CHECK (consumer <> ''),
  CONSTRAINT consumer_has_no_nul CHECK (instr(consumer, char(0)) = 0),
  CONSTRAINT consumer_has_at_most_255_bytes CHECK (length(CAST(consumer AS BLOB)) <= 255),
  CONSTRAINT dispatch_id_is_32_hex_digits
    CHECK (length(CAST(dispatch_id AS BLOB)) = 32 AND dispatch_id NOT GLOB '*[^0-9a-f]*'),
  CONSTRAINT token_if_and_only_if_not_done CHECK ((token IS NULL) = (done_at IS NOT NULL)),
  CONSTRAINT holder_if_and_only_if_not_done CHECK ((holder IS NULL) = (done_at IS NOT NULL)),
  CONSTRAINT begun_at_is_finite CHECK (abs(begun_at) <= 1e15),
  CONSTRAINT done_at_is_finite CHECK (abs(done_at) <= 1e15)
) STRICT, WITHOUT ROWID;

-- This finds the oldest entries, for retention.
CREATE INDEX main.dispatch_inbox_age ON dispatch_inbox (coalesce(done_at, begun_at));


-- 7. The SQL view dispatch_enqueue: any language can enqueue
--
-- INSERT INTO dispatch_enqueue enters a dispatch in the caller's transaction. It makes the same row
-- and the same envelope as the library, byte for byte. It also refuses what the library refuses,
-- with the name of the field and in every conflict mode. The limits are those of
-- src/core/request.ts; tests compare them.

-- A SELECT shows the requests again. The body is read from the envelope, where it is the last
-- member. `not_before` is not stored, so it is null.
CREATE VIEW main.dispatch_enqueue AS
SELECT
  id, kind, deliver_to,
  CASE WHEN instr(payload, ',"body":') > 0
    THEN substr(
      payload, instr(payload, ',"body":') + 8, length(payload) - instr(payload, ',"body":') - 8)
  END AS body,
  dedup_key, ack_required, max_attempts, expires_at, NULL AS not_before, ordering_key,
  session_id, schedule_run_id,
  CASE WHEN json_valid(payload) THEN json_extract(payload, '$.emitter_role') END AS emitter_role,
  tenant_id, user_id, user_roles, correlation_id
FROM dispatch_outbox;

-- A step between the view and the table. It gets IDs, tokens and the time as values of a row, so
-- that each is computed once. SQLite may compute an expression of a subquery twice; then column and
-- envelope would have different IDs.
CREATE VIEW main.dispatch_entry AS
SELECT
  NULL AS id, NULL AS signal_id, NULL AS ack_token, NULL AS ms, NULL AS kind, NULL AS deliver_to,
  NULL AS body, NULL AS dedup_key, NULL AS max_attempts, NULL AS expires_at, NULL AS not_before,
  NULL AS ordering_key, NULL AS session_id, NULL AS schedule_run_id, NULL AS emitter_role,
  NULL AS tenant_id, NULL AS user_id, NULL AS user_roles, NULL AS correlation_id
WHERE 0;

-- Checks texts that are not plain ASCII, and refuses those that are not valid UTF-8. Readers would
-- replace the wrong bytes, and two keys could become the same. The check reads each character (1 us
-- a byte).
CREATE VIEW main.dispatch_utf8 AS SELECT NULL AS field, NULL AS value WHERE 0;

-- `i` is a position in the text. Each step skips a run of common ASCII characters, some letters of
-- two or three bytes, or a single character. If there is no valid character, `i` becomes null.
CREATE TRIGGER main.dispatch_utf8_checks INSTEAD OF INSERT ON dispatch_utf8
BEGIN
  SELECT CASE NEW.field
    WHEN 'kind' THEN RAISE(ABORT, 'dispatch: kind is not valid UTF-8')
    WHEN 'deliver_to' THEN RAISE(ABORT, 'dispatch: deliver_to is not valid UTF-8')
    WHEN 'dedup_key' THEN RAISE(ABORT, 'dispatch: dedup_key is not valid UTF-8')
    WHEN 'ordering_key' THEN RAISE(ABORT, 'dispatch: ordering_key is not valid UTF-8')
    WHEN 'session_id' THEN RAISE(ABORT, 'dispatch: session_id is not valid UTF-8')
    WHEN 'schedule_run_id' THEN RAISE(ABORT, 'dispatch: schedule_run_id is not valid UTF-8')
    WHEN 'emitter_role' THEN RAISE(ABORT, 'dispatch: emitter_role is not valid UTF-8')
    WHEN 'tenant_id' THEN RAISE(ABORT, 'dispatch: tenant_id is not valid UTF-8')
    WHEN 'user_id' THEN RAISE(ABORT, 'dispatch: user_id is not valid UTF-8')
    WHEN 'user_roles' THEN RAISE(ABORT, 'dispatch: user_roles is not valid UTF-8')
    WHEN 'correlation_id' THEN RAISE(ABORT, 'dispatch: correlation_id is not valid UTF-8')
    WHEN 'body' THEN RAISE(ABORT, 'dispatch: body is not valid UTF-8')
  END
  WHERE EXISTS (
    WITH RECURSIVE at (i) AS (
      SELECT 1
      UNION ALL
      SELECT i + CASE
        WHEN substr(CAST(NEW.value AS BLOB), i, 1) < x'80'
          THEN max(
            1,
            length(CAST(substr(CAST(NEW.value AS BLOB), i, 64) AS TEXT))
              - length(ltrim(
                CAST(substr(CAST(NEW.value AS BLOB), i, 64) AS TEXT),
                ' etaoinsrhdlucmfywgpbvkxqjz,."0123456789:-_{}[]/')))
        WHEN hex(substr(CAST(NEW.value AS BLOB), i, 12))
          GLOB 'E[1-9A-CEF][89AB]?[89AB]?E[1-9A-CEF][89AB]?[89AB]?E[1-9A-CEF][89AB]?[89AB]?E[1-9A-CEF][89AB]?[89AB]?'
          THEN 12
        WHEN hex(substr(CAST(NEW.value AS BLOB), i, 8))
          GLOB 'D?[89AB]?D?[89AB]?D?[89AB]?D?[89AB]?'
          THEN 8
        WHEN hex(substr(CAST(NEW.value AS BLOB), i, 2)) GLOB 'C[2-9A-F][89AB]?' THEN 2
        WHEN hex(substr(CAST(NEW.value AS BLOB), i, 2)) GLOB 'D?[89AB]?' THEN 2
        WHEN hex(substr(CAST(NEW.value AS BLOB), i, 3)) GLOB 'E[1-9A-CEF][89AB]?[89AB]?' THEN 3
        WHEN hex(substr(CAST(NEW.value AS BLOB), i, 3)) GLOB 'E0[AB]?[89AB]?' THEN 3
        WHEN hex(substr(CAST(NEW.value AS BLOB), i, 3)) GLOB 'ED[89]?[89AB]?' THEN 3
        WHEN hex(substr(CAST(NEW.value AS BLOB), i, 4)) GLOB 'F[1-3][89AB]?[89AB]?[89AB]?' THEN 4
        WHEN hex(substr(CAST(NEW.value AS BLOB), i, 4)) GLOB 'F0[9AB]?[89AB]?[89AB]?' THEN 4
        WHEN hex(substr(CAST(NEW.value AS BLOB), i, 4)) GLOB 'F48?[89AB]?[89AB]?' THEN 4
      END
      FROM at
      WHERE i <= length(CAST(NEW.value AS BLOB)))
    SELECT 1 FROM at WHERE i IS NULL);
END;

-- Checks names without a visible ASCII character, which are rare. It refuses those that show
-- nothing: only white space and characters that Unicode calls ignorable. src/core/text.ts has the
-- same rule, and a test compares the two.
CREATE VIEW main.dispatch_blank AS SELECT NULL AS field, NULL AS value WHERE 0;

CREATE TRIGGER main.dispatch_blank_refuses INSTEAD OF INSERT ON dispatch_blank
BEGIN
  SELECT CASE NEW.field
    WHEN 'kind' THEN RAISE(ABORT, 'dispatch: kind is blank')
    WHEN 'deliver_to' THEN RAISE(ABORT, 'dispatch: deliver_to is blank')
    WHEN 'dedup_key' THEN RAISE(ABORT, 'dispatch: dedup_key is blank')
    WHEN 'ordering_key' THEN RAISE(ABORT, 'dispatch: ordering_key is blank')
  END
  WHERE NEW.value NOT GLOB '*[^'
    || char(9) || '-' || char(13)
    || char(32, 133, 160, 173, 847, 1564, 4447, 4448, 5760, 6068, 6069)
    || char(6155) || '-' || char(6159)
    || char(8192) || '-' || char(8207)
    || char(8232) || '-' || char(8239)
    || char(8287) || '-' || char(8303)
    || char(10240, 12288, 12644)
    || char(65024) || '-' || char(65039)
    || char(65279, 65440)
    || char(65520) || '-' || char(65528)
    || char(113824) || '-' || char(113827)
    || char(119155) || '-' || char(119162)
    || char(917504) || '-' || char(921599)
    || ']*';
END;

-- Checks a request field by field, and enters it. If its dedup key exists, the first dispatch
-- stays, and the producer is not told. Some checks need an explanation:
--
-- * Nesting: a body can only be nested too deeply if it has enough brackets and enough text. Only
--   then is it taken apart.
-- * Escaped halves of a character (`\ud800` to `\udfff`): `text` is the body in lower case, without
--   escaped backslashes. The patterns find a high half without a low half after it. If there is
--   none, different numbers of high and low halves mean that a low half stands alone.
-- * Roles: a list that is too long is cut at the last comma within the limit. rtrim removes all
--   characters after that comma.
CREATE TRIGGER main.dispatch_enqueue_enters INSTEAD OF INSERT ON dispatch_enqueue
BEGIN
  SELECT CASE
    WHEN NEW.id IS NULL THEN NULL
    WHEN typeof(NEW.id) <> 'text'
      OR length(CAST(NEW.id AS BLOB)) <> 32
      OR NEW.id GLOB '*[^0-9a-f]*'
      THEN RAISE(ABORT, 'dispatch: id is not 32 lower-case hex digits')
  END;
  SELECT CASE
    WHEN NEW.kind IS NULL THEN RAISE(ABORT, 'dispatch: kind is missing')
    WHEN typeof(NEW.kind) <> 'text' THEN RAISE(ABORT, 'dispatch: kind is not a text')
    WHEN NEW.kind = '' THEN RAISE(ABORT, 'dispatch: kind is empty')
    WHEN instr(CAST(NEW.kind AS BLOB), x'00')
      THEN RAISE(ABORT, 'dispatch: kind holds a NUL character')
    WHEN length(CAST(NEW.kind AS BLOB)) > 255
      THEN RAISE(ABORT, 'dispatch: kind has more than 255 bytes')
  END;
  SELECT CASE
    WHEN NEW.deliver_to IS NULL THEN RAISE(ABORT, 'dispatch: deliver_to is missing')
    WHEN typeof(NEW.deliver_to) <> 'text' THEN RAISE(ABORT, 'dispatch: deliver_to is not a text')
    WHEN NEW.deliver_to = '' THEN RAISE(ABORT, 'dispatch: deliver_to is empty')
    WHEN instr(CAST(NEW.deliver_to AS BLOB), x'00')
      THEN RAISE(ABORT, 'dispatch: deliver_to holds a NUL character')
    WHEN length(CAST(NEW.deliver_to AS BLOB)) > 8192
      THEN RAISE(ABORT, 'dispatch: deliver_to has more than 8192 bytes')
  END;
  SELECT CASE
    WHEN NEW.dedup_key IS NULL THEN NULL
    WHEN typeof(NEW.dedup_key) <> 'text' THEN RAISE(ABORT, 'dispatch: dedup_key is not a text')
    WHEN NEW.dedup_key = '' THEN RAISE(ABORT, 'dispatch: dedup_key is empty')
    WHEN instr(CAST(NEW.dedup_key AS BLOB), x'00')
      THEN RAISE(ABORT, 'dispatch: dedup_key holds a NUL character')
    WHEN length(CAST(NEW.dedup_key AS BLOB)) > 1024
      THEN RAISE(ABORT, 'dispatch: dedup_key has more than 1024 bytes')
  END;
  SELECT CASE
    WHEN NEW.ordering_key IS NULL THEN NULL
    WHEN typeof(NEW.ordering_key) <> 'text'
      THEN RAISE(ABORT, 'dispatch: ordering_key is not a text')
    WHEN NEW.ordering_key = '' THEN RAISE(ABORT, 'dispatch: ordering_key is empty')
    WHEN instr(CAST(NEW.ordering_key AS BLOB), x'00')
      THEN RAISE(ABORT, 'dispatch: ordering_key holds a NUL character')
    WHEN length(CAST(NEW.ordering_key AS BLOB)) > 1024
      THEN RAISE(ABORT, 'dispatch: ordering_key has more than 1024 bytes')
  END;
  SELECT CASE
    WHEN NEW.session_id IS NULL THEN NULL
    WHEN typeof(NEW.session_id) <> 'text' THEN RAISE(ABORT, 'dispatch: session_id is not a text')
    WHEN NEW.session_id = '' THEN RAISE(ABORT, 'dispatch: session_id is empty')
    WHEN instr(CAST(NEW.session_id AS BLOB), x'00')
      THEN RAISE(ABORT, 'dispatch: session_id holds a NUL character')
    WHEN length(CAST(NEW.session_id AS BLOB)) > 255
      THEN RAISE(ABORT, 'dispatch: session_id has more than 255 bytes')
  END;
  SELECT CASE
    WHEN NEW.schedule_run_id IS NULL THEN NULL
    WHEN typeof(NEW.schedule_run_id) <> 'text'
      THEN RAISE(ABORT, 'dispatch: schedule_run_id is not a text')
    WHEN NEW.schedule_run_id = '' THEN RAISE(ABORT, 'dispatch: schedule_run_id is empty')
    WHEN instr(CAST(NEW.schedule_run_id AS BLOB), x'00')
      THEN RAISE(ABORT, 'dispatch: schedule_run_id holds a NUL character')
    WHEN length(CAST(NEW.schedule_run_id AS BLOB)) > 255
      THEN RAISE(ABORT, 'dispatch: schedule_run_id has more than 255 bytes')
  END;
  SELECT CASE
    WHEN NEW.emitter_role IS NULL THEN NULL
    WHEN typeof(NEW.emitter_role) <> 'text'
      THEN RAISE(ABORT, 'dispatch: emitter_role is not a text')
    WHEN NEW.emitter_role = '' THEN RAISE(ABORT, 'dispatch: emitter_role is empty')
    WHEN instr(CAST(NEW.emitter_role AS BLOB), x'00')
      THEN RAISE(ABORT, 'dispatch: emitter_role holds a NUL character')
    WHEN length(CAST(NEW.emitter_role AS BLOB)) > 255
      THEN RAISE(ABORT, 'dispatch: emitter_role has more than 255 bytes')
  END;
  SELECT CASE
    WHEN NEW.tenant_id IS NULL THEN NULL
    WHEN typeof(NEW.tenant_id) <> 'text' THEN RAISE(ABORT, 'dispatch: tenant_id is not a text')
    WHEN NEW.tenant_id = '' THEN RAISE(ABORT, 'dispatch: tenant_id is empty')
    WHEN instr(CAST(NEW.tenant_id AS BLOB), x'00')
      THEN RAISE(ABORT, 'dispatch: tenant_id holds a NUL character')
    WHEN length(NEW.tenant_id) > 64
      THEN RAISE(ABORT, 'dispatch: tenant_id has more than 64 characters')
  END;
  SELECT CASE
    WHEN NEW.user_id IS NULL THEN NULL
    WHEN typeof(NEW.user_id) <> 'text' THEN RAISE(ABORT, 'dispatch: user_id is not a text')
    WHEN NEW.user_id = '' THEN RAISE(ABORT, 'dispatch: user_id is empty')
    WHEN instr(CAST(NEW.user_id AS BLOB), x'00')
      THEN RAISE(ABORT, 'dispatch: user_id holds a NUL character')
    WHEN length(NEW.user_id) > 64 THEN RAISE(ABORT, 'dispatch: user_id has more than 64 characters')
  END;
  SELECT CASE
    WHEN NEW.user_roles IS NULL THEN NULL
    WHEN typeof(NEW.user_roles) <> 'text' THEN RAISE(ABORT, 'dispatch: user_roles is not a text')
    WHEN NEW.user_roles = '' THEN RAISE(ABORT, 'dispatch: user_roles is empty')
    WHEN instr(CAST(NEW.user_roles AS BLOB), x'00')
      THEN RAISE(ABORT, 'dispatch: user_roles holds a NUL character')
    WHEN length(NEW.user_roles) > 512 AND substr(NEW.user_roles, 2, 512) NOT GLOB '*,*'
      THEN RAISE(ABORT, 'dispatch: user_roles begins with a role of more than 512 characters')
  END;
  SELECT CASE
    WHEN NEW.correlation_id IS NULL THEN NULL
    WHEN typeof(NEW.correlation_id) <> 'text'
      THEN RAISE(ABORT, 'dispatch: correlation_id is not a text')
    WHEN NEW.correlation_id = '' THEN RAISE(ABORT, 'dispatch: correlation_id is empty')
    WHEN instr(CAST(NEW.correlation_id AS BLOB), x'00')
      THEN RAISE(ABORT, 'dispatch: correlation_id holds a NUL character')
    WHEN length(NEW.correlation_id) > 64
      THEN RAISE(ABORT, 'dispatch: correlation_id has more than 64 characters')
  END;
  SELECT CASE
    WHEN NEW.ack_required IS NULL THEN NULL
    WHEN typeof(NEW.ack_required) NOT IN ('integer', 'real') OR NEW.ack_required NOT IN (0, 1)
      THEN RAISE(ABORT, 'dispatch: ack_required is neither 0 nor 1')
  END;
  SELECT CASE
    WHEN NEW.max_attempts IS NULL THEN NULL
    WHEN typeof(NEW.max_attempts) NOT IN ('integer', 'real')
      OR NEW.max_attempts <> CAST(NEW.max_attempts AS INTEGER)
      OR NEW.max_attempts NOT BETWEEN 1 AND 1000000
      THEN RAISE(ABORT, 'dispatch: max_attempts is not a whole number from 1 to 1000000')
  END;
  SELECT CASE
    WHEN NEW.not_before IS NULL THEN NULL
    WHEN typeof(NEW.not_before) NOT IN ('integer', 'real')
      OR NEW.not_before NOT BETWEEN 0 AND 253402300799
      THEN RAISE(ABORT, 'dispatch: not_before is not a time in epoch seconds between 1970 and 9999')
  END;
  SELECT CASE
    WHEN NEW.expires_at IS NULL THEN NULL
    WHEN typeof(NEW.expires_at) NOT IN ('integer', 'real')
      OR NEW.expires_at NOT BETWEEN 0 AND 253402300799
      THEN RAISE(ABORT, 'dispatch: expires_at is not a time in epoch seconds between 1970 and 9999')
    WHEN NEW.expires_at <= NEW.not_before
      THEN RAISE(ABORT, 'dispatch: expires_at does not lie after not_before')
  END;
  SELECT CASE
    WHEN NEW.body IS NULL THEN NULL
    WHEN typeof(NEW.body) <> 'text' THEN RAISE(ABORT, 'dispatch: body is not a text')
    WHEN length(CAST(NEW.body AS BLOB)) > 1048576
      THEN RAISE(ABORT, 'dispatch: body has more than 1048576 bytes')
    WHEN instr(CAST(NEW.body AS BLOB), x'00')
      THEN RAISE(ABORT, 'dispatch: body holds a NUL character')
    WHEN NOT json_valid(NEW.body) THEN RAISE(ABORT, 'dispatch: body is not JSON')
    WHEN substr(ltrim(NEW.body, ' ' || char(9, 10, 13)), 1, 1) <> '{'
      AND trim(NEW.body, ' ' || char(9, 10, 13)) <> 'null'
      THEN RAISE(ABORT, 'dispatch: body is not a JSON object')
  END;

  INSERT INTO dispatch_utf8 (field, value)
  SELECT 'body', NEW.body
  WHERE NEW.body GLOB '*[^' || char(1) || '-' || char(127) || ']*';
  INSERT INTO dispatch_utf8 (field, value)
  SELECT field, value
  FROM (
    SELECT 'kind' AS field, NEW.kind AS value
    UNION ALL SELECT 'deliver_to', NEW.deliver_to
    UNION ALL SELECT 'dedup_key', NEW.dedup_key
    UNION ALL SELECT 'ordering_key', NEW.ordering_key
    UNION ALL SELECT 'session_id', NEW.session_id
    UNION ALL SELECT 'schedule_run_id', NEW.schedule_run_id
    UNION ALL SELECT 'emitter_role', NEW.emitter_role
    UNION ALL SELECT 'tenant_id', NEW.tenant_id
    UNION ALL SELECT 'user_id', NEW.user_id
    UNION ALL SELECT 'user_roles', NEW.user_roles
    UNION ALL SELECT 'correlation_id', NEW.correlation_id)
  WHERE value GLOB '*[^' || char(1) || '-' || char(127) || ']*';

  SELECT RAISE(ABORT, 'dispatch: body is nested deeper than 512 levels')
  WHERE length(NEW.body) > 1024
    AND 2 * length(NEW.body)
      - length(replace(NEW.body, '{', ''))
      - length(replace(NEW.body, '[', '')) > 512
    AND EXISTS (
      WITH RECURSIVE level (depth, text) AS (
        SELECT 1, NEW.body
        UNION ALL
        SELECT depth + 1, part.value
        FROM level JOIN json_each(level.text) AS part
        WHERE part.type IN ('object', 'array')
          AND depth < 513
          AND length(part.value) >= 2 * (513 - depth))
      SELECT 1 FROM level WHERE depth = 513);
  SELECT RAISE(ABORT, 'dispatch: body has an escaped lone surrogate, half of a character')
  FROM (
    SELECT lower(replace(NEW.body, '\\', '__')) AS text
    WHERE instr(NEW.body, '\ud') OR instr(NEW.body, '\uD'))
  WHERE text GLOB '*\ud[89ab]??[^\]*'
    OR text GLOB '*\ud[89ab]??\[^u]*'
    OR text GLOB '*\ud[89ab]??\u[^d]*'
    OR text GLOB '*\ud[89ab]??\ud[^c-f]*'
    OR length(
        replace(replace(replace(replace(text, '\ud8', ''), '\ud9', ''), '\uda', ''), '\udb', ''))
      <> length(
        replace(replace(replace(replace(text, '\udc', ''), '\udd', ''), '\ude', ''), '\udf', ''));

  INSERT INTO dispatch_entry (
    id, signal_id, ack_token, ms, kind, deliver_to, body, dedup_key, max_attempts, expires_at,
    not_before, ordering_key, session_id, schedule_run_id, emitter_role, tenant_id, user_id,
    user_roles, correlation_id)
  SELECT
    coalesce(
      NEW.id,
      printf(
        '%012x',
        CAST(strftime('%s', 'now') AS INTEGER) * 1000
          + CAST(substr(strftime('%f', 'now'), 4) AS INTEGER))
        || '7' || substr(lower(hex(randomblob(2))), 2)
        || substr('89ab', 1 + (random() & 3), 1) || substr(lower(hex(randomblob(8))), 2)),
    lower(hex(randomblob(4)))
      || '-' || lower(hex(randomblob(2)))
      || '-4' || substr(lower(hex(randomblob(2))), 2)
      || '-' || substr('89ab', 1 + (random() & 3), 1) || substr(lower(hex(randomblob(2))), 2)
      || '-' || lower(hex(randomblob(6))),
    CASE WHEN NEW.ack_required THEN lower(hex(randomblob(16))) END,
    CAST(strftime('%s', 'now') AS INTEGER) * 1000
      + CAST(substr(strftime('%f', 'now'), 4) AS INTEGER),
    NEW.kind,
    NEW.deliver_to,
    coalesce(nullif(trim(NEW.body, ' ' || char(9, 10, 13)), 'null'), '{}'),
    NEW.dedup_key,
    coalesce(CAST(NEW.max_attempts AS INTEGER), 8),
    NEW.expires_at,
    NEW.not_before,
    NEW.ordering_key,
    NEW.session_id,
    NEW.schedule_run_id,
    NEW.emitter_role,
    NEW.tenant_id,
    NEW.user_id,
    CASE WHEN length(NEW.user_roles) > 512
      THEN substr(
        NEW.user_roles,
        1,
        length(rtrim(
          substr(NEW.user_roles, 1, 513),
          replace(substr(NEW.user_roles, 1, 513), ',', ''))) - 1)
      ELSE NEW.user_roles
    END,
    NEW.correlation_id
  WHERE NOT EXISTS (
    SELECT 1 FROM dispatch_outbox WHERE dedup_key = NEW.dedup_key AND dedup_key IS NOT NULL);
END;

-- Refuses names that show nothing. This trigger runs beside the one that enters the dispatch. If
-- either refuses, SQLite undoes the whole statement.
CREATE TRIGGER main.dispatch_enqueue_names INSTEAD OF INSERT ON dispatch_enqueue
BEGIN
  INSERT INTO dispatch_blank (field, value)
  SELECT field, value
  FROM (
    SELECT 'kind' AS field, NEW.kind AS value
    UNION ALL SELECT 'deliver_to', NEW.deliver_to
    UNION ALL SELECT 'dedup_key', NEW.dedup_key
    UNION ALL SELECT 'ordering_key', NEW.ordering_key)
  WHERE typeof(value) = 'text' AND length(value) > 0 AND value NOT GLOB '*[!-~]*';
END;

-- Makes the row and its envelope, and then checks that the row exists: under OR IGNORE, SQLite
-- skips a row that a CHECK refuses. `|| ''` makes a plain text of each value. Otherwise json_quote
-- would take the result of another JSON function for JSON, and not quote it.
CREATE TRIGGER main.dispatch_entry_enters INSTEAD OF INSERT ON dispatch_entry
BEGIN
  INSERT INTO dispatch_outbox (
    id, kind, deliver_to, payload, dedup_key, ordering_key, max_attempts, next_attempt_at,
    ack_required, ack_token, session_id, schedule_run_id, tenant_id, user_id, user_roles,
    correlation_id, created_at, expires_at, updated_at, reason_code, reason_summary, source, actor)
  VALUES (
    NEW.id,
    NEW.kind,
    NEW.deliver_to,
    '{"id":"' || NEW.signal_id
      || '","created_at":'
      || rtrim(rtrim(printf('%d.%03d', NEW.ms / 1000, NEW.ms % 1000), '0'), '.')
      || ',"metadata":{"lion_class":"lionagi.session.signal.DispatchSignal"},"data":null,"emitter_role":'
      || json_quote(NEW.emitter_role || '')
      || ',"schema_version":1,"dispatch_id":"' || NEW.id
      || '","kind":' || json_quote(NEW.kind || '')
      || ',"deliver_to":' || json_quote(NEW.deliver_to || '')
      || ',"attempt":0,"ack_token":' || json_quote(NEW.ack_token)
      || ',"body":' || NEW.body || '}',
    NEW.dedup_key,
    NEW.ordering_key,
    NEW.max_attempts,
    min(max(coalesce(NEW.not_before, 0), NEW.ms / 1000.0), coalesce(NEW.expires_at, 1e15)),
    NEW.ack_token IS NOT NULL,
    NEW.ack_token,
    NEW.session_id,
    NEW.schedule_run_id,
    NEW.tenant_id,
    NEW.user_id,
    NEW.user_roles,
    NEW.correlation_id,
    NEW.ms / 1000.0,
    NEW.expires_at,
    NEW.ms / 1000.0,
    'dispatch.pending.enqueued',
    'enqueued kind=' || NEW.kind,
    'system',
    'enqueue_dispatch');
  SELECT RAISE(ABORT, 'dispatch: the row was not written')
  WHERE NOT EXISTS (SELECT 1 FROM dispatch_outbox WHERE id = NEW.id);
END;


-- 8. The SQL view dispatch_handled: any language can handle a dispatch only once

-- A receiver marks a dispatch as handled with one INSERT, at the start of the transaction of its
-- own changes. Both commit together, and a second INSERT is refused. The consumer NULL means
-- `default`.
--
-- An entry that was begun and not completed blocks others for a day, because SQL cannot see whether
-- its process lives.
CREATE VIEW main.dispatch_handled AS
SELECT dispatch_id, consumer FROM dispatch_inbox WHERE done_at IS NOT NULL;

CREATE TRIGGER main.dispatch_handled_enters INSTEAD OF INSERT ON dispatch_handled
BEGIN
  SELECT CASE
    WHEN done_at IS NOT NULL THEN RAISE(ABORT, 'dispatch: this message is handled already')
    WHEN begun_at > CAST(strftime('%s', 'now') AS REAL) - 86400
      THEN RAISE(ABORT, 'dispatch: somebody else handles this message now')
  END
  FROM dispatch_inbox
  WHERE consumer = coalesce(NEW.consumer, 'default') AND dispatch_id = NEW.dispatch_id;
  DELETE FROM dispatch_inbox
  WHERE consumer = coalesce(NEW.consumer, 'default') AND dispatch_id = NEW.dispatch_id;
  INSERT INTO dispatch_inbox (consumer, dispatch_id, begun_at, done_at)
  SELECT coalesce(NEW.consumer, 'default'), NEW.dispatch_id, at, at
  FROM (SELECT CAST(strftime('%s', 'now') AS REAL) AS at);
  SELECT RAISE(ABORT, 'dispatch: the mark was not written')
  WHERE NOT EXISTS (
    SELECT 1 FROM dispatch_inbox
    WHERE consumer = coalesce(NEW.consumer, 'default') AND dispatch_id = NEW.dispatch_id);
END;
