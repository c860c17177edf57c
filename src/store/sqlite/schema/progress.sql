-- Deletes the progress of a message with it, whichever program deletes the message.

CREATE TRIGGER main.dispatch_progress_leaves AFTER DELETE ON dispatch_outbox BEGIN
  DELETE FROM dispatch_progress WHERE seq = OLD.seq;
END;
