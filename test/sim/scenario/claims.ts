/** Checks whether a claim was allowed. */
import { blockerOf } from "./blockers.ts";
import type { Row } from "./journal.ts";
import type { Process } from "./process.ts";
import { houseOf } from "./rules.ts";
import { OWN_TIME_MS } from "./settings.ts";
import type { State } from "./state.ts";

/** Says what is wrong with this claim; null if nothing is. */
export function wrongClaim(state: State, was: Row, is: Row): string | null {
  if (state.claims.has(is.lock_token ?? "")) return "its lock token was used before";
  if (is.attempt !== was.attempt + 1)
    return `the attempt number went from ${was.attempt} to ${is.attempt}`;
  if ((state.tallies.get(is.seq)?.claims ?? 0) > was.max_attempts)
    return "its attempts were used up";
  const blocker = blockerOf(state, was, { at: is.updated_at, house: houseOf(was.kind) });
  return blocker ?? (was.status === "delivering" ? wrongTakeover(state, was) : null);
}

/** Says what is wrong with the extra lease after an outage; null if nothing is. */
export function wrongExtension(state: State, was: Row, is: Row, by: Process): string | null {
  const now = state.clock.now();
  if (Math.max(by.faultAtMs(), state.stalledAtMs) < by.startedMs)
    return `${by.name} has always been able to write`;
  if (was.next_attempt_at > now) return "it had not run out";
  return is.next_attempt_at > now + (was.spare_lease_s ?? 0) + 0.002
    ? "it got more than one lease"
    : null;
}

/** Says what is wrong with taking over another claim; null if nothing is. */
function wrongTakeover(state: State, was: Row): string | null {
  const before = state.claims.get(was.lock_token ?? "");
  const nowMs = state.clock.monotonicMs();
  // The lease must be over even if its runner is dead, because the command may still run.
  const machine = state.clock.machine();
  const isOfThisBoot = was.lease_boot === machine?.boot;
  if (isOfThisBoot && (was.lease_ends_s ?? 0) > (machine?.s ?? 0) + 1)
    return "its lease was over on a clock that somebody had set, and on no other";
  if (before === undefined || !before.by.isAlive()) return null;
  const { command, by } = before;
  const faultMs = by.faultAtMs();
  const began = command?.startedMs ?? before.atMs;
  if (faultMs >= before.atMs || state.steppedAtMs >= before.atMs) return null;
  // Nobody can renew a lease while a slow transaction holds the write lock.
  if (state.stalledAtMs >= nowMs - (state.clock.now() - was.next_attempt_at) * 1_000) return null;
  return command === null ||
    command.endedMs !== null ||
    nowMs - began < (command?.ownTimeMs ?? OWN_TIME_MS)
    ? "it was taken from a runner that lived and had no problem"
    : null;
}
