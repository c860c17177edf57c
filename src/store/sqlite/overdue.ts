/**
 * Ends the messages that have expired or have no attempt left. An alert commits together with its
 * loss, and only a runner knows where alerts go. So a library worker leaves the kinds without a
 * handler to a runner, if one delivers from this database. Otherwise it ends them too, or such a
 * message would block its ordering key for ever.
 */
import { type Clock, uptimeOf } from "../../core/clock.ts";
import type { Dispatch } from "../../core/dispatch.ts";
import { activeRunners, type Processes } from "../../diagnostics/deliverer.ts";
import type { SettleAndClaimOptions } from "../delivery.ts";
import { runners, runnersFor } from "../runners.ts";
import { runSync } from "../sql.ts";
import { type ClaimNextOptions, countExpired, endNext, hasOverdue } from "./claim.ts";
import { sqlOf } from "./sql.ts";
import type { Handle } from "./sqlite.ts";

/** How many messages one transaction ends, so that it stays short. */
const ENDED_AT_ONCE = 256;

interface Surroundings extends Pick<SettleAndClaimOptions, "isGone"> {
  readonly clock: Clock;
}

export function endOverdue(db: Handle, rules: ClaimNextOptions, around: Surroundings): Dispatch[] {
  if (!hasOverdue(db, rules)) return [];
  const leavesOthers = rules.forHandlers === true && hasRunner(db, rules.now, around);

  const ended: Dispatch[] = [];
  while (ended.length < ENDED_AT_ONCE) {
    const row = endNext(db, rules, leavesOthers ? "kinds of handlers" : "all kinds");
    if (row === null) break;
    ended.push(row);
  }

  countExpired(db, ended.filter((row) => row.reason_code === "dispatch.expired.deadline").length);
  return ended;
}

/** Whether an `outbox run` is active or cron is on time, by the rule of `status`. */
function hasRunner(db: Handle, now: number, { clock, isGone }: Surroundings): boolean {
  const processes: Processes = {
    standingOf: (holder, boot) => (isGone?.(holder, boot) === true ? "gone" : "unknown"),
    parseHolder: () => null,
    uptime: uptimeOf(clock),
  };
  const registered = runnersFor(null, runSync(runners(sqlOf(db, now))));
  return activeRunners(registered, now, processes).length > 0;
}
