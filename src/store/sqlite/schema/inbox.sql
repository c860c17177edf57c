-- A consumer marks a message as handled with one INSERT, first in the transaction of its own
-- changes. They commit together, and a second INSERT is refused. NULL is the consumer `default`. An
-- unfinished entry blocks for a day, because SQL cannot see whether its process is alive.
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
