ALTER TABLE outbox.dispatch_destinations
  ADD succeeded_at float8, ADD closed_at float8, ADD doubted_before float8,
  ADD probes integer, ADD owes_catch_up boolean;
ALTER TYPE outbox.claim_terms
  ADD ATTRIBUTE given_back text[], ADD ATTRIBUTE one_each boolean, ADD ATTRIBUTE backoffs jsonb,
  ADD ATTRIBUTE default_backoff jsonb, ADD ATTRIBUTE slot_groups jsonb, ADD ATTRIBUTE excused text[];
