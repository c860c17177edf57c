/** Faults in the PostgreSQL functions that claim, settle and enqueue. A test must find each one. */
import { FEATURE_FAULTS } from "./feature_faults.ts";

export interface Fault {
  /** What the changed function does wrong. */
  readonly name: string;
  /** This text must occur exactly once in the schema, and is replaced by `becomes`. */
  readonly text: string;
  readonly becomes: string;
  /** The file under test/, and a part of the name of its test that finds the fault. */
  readonly foundBy: readonly [file: string, test: string];
}

export const FAULTS: readonly Fault[] = [
  {
    name: "a claim ignores a running attempt of the same ordering key",
    text: "o.ordering_key <> ALL (live_keys)",
    becomes: "true",
    foundBy: ["store/contract/ordering.test.ts", "from running beside a younger one"],
  },
  {
    name: "a claim does not check the due time again under the row lock",
    text: "AND o.next_attempt_at <= t.due_by\n        AND o.moving_hold IS NULL",
    becomes: "AND o.moving_hold IS NULL",
    foundBy: ["postgres/interleavings.test.ts", "postponed just after it was chosen"],
  },
  {
    name: "keep_while_unfinished takes the key from a running message",
    text: "ELSE status <> 'delivering' END",
    becomes: "ELSE true END",
    foundBy: ["store/key_bursts.test.ts", "READ COMMITTED"],
  },
  {
    name: "keep_while_unfinished leaves an expired holder to the runners",
    text: "IF held.is_expired AND NOT held.is_foreign THEN",
    becomes: "IF false THEN",
    foundBy: ["store/contract/while_unfinished.test.ts", "once it is past its expiry"],
  },
  {
    name: "a claim gives every kind the default lease",
    text: "t.now + outbox.lease_of(t, kind)",
    becomes: "t.now + coalesce(t.fallback_s, outbox.lease_of(t, kind))",
    foundBy: ["store/contract/claim.test.ts", "with a lease and a token of its own"],
  },
  {
    name: "a claim in a few lanes ignores holds",
    text: "IF lanes.has_holds THEN",
    becomes: "lanes.has_holds := false; IF false THEN",
    foundBy: ["store/contract/ordering.test.ts", "is blocked by a row that is held"],
  },
  {
    name: "a claim takes an expired message that it had no room to end",
    text: "AND (o.expires_at IS NULL OR o.expires_at > t.now)",
    becomes: "",
    foundBy: ["store/contract/endings.test.ts", "one pass ends a limited number"],
  },
  {
    name: "an outcome is written whoever has the claim",
    text: "WHERE o.seq = s.seq AND o.lock_token = s.lock_token",
    becomes:
      "WHERE o.seq = s.seq AND o.status = 'delivering' AND o.attempt = s.attempt + (s.reason_code IN ('dispatch.pending.released', 'dispatch.pending.config_fault'))::integer",
    foundBy: ["store/contract/force_and_filters.test.ts", "a forced retry by ID revokes the lease"],
  },
  {
    name: "the failure of a lost claim counts for the circuit",
    text: "WHEN NOT s.is_success AND is_written",
    becomes: "WHEN NOT s.is_success",
    foundBy: ["store/contract/circuits.test.ts", "counts neither vanished runners"],
  },
  {
    name: "a lost response releases the runner's running attempts too",
    text: " AND seeds ? left(lock_token, 24)",
    becomes: "",
    foundBy: ["postgres/broken_passes.test.ts", "a claim costs no attempt and no lease"],
  },
  {
    name: "a lease is renewed whoever has the claim",
    text: "WHERE seq = r.seq AND lock_token = r.token\n      FOR NO KEY UPDATE",
    becomes: "WHERE seq = r.seq AND status = 'delivering' FOR NO KEY UPDATE",
    foundBy: ["store/contract/settle.test.ts", "under its token"],
  },
  {
    name: "a pass skips the sync without asking for a confirmation",
    text: "'unconfirmed', unconfirmed",
    becomes: "'unconfirmed', NULL",
    foundBy: ["postgres/confirmation.test.ts", "confirmed by a synchronous write: directly"],
  },
  {
    name: "a confirmation accepts any token",
    text: "DELETE FROM outbox.dispatch_passes WHERE token = pass;",
    becomes: "DELETE FROM outbox.dispatch_passes;",
    foundBy: ["postgres/confirmation.test.ts", "does not have its token"],
  },
  {
    name: "an outcome that is already written is reported without a sync",
    text: "OR cardinality(written) < cardinality(settlements)",
    becomes: "",
    foundBy: ["postgres/confirmation.test.ts", "is synced before it is reported"],
  },
  {
    name: "an enqueue does not lock its ordering key",
    text: "IF r.ordering_key IS NOT NULL THEN PERFORM outbox.lock_key(r.ordering_key); END IF;",
    becomes: "",
    foundBy: ["postgres/interleavings.test.ts", "nothing of a key overtakes an open enqueue"],
  },
  {
    name: "a repeated request replaces a newer message",
    text: "IF FOUND THEN RETURN outbox.duplicate_of(o, r); END IF;",
    becomes: "",
    foundBy: ["postgres/dedup.test.ts", "does not replace a newer message"],
  },
  {
    name: "a replacement ends messages from before its dedup window",
    text: "AND replaced_by IS NULL AND created_at > since",
    becomes: "AND replaced_by IS NULL",
    foundBy: ["store/contract/dedup.test.ts", "a window counts from the holder"],
  },
  {
    name: "a schedule is advanced without a lock",
    text: "= c.stamp FOR UPDATE",
    becomes: "= c.stamp",
    foundBy: ["postgres/interleavings.test.ts", "two runners enqueue one occurrence"],
  },
  ...FEATURE_FAULTS,
];

/** @throws Error if the text of the fault does not occur exactly once */
export function withFault(
  schema: string,
  { text, becomes }: Pick<Fault, "text" | "becomes">,
): string {
  const parts = schema.split(text);
  if (parts.length !== 2)
    throw new Error(`the schema has this ${parts.length - 1} times, not once: ${text}`);
  return parts.join(becomes);
}
