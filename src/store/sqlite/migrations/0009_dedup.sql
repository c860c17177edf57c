-- Lets a newer message take over a dedup key and replace older ones.
--
--   dedup_released   0 while the message holds its dedup key; its own `seq` once it has given it up
--   replaced_by      the id of the message that replaced it
--   traceparent      the W3C trace context of the producer

ALTER TABLE main.dispatch_outbox ADD COLUMN dedup_released INTEGER NOT NULL DEFAULT 0;
ALTER TABLE main.dispatch_outbox ADD COLUMN replaced_by TEXT;
ALTER TABLE main.dispatch_outbox ADD COLUMN traceparent TEXT;

DROP TRIGGER main.dispatch_edges_gain_none;
INSERT INTO main.dispatch_edges (from_status, to_status, reason_code) VALUES
  ('pending', 'expired', 'dispatch.expired.replaced'),
  ('delivering', 'expired', 'dispatch.expired.replaced');
CREATE TRIGGER main.dispatch_edges_gain_none BEFORE INSERT ON dispatch_edges
BEGIN
  SELECT RAISE(ABORT, 'dispatch: the table of lawful moves is sealed');
END;

-- One message at a time holds a key. It sorts first, so older programs find it too.
DROP INDEX main.dispatch_dedup;
CREATE UNIQUE INDEX main.dispatch_dedup ON dispatch_outbox (dedup_key, dedup_released)
  WHERE dedup_key IS NOT NULL;

-- These two triggers change only in their last condition, which looks for the holder of the key.
DROP TRIGGER main.dispatch_never_replaces;
CREATE TRIGGER main.dispatch_never_replaces BEFORE INSERT ON dispatch_outbox
BEGIN
  SELECT RAISE(ABORT, 'dispatch: this seq is taken')
  WHERE EXISTS (SELECT 1 FROM dispatch_outbox WHERE seq = NEW.seq);
  SELECT RAISE(ABORT, 'dispatch: this id is taken')
  WHERE EXISTS (SELECT 1 FROM dispatch_outbox WHERE id = NEW.id);
  SELECT RAISE(ABORT, 'dispatch: this dedup_key is taken')
  WHERE EXISTS (
    SELECT 1 FROM dispatch_outbox
    WHERE dedup_key = NEW.dedup_key AND dedup_released = NEW.dedup_released);
END;

DROP TRIGGER main.dispatch_enqueue_enters;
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
    SELECT 1 FROM dispatch_outbox WHERE dedup_key = NEW.dedup_key AND dedup_released = 0);
END;

-- These find the unfinished messages that a new one may replace: by key, and by seat.
CREATE INDEX main.dispatch_released ON dispatch_outbox (dedup_key)
  WHERE dedup_released <> 0 AND status IN ('pending', 'delivering');
CREATE INDEX main.dispatch_pings ON dispatch_outbox (deliver_to)
  WHERE kind = 'revival_ping' AND status IN ('pending', 'delivering');

-- The retention of an expired message depends on its reason.
CREATE INDEX main.dispatch_expired ON dispatch_outbox (reason_code, updated_at)
  WHERE status = 'expired';

-- An INSERT here replaces message `seq`. A pending message ends at once. A running attempt may
-- finish, but its message expires now, so that no runner of any release starts another attempt.
CREATE VIEW main.dispatch_replace AS SELECT NULL AS seq, NULL AS replaced_by, NULL AS at WHERE 0;

CREATE TRIGGER main.dispatch_replace_ends INSTEAD OF INSERT ON dispatch_replace
BEGIN
  UPDATE dispatch_outbox
  SET replaced_by = NEW.replaced_by, dedup_released = seq,
    expires_at = min(coalesce(expires_at, NEW.at), NEW.at)
  WHERE seq = NEW.seq AND status = 'delivering';
  UPDATE dispatch_outbox
  SET replaced_by = NEW.replaced_by, dedup_released = seq, status = 'expired',
    reason_code = 'dispatch.expired.replaced', reason_summary = 'replaced by ' || NEW.replaced_by,
    next_attempt_at = NEW.at, updated_at = NEW.at, source = 'system', actor = 'enqueue_dispatch',
    metadata = json_object('attempt', attempt)
  WHERE seq = NEW.seq AND status = 'pending';
END;

-- An operator's retry undoes the replacement. Every retry sets `expires_at`, and no claim does.
CREATE TRIGGER main.dispatch_replace_undone AFTER UPDATE OF expires_at ON dispatch_outbox
WHEN NEW.replaced_by IS NOT NULL AND NEW.reason_code = 'dispatch.pending.operator_retry'
BEGIN
  UPDATE dispatch_outbox SET replaced_by = NULL WHERE seq = NEW.seq;
