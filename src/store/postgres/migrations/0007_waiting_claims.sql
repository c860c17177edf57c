-- A call of `settle_and_claim` that waited for the upgrade from revision 1 holds a `claim_terms`
-- without the attributes of revision 4, and PL/pgSQL hands that shape on to every callee. These two
-- functions copy the argument through a query, which gives it the current shape. Nothing else in
-- them changes.

CREATE OR REPLACE FUNCTION outbox.take(
  t outbox.claim_terms, alerts jsonb,
  INOUT walked_to text, OUT taken bigint[], OUT dying json, OUT has_more boolean
) LANGUAGE plpgsql AS $$
DECLARE
  t constant outbox.claim_terms := (SELECT take.t);
  ended constant bigint[] := outbox.overdue(t);
  choice record;
BEGIN
  IF ended <> '{}' THEN
    dying := CASE WHEN alerts IS NOT NULL THEN outbox.unannounced(t, ended, alerts) END;
    IF dying IS NOT NULL THEN
      taken := '{}';
      has_more := true;
      RETURN;
    END IF;
    PERFORM outbox.end_overdue(t, ended);
    IF alerts <> '{}' THEN PERFORM outbox.enter_alerts(t, ended, alerts); END IF;
  END IF;
  PERFORM outbox.end_holds(t.now);
  PERFORM outbox.apply_terms(t);
  has_more := outbox.read_marks();
  has_more := outbox.fill_lanes(t.now) OR has_more;
  choice := outbox.choose_and_lock(t, walked_to);
  IF choice.chosen <> '{}' THEN PERFORM outbox.claim(t, choice.chosen); END IF;
  walked_to := choice.walked_to;
  taken := ended || choice.chosen;
END $$;

CREATE OR REPLACE FUNCTION outbox.next_in_pace_s(t outbox.claim_terms) RETURNS float8
LANGUAGE plpgsql STABLE AS $$
DECLARE
  t outbox.claim_terms := (SELECT next_in_pace_s.t);
  waiting bigint[];
BEGIN
  IF t.at_most = 0 OR (t.pace_s = 0 AND t.route_paces IS NULL
    AND NOT EXISTS (SELECT FROM outbox.dispatch_destinations WHERE throttled_until > t.now))
  THEN
    RETURN NULL;
  END IF;
  -- The oldest dispatch need not be the first that may start, so it looks at more than it needs.
  t.at_most := 256;
  t.leases := outbox.allowed_leases(t);
  waiting := (outbox.choose(t, '')).chosen;
  RETURN (
    SELECT min(start_at) - t.now
    FROM (
      SELECT greatest(
        outbox.next_start(t, o.to_key, o.kind),
        (SELECT throttled_until FROM outbox.dispatch_destinations WHERE to_key = o.to_key))
      FROM outbox.dispatch_outbox o WHERE seq = ANY (waiting) OFFSET 0) starts (start_at)
    WHERE start_at > t.now);
END $$;
