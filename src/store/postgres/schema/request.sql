-- A request and its checks. The limits are those of src/core/request.ts, and the words are those of
-- the SQLite view dispatch_enqueue; tests compare them.

-- Each function `..._problem` returns what is wrong, or null. A strict one costs nothing for a
-- field that is not given.
CREATE FUNCTION outbox.text_problem(value text, at_most integer, unit text) RETURNS text
LANGUAGE plpgsql IMMUTABLE STRICT AS $$
BEGIN
  IF value = '' THEN RETURN 'is empty'; END IF;
  IF (CASE unit WHEN 'bytes' THEN octet_length(value) ELSE length(value) END) > at_most THEN
    RETURN format('has more than %s %s', at_most, unit);
  END IF;
  RETURN NULL;
END $$;

-- A name must also have a visible character, as in src/core/text.ts.
CREATE FUNCTION outbox.name_problem(value text, at_most integer) RETURNS text
LANGUAGE plpgsql IMMUTABLE STRICT AS $$
BEGIN
  IF ascii(value) NOT BETWEEN 33 AND 126 THEN
    IF value ~ E'^[\t-\r \\x85\\xa0\\xad\\x34f\\x61c\\x115f\\x1160\\x1680\\x17b4\\x17b5'
      '\\x180b-\\x180f\\x2000-\\x200f\\x2028-\\x202f\\x205f-\\x206f\\x2800\\x3000\\x3164'
      '\\xfe00-\\xfe0f\\xfeff\\xffa0\\xfff0-\\xfff8\\x1bca0-\\x1bca3\\x1d173-\\x1d17a'
      '\\xe0000-\\xe0fff]+\\Z'
    THEN
      RETURN 'is blank';
    END IF;
  END IF;
  RETURN outbox.text_problem(value, at_most, 'bytes');
END $$;

CREATE FUNCTION outbox.time_problem(value float8) RETURNS text LANGUAGE plpgsql IMMUTABLE STRICT
AS $$
BEGIN
  RETURN CASE WHEN value NOT BETWEEN 0 AND 253402300799
    THEN 'is not a time in epoch seconds between 1970 and 9999' END;
END $$;

CREATE FUNCTION outbox.id_problem(value text) RETURNS text LANGUAGE plpgsql IMMUTABLE STRICT AS $$
BEGIN
  RETURN CASE WHEN octet_length(value) <> 32 OR ltrim(value, '0123456789abcdef') <> ''
    THEN 'is not 32 lower-case hex digits' END;
END $$;

-- Whether JSON text is nested deeper than `levels`. Its brackets are only walked if it has enough.
CREATE FUNCTION outbox.is_deeper(body text, levels integer) RETURNS boolean
LANGUAGE plpgsql IMMUTABLE STRICT AS $$
BEGIN
  IF octet_length(body) - octet_length(replace(replace(body, '{', ''), '[', '')) <= levels THEN
    RETURN false;
  END IF;
  RETURN levels < ANY (
    SELECT sum(CASE WHEN bracket IN ('{', '[') THEN 1 ELSE -1 END) OVER (ORDER BY at)
    FROM string_to_table(regexp_replace(body, E'"(?:[^"\\\\]|\\\\.)*"?|[^][{}"]+', '', 'g'), NULL)
      WITH ORDINALITY AS brackets (bracket, at));
END $$;

-- The nesting is checked first, because the JSON parser is recursive. A half of a character stands
-- alone if it is left when escaped backslashes and whole pairs are gone.
CREATE FUNCTION outbox.body_problem(body text) RETURNS text LANGUAGE plpgsql IMMUTABLE STRICT AS $$
BEGIN
  IF octet_length(body) > 1048576 THEN RETURN 'has more than 1048576 bytes'; END IF;
  IF outbox.is_deeper(body, 512) THEN RETURN 'is nested deeper than 512 levels'; END IF;
  IF strpos(body, E'\\u') > 0 THEN
    IF regexp_replace(replace(body, E'\\\\', '_'), E'\\\\ud[89ab]..\\\\ud[c-f]', '', 'gi')
      ~* E'\\\\ud[89a-f]'
    THEN
      RETURN 'has an escaped lone surrogate, half of a character';
    END IF;
  END IF;
  IF ltrim(body::json::text, E' \t\r\n') !~ '^[{n]' THEN RETURN 'is not a JSON object'; END IF;
  RETURN NULL;
