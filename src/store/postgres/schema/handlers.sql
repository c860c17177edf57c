-- Keeps the kinds of an application's handlers away from other runners.

CREATE FUNCTION outbox.reserve_kinds(kinds jsonb) RETURNS void LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  -- A role that may only enqueue must not be able to stop the delivery of a kind.
  IF NOT has_table_privilege('outbox.dispatch_handler_kinds', 'INSERT') THEN RETURN; END IF;
  INSERT INTO outbox.dispatch_handler_kinds (kind)
  SELECT DISTINCT k FROM jsonb_array_elements_text(kinds) k
  WHERE outbox.name_problem(k, 255) IS NULL
    AND NOT EXISTS (SELECT FROM outbox.dispatch_handler_kinds h WHERE h.kind = k COLLATE "C");
END $$;

-- The leases without the kinds that belong to handlers, unless the caller runs handlers. A kind may
-- be reserved in the commit of its first message, so call this in the snapshot that reads messages.
CREATE FUNCTION outbox.allowed_leases(t outbox.claim_terms) RETURNS jsonb
LANGUAGE plpgsql STABLE AS $$
BEGIN
  IF t.for_handlers THEN RETURN t.leases; END IF;
  RETURN t.leases || coalesce(
    (SELECT jsonb_object_agg(kind, NULL::float8) FROM outbox.dispatch_handler_kinds), '{}');
END $$;
