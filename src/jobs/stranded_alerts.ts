/**
 * Finds the overdue alerts that a restored database has brought along from other hosts. No run on
 * this host postpones them, so each would fire although its job is healthy here.
 */
import type { Context } from "../app/context.ts";
import type { WaitingAlert } from "../app/database/maintenance.ts";
import { commandFor, commandIn, type Naming, refOf } from "../core/ref.ts";
import { quoted } from "../core/text.ts";
import { flagsOf } from "../diagnostics/fixes.ts";
import { users } from "../platform/files.ts";
import { ownName } from "../platform/users.ts";
import { hostOfJob } from "./forget.ts";
import { findHost } from "./host.ts";
import { findJob } from "./job.ts";

export interface StrandedAlert {
  readonly id: string;
  readonly job: string;
  readonly host: string;
  /** Cancels this alert, and touches no job of this host. */
  readonly command: string;
}

export function strandedAlerts(
  alerts: readonly WaitingAlert[],
  naming: Naming,
  context: Context,
): StrandedAlert[] {
  const here = findHost(context);
  const user = ownName(context.uid, users(), context.env);

  const isOfThisHost = (alert: WaitingAlert): boolean => {
    // The key of another user's job cannot be computed, because it depends on their ID.
    const isOfNeighbour = alert.host === here.name && alert.user !== user;
    return isOfNeighbour || findJob(here, alert.job, context).alertKey === alert.key;
  };

  return alerts
    .filter((alert) => !isOfThisHost(alert))
    .map(({ seq, key, job, host }) => {
      // `jobs forget` means another job if the user's ID has changed, or the old host was renamed.
      const canForget = findJob(hostOfJob(context, job, host), job, context).alertKey === key;
      const command = canForget
        ? forgetCommand(job, host, naming)
        : commandFor("cancel", seq, naming);
      return { id: refOf(seq, naming), job, host, command };
    });
}

/** The host name in the alert's key selects the job after any rename, and even without its file. */
function forgetCommand(name: string, keyHost: string, naming: Naming): string {
  const hostFlag = flagsOf({ host: keyHost });
  if (name.startsWith("-"))
    return `${commandIn(`jobs forget${hostFlag}`, naming)} -- ${quoted(name)}`;
  return commandIn(`jobs forget ${quoted(name)}${hostFlag}`, naming);
}
