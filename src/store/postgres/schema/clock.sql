-- The time of the server in epoch seconds, to the millisecond. It is the only clock that all hosts
-- share. now() would be the start of the transaction.
CREATE FUNCTION outbox.clock() RETURNS float8 LANGUAGE sql VOLATILE AS $$
  SELECT pg_catalog.floor(pg_catalog.date_part('epoch', pg_catalog.clock_timestamp()) * 1000) / 1000
$$;
