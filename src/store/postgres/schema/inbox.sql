-- What each consumer has handled, or works on. The dispatch may belong to another database.
CREATE TABLE outbox.dispatch_inbox (
  consumer text COLLATE "C" NOT NULL,
  dispatch_id text COLLATE "C" NOT NULL,
  begun_at float8 NOT NULL,
  holder text,
  token text,
  done_at float8,

  CONSTRAINT dispatch_inbox_pkey PRIMARY KEY (consumer, dispatch_id),
  CONSTRAINT token_if_and_only_if_not_done CHECK ((token IS NULL) = (done_at IS NOT NULL)),
  CONSTRAINT holder_if_and_only_if_not_done CHECK ((holder IS NULL) = (done_at IS NOT NULL))
);

-- These find the oldest entries and the unfinished ones, for retention.
CREATE INDEX dispatch_inbox_age ON outbox.dispatch_inbox (coalesce(done_at, begun_at));
CREATE INDEX dispatch_inbox_begun ON outbox.dispatch_inbox (begun_at) WHERE holder IS NOT NULL;

-- Whether work is old enough to be taken from a process that cannot be looked for: a day.
CREATE FUNCTION outbox.may_take_over(begun_at float8) RETURNS boolean LANGUAGE sql AS $$
  SELECT outbox.clock() - begun_at >= 86400
$$;
