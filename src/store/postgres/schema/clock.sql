-- The time of the server in epoch seconds, to the millisecond. It is the only clock that all hosts
-- share. now() would be the start of the transaction.
CREATE FUNCTION outbox.clock() RETURNS float8 LANGUAGE sql VOLATILE AS $$
  SELECT pg_catalog.floor(pg_catalog.date_part('epoch', pg_catalog.clock_timestamp()) * 1000) / 1000
$$;

-- Whether an inbox entry is old enough to be taken from a process that cannot be seen: a day.
CREATE FUNCTION outbox.may_take_over(begun_at float8) RETURNS boolean LANGUAGE sql AS $$
  SELECT outbox.clock() - begun_at >= 86400
$$;