EXCEPTION WHEN invalid_text_representation THEN
  RETURN 'is not JSON';
END $$;

-- Checks all but the body, whose limit the settings may raise.
CREATE FUNCTION outbox.request_problem(r outbox.request) RETURNS text LANGUAGE plpgsql IMMUTABLE
AS $$
BEGIN
  RETURN coalesce(
    'kind ' || outbox.name_problem(r.kind, 255),
    'deliver_to ' || outbox.name_problem(r.deliver_to, 8192),
    'dedup_key ' || outbox.name_problem(r.dedup_key, 1024),
    'ordering_key ' || outbox.name_problem(r.ordering_key, 1024),
    'session_id ' || outbox.text_problem(r.session_id, 255, 'bytes'),
    'schedule_run_id ' || outbox.text_problem(r.schedule_run_id, 255, 'bytes'),
    'emitter_role ' || outbox.text_problem(r.emitter_role, 255, 'bytes'),
    'tenant_id ' || outbox.text_problem(r.tenant_id, 64, 'characters'),
    'user_id ' || outbox.text_problem(r.user_id, 64, 'characters'),
    'user_roles ' || outbox.text_problem(r.user_roles, 512, 'characters'),
    'correlation_id ' || outbox.text_problem(r.correlation_id, 64, 'characters'),
    'ack_token ' || outbox.id_problem(r.ack_token),
    'not_before ' || outbox.time_problem(r.not_before),
    'expires_at ' || outbox.time_problem(r.expires_at),
    CASE
      WHEN r.kind IS NULL THEN 'kind is missing'
      WHEN r.deliver_to IS NULL THEN 'deliver_to is missing'
      WHEN r.max_attempts <> floor(r.max_attempts) OR r.max_attempts NOT BETWEEN 1 AND 1000000
        THEN 'max_attempts is not a whole number from 1 to 1000000'
      WHEN r.expires_at <= r.not_before THEN 'expires_at does not lie after not_before'
    END);
END $$;

-- Removes the white space between the parts of valid JSON, as src/core/json.ts does.
CREATE FUNCTION outbox.compact_json(body text) RETURNS text LANGUAGE plpgsql IMMUTABLE STRICT AS $$
BEGIN
  IF body !~ E'[ \t\r\n]' THEN RETURN body; END IF;
  RETURN regexp_replace(body, E'("(?:[^"\\\\]|\\\\.)*")|[ \t\r\n]+', E'\\1', 'g');
END $$;

-- Cuts a long list of roles after the last role that fits, as src/core/origin.ts does.
CREATE FUNCTION outbox.kept_roles(roles text) RETURNS text LANGUAGE plpgsql STRICT AS $$
DECLARE
  kept constant text :=
    CASE WHEN length(roles) <= 512 THEN roles ELSE substring(left(roles, 513) FROM '^(.+),') END;
BEGIN
  IF kept IS NULL THEN
    PERFORM outbox.refuse('user_roles begins with a role of more than 512 characters');
  END IF;
  RETURN kept;
END $$;

-- Returns null unless the value is a W3C traceparent. Fields that later versions add are dropped.
CREATE FUNCTION outbox.valid_traceparent(value text) RETURNS text
LANGUAGE plpgsql IMMUTABLE STRICT AS $$
BEGIN
  RETURN CASE WHEN left(value, 56) COLLATE "C"
      ~ '^(?!ff)[0-9a-f]{2}-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}-?$'
    AND (length(value) = 55 OR left(value, 2) <> '00') THEN left(value, 55) END;
END $$;
