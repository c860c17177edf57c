/** Checks that two starts for a destination are as far apart as `dispatch.pace` says. */
import type { Command } from "./commands.ts";
import type { Row } from "./journal.ts";
import type { Process } from "./process.ts";
import type { State } from "./state.ts";
import type { Rules } from "./actions.ts";

/**
 * The invariant checker may see a claim this much later than it was made, because transactions can
 * be slow.
 */
const SEEN_AFTER_MS = 500;
/** A command starts at most this long after its claim, unless the claim was renewed. */
const STARTED_AFTER_MS = 1_050;

/** Says what is wrong with a move that may be a claim; null if nothing is. */
export function wrongPace(
  { clock, claimedAtMs }: State,
  { status, deliver_to }: Row,
  by: Process,
  rules: Rules | undefined,
): string | null {
  if (rules === undefined || status !== "delivering") return null;
  const nowMs = clock.monotonicMs();
  const lastMs = claimedAtMs.get(deliver_to);
  // A program with the library has no settings, so its claims need not keep a pace. But runners
  // keep their distance from them.
  if (!by.isProgram || lastMs !== undefined) claimedAtMs.set(deliver_to, nowMs);
  const goneMs = nowMs - (lastMs ?? -Infinity);
  return by.isProgram || goneMs > rules.paceS * 1_000 - SEEN_AFTER_MS
    ? null
    : `the one before it to ${deliver_to} was claimed ${goneMs} ms ago`;
}

/** Says what is wrong with the start of a command; null if nothing is. */
export function wrongStart(
  { claims, startedAtMs }: State,
  { token, startedMs, isProgram }: Command,
  row: Row | undefined,
  rules: Rules | undefined,
): string | null {
  if (rules === undefined || row === undefined || isProgram) return null;
  // If the claim was renewed before the start, the command may start late.
  if (claims.get(token)?.renewed !== false) return null;
  const goneMs = startedMs - (startedAtMs.get(row.deliver_to) ?? -Infinity);
  startedAtMs.set(row.deliver_to, startedMs);
  return goneMs > rules.paceS * 1_000 - STARTED_AFTER_MS
    ? null
    : `started ${goneMs} ms after another one to ${row.deliver_to}`;
}
