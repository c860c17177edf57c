-- Counts how late each attempt started, by kind.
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
