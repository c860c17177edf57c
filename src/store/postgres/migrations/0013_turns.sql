ALTER TABLE outbox.dispatch_runners ADD COLUMN priorities text;
ALTER TYPE outbox.claim_terms
  ADD ATTRIBUTE free_slots integer, ADD ATTRIBUTE ranks jsonb, ADD ATTRIBUTE starts jsonb,
  ADD ATTRIBUTE kinds text[];
