ALTER TABLE outbox.dispatch_fallbacks
  ADD earlier_copy_id text COLLATE "C", ADD is_told boolean, ADD sent_at float8;
