ALTER TYPE outbox.claim_terms ADD ATTRIBUTE own_circuits_only boolean;
