/** What both engines share of the rules in sqlite/doubts.ts and sqlite/catch_up.ts. */
import { DEFAULT_MAX_ATTEMPTS } from "../core/backoff.ts";
import { earlyMsOf } from "../core/counted_attempts.ts";
import type { Settlement } from "./delivery.ts";

export const DOUBT_LIMITS = {
  /** A cooldown follows this many untried probes, and then each further `laterProbes`. */
  quickProbes: 6,
  laterProbes: 3,
  /** A message that began its attempt with fewer left cannot spare them, and gets `fewProbes`. */
  ampleAttempts: DEFAULT_MAX_ATTEMPTS as number,
  fewProbes: 2,
  /** After this many failures in a row, a cooldown follows every probe. */
  mostFailures: 100,
} as const;

/** Without a wait, a few bad scouts would open the circuit again at once. */
const SCOUT_WAIT_S = 60;

/**
 * Returns how soon an owed catch-up sends its next scout after an early attempt without success.
 * Null for any other attempt.
 */
export function scoutWaitS({
  claim,
  outcome,
}: Pick<Settlement, "claim" | "outcome">): number | null {
  if (outcome.kind === "ok" || earlyMsOf(claim) === 0) return null;
  return outcome.kind === "rejected" ? 0 : SCOUT_WAIT_S;
}
