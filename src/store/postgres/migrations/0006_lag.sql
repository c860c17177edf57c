-- The counters `claims` and `lag_s` get a kind. Older programs add them up over all kinds.

CREATE OR REPLACE VIEW outbox.dispatch_kinds AS
SELECT kind
FROM (
  SELECT kind, '-infinity'::float8 AS at FROM outbox.dispatch_counters WHERE kind <> ''
  UNION ALL
  SELECT kind, at FROM outbox.dispatch_uncounted
  WHERE old_status = 'delivering' OR status IN ('delivering', 'dead_letter')) counted
GROUP BY kind ORDER BY min(at), kind LIMIT 100;

CREATE OR REPLACE FUNCTION outbox.rises(moves tid[])
RETURNS TABLE (minute bigint, name text, kind text, reason text, n float8) LANGUAGE sql STABLE AS $$
  SELECT m.minute, r.name,
    CASE
      WHEN r.name NOT IN ('attempts', 'dead_letters', 'claims', 'lag_s') THEN ''
      WHEN m.kind = ANY (ARRAY(SELECT kind FROM outbox.dispatch_kinds)) THEN m.kind
      ELSE '' END,
    r.reason, r.n
  FROM (
    SELECT outbox.start_of(at, 60) AS minute, kind, old_status, old_reason_code, status,
      reason_code,
      CASE WHEN is_lost THEN 'lost' WHEN old_status = 'delivering' THEN reason_code END AS result,
      CASE WHEN lag_s IS NOT NULL THEN coalesce(
        (SELECT min(le) FROM unnest(outbox.lag_bounds()) le WHERE lag_s <= le), 'infinity')
      END AS bound,
      count(*) AS n, sum(lag_s) AS lag_s
    FROM outbox.dispatch_uncounted
    WHERE moves IS NULL OR ctid = ANY (moves)
    GROUP BY 1, 2, 3, 4, 5, 6, 7, 8) m
  CROSS JOIN LATERAL (
    VALUES
      ('status', status, n, status IS NOT NULL),
      ('status', old_status, -n, old_status IS NOT NULL),
      ('dead', reason_code, n, status = 'dead_letter'),
      ('dead', old_reason_code, -n, old_status = 'dead_letter'),
      ('attempts', result, n, result IS NOT NULL),
      ('dead_letters', reason_code, n, status = 'dead_letter'),
      ('claims', bound::text, n, status = 'delivering'),
      ('lag_s', '', lag_s, status = 'delivering'),
      ('sample',
        CASE WHEN result IN ('dispatch.delivered.transport_ok', 'dispatch.acked.consumer')
          THEN 'delivered' ELSE 'failed' END,
        n, result NOT IN ('dispatch.pending.released', 'dispatch.pending.config_fault')),
      ('sample', 'died', n, status = 'dead_letter'),
      ('sample', 'expired', n, reason_code = 'dispatch.expired.deadline'),
      ('sample', 'waiting', n, status = 'pending'),
      ('sample', 'waiting', -n, old_status = 'pending')
  ) r (name, reason, n, applies)
  WHERE r.applies
$$;