END;

-- dispatch_enqueue with more columns. It is a separate view, because programs may rely on the
-- number of columns of the first. A SELECT shows the message that holds each key.
CREATE VIEW main.dispatch_enqueue_dedup AS
SELECT e.*, NULL AS on_duplicate, NULL AS dedup_window_seconds, o.traceparent
FROM dispatch_enqueue e JOIN dispatch_outbox o ON o.id = e.id
WHERE o.dedup_released = 0;

-- A trigger cannot see whether its INSERT was skipped. So that a duplicate gives no trace context
-- to the holder of its key, a holder without one has '' until the trigger ends.
CREATE TRIGGER main.dispatch_enqueue_dedup_enters INSTEAD OF INSERT ON dispatch_enqueue_dedup
BEGIN
  SELECT CASE
    WHEN NEW.on_duplicate NOT IN ('keep', 'replace')
      THEN RAISE(ABORT, 'dispatch: on_duplicate must be keep or replace')
    WHEN typeof(NEW.dedup_window_seconds) NOT IN ('null', 'integer', 'real')
      OR NOT (NEW.dedup_window_seconds > 0 AND NEW.dedup_window_seconds <= 253402300799)
      THEN RAISE(ABORT, 'dispatch: dedup_window_seconds must be a positive number of seconds')
    WHEN NEW.dedup_key IS NULL AND NEW.on_duplicate = 'replace'
      THEN RAISE(ABORT, 'dispatch: on_duplicate needs a dedup_key')
    WHEN NEW.dedup_key IS NULL AND NEW.dedup_window_seconds IS NOT NULL
      THEN RAISE(ABORT, 'dispatch: dedup_window_seconds needs a dedup_key')
  END;
  UPDATE dispatch_outbox SET dedup_released = seq
  WHERE dedup_key = NEW.dedup_key AND dedup_released = 0 AND id IS NOT NEW.id AND (
    NEW.on_duplicate = 'replace'
    OR created_at <= (julianday('now') - 2440587.5) * 86400 - NEW.dedup_window_seconds);
  UPDATE dispatch_outbox SET traceparent = '' WHERE NEW.traceparent IS NOT NULL
    AND dedup_key = NEW.dedup_key AND dedup_released = 0 AND traceparent IS NULL;
  INSERT INTO dispatch_enqueue (
    id, kind, deliver_to, body, dedup_key, ack_required, max_attempts, expires_at, not_before,
    ordering_key, session_id, schedule_run_id, emitter_role, tenant_id, user_id, user_roles,
    correlation_id)
  VALUES (
    NEW.id, NEW.kind, NEW.deliver_to, NEW.body, NEW.dedup_key, NEW.ack_required, NEW.max_attempts,
    NEW.expires_at, NEW.not_before, NEW.ordering_key, NEW.session_id, NEW.schedule_run_id,
    NEW.emitter_role, NEW.tenant_id, NEW.user_id, NEW.user_roles, NEW.correlation_id);
  UPDATE dispatch_outbox SET traceparent = substr(NEW.traceparent, 1, 55)
  WHERE typeof(NEW.traceparent) = 'text' AND seq = (SELECT max(seq) FROM dispatch_outbox)
    AND dedup_key IS NEW.dedup_key AND traceparent IS NULL
    AND NEW.traceparent || '-' GLOB
      replace(printf('00-%032d-%016d-00-*', 0, 0), '0', '[0-9a-f]')
    AND NEW.traceparent NOT GLOB 'ff*'
    AND (length(NEW.traceparent) = 55 OR NEW.traceparent NOT GLOB '00*')
    AND trim(substr(NEW.traceparent, 4, 32), '0') <> ''
    AND trim(substr(NEW.traceparent, 37, 16), '0') <> '';
  UPDATE dispatch_outbox SET traceparent = NULL
  WHERE dedup_key = NEW.dedup_key AND dedup_released = 0 AND traceparent = '';
  INSERT INTO dispatch_replace (seq, replaced_by, at)
  SELECT older.seq, newer.id, newer.created_at
  FROM dispatch_outbox newer CROSS JOIN dispatch_outbox older INDEXED BY dispatch_released
  WHERE NEW.on_duplicate = 'replace'
    AND newer.dedup_key = NEW.dedup_key AND newer.dedup_released = 0
    AND older.dedup_key = NEW.dedup_key AND older.dedup_released <> 0
    AND older.status IN ('pending', 'delivering') AND older.replaced_by IS NULL
    AND older.created_at > newer.created_at - coalesce(NEW.dedup_window_seconds, 1e15);
END;
