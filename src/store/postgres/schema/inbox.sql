-- What the inbox of idempotent consumers needs on the server.

-- Whether work is old enough to be taken from a process that cannot be looked for: a day.
CREATE FUNCTION outbox.may_take_over(begun_at float8) RETURNS boolean LANGUAGE sql AS $$
  SELECT outbox.clock() - begun_at >= 86400
$$;
