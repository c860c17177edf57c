-- How late attempts started, by kind. A row counts the claims whose lag in seconds was above the
-- previous bound and at most `le`. Kinds over the limit of dispatch_kinds share an empty name.
CREATE TABLE main.dispatch_lag (
  kind TEXT NOT NULL,
  le REAL NOT NULL,
  n INTEGER NOT NULL,
  sum_s REAL NOT NULL,
  PRIMARY KEY (kind, le)
) STRICT, WITHOUT ROWID;

CREATE TRIGGER main.dispatch_counts_lag AFTER UPDATE OF attempt ON dispatch_outbox
WHEN NEW.status = 'delivering' BEGIN
  INSERT INTO dispatch_lag (kind, le, n, sum_s)
  VALUES (
    CASE WHEN NEW.kind IN dispatch_kinds OR (SELECT count(*) FROM dispatch_kinds) < 100
      THEN NEW.kind ELSE '' END,
    (SELECT CASE
       WHEN s <= 0.1 THEN 0.1 WHEN s <= 0.5 THEN 0.5 WHEN s <= 1 THEN 1 WHEN s <= 5 THEN 5
       WHEN s <= 15 THEN 15 WHEN s <= 60 THEN 60 WHEN s <= 300 THEN 300 WHEN s <= 900 THEN 900
       WHEN s <= 3600 THEN 3600 WHEN s <= 21600 THEN 21600 WHEN s <= 86400 THEN 86400 ELSE 1e99 END
     FROM (SELECT NEW.updated_at - OLD.next_attempt_at AS s)),
    1, max(0, NEW.updated_at - OLD.next_attempt_at))
  ON CONFLICT (kind, le) DO UPDATE SET n = n + 1, sum_s = sum_s + excluded.sum_s;
END;
