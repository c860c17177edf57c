/** The sentences in which both the CLI and the dashboard report an operation. */
import type { Dispatch } from "../../core/dispatch.ts";
import { count, relative } from "../../core/format.ts";
import { type Status, STATUSES } from "../../core/lifecycle.ts";
import { commandIn, type Naming } from "../../core/ref.ts";
import { escapeControls } from "../../core/text.ts";
import { formatTime } from "../../core/time.ts";
import type { Note } from "../../diagnostics/fixes.ts";
import {
  type BulkChangeProgress,
  countRefused,
  isEverything,
  type OperatorOutcome,
  type Skip,
  SKIPS,
} from "../../store/operations.ts";
import type { Hold, HoldScope } from "../../store/view.ts";
import type { Context } from "../context.ts";
import type { PlannedHold, ResumeResult } from "./holds.ts";
import { gapOf, type MessageChange, startOf } from "./operations.ts";

const PARTICIPLE = { retry: "retried", cancel: "cancelled", purge: "purged" } as const;

export const WRONG_STATUS = {
  retry: "only waiting, dead-lettered or expired messages can be retried",
  cancel: "only waiting messages can be cancelled",
  purge: "messages with this status cannot be purged",
} as const;

export const INTERRUPTED = "interrupted; run the same command again to continue";

type TextOptions = Pick<Context, "clock" | "zone"> & { readonly dryRun?: boolean };

export type ChangeTotals = Pick<
  BulkChangeProgress,
  | "changed"
  | "statuses"
  | "early"
  | "unfinished"
  | "superseded"
  | "skipped"
  | "lastDueAt"
  | "schedules"
>;

/** Adds up the outcomes of a change by IDs that has just ended. */
export function totalsOf(
  outcomes: readonly OperatorOutcome[],
  change: MessageChange,
  now: number,
): ChangeTotals {
  const rows = outcomes.flatMap((each) => (each.outcome === "changed" ? [each.row] : []));
  const statuses: Partial<Record<Status, number>> = {};
  for (const { status } of rows) statuses[status] = (statuses[status] ?? 0) + 1;
  const early = outcomes.filter((each) => "sent_early" in each).length;
  const lastDueAt = (startOf(change, now) ?? now) + (rows.length - 1) * gapOf(change);
  return { changed: rows.length, statuses, early, lastDueAt };
}

export function changedText(
  { changed, statuses, early, lastDueAt, schedules = 0 }: ChangeTotals,
  change: MessageChange,
  { clock, zone, dryRun = false }: TextOptions,
): string {
  const now = clock.now();
  const at = (time: number): string => `${formatTime(time, zone)} (${relative(time, now)})`;
  const start = changed === 0 ? null : startOf(change, now);
  const spread =
    lastDueAt === null || changed < 2 || gapOf(change) === 0
      ? ""
      : `, spread out until ${at(lastDueAt)}`;

  // `ls` cannot show purged messages any more, so this line has their statuses.
  const purged = change.verb === "purge" ? STATUSES.filter((status) => statuses[status]) : [];
  const byStatus =
    purged.length === 0
      ? ""
      : `: ${purged.map((status) => `${statuses[status]} ${status}`).join(", ")}`;

  const done = start === null ? PARTICIPLE[change.verb] : `rescheduled for ${at(start)}`;
  const text = `${count(changed, "message")} ${dryRun ? "would be " : ""}${done}${spread}${byStatus}`;
  if (schedules > 0)
    return `${text}; ${count(schedules, "stored schedule")} ${dryRun ? "would be " : ""}deleted`;
  return early === 0 ? text : `${text}. ${earlyText(early, dryRun)}.`;
}

export function earlyText(early: number, dryRun: boolean): string {
  return `${count(early, "scheduled message")} ${dryRun ? "would" : "will"} be sent early`;
}

export function supersededText(superseded: number, dryRun: boolean): string {
  const subject = `${count(superseded, "message")} ${superseded === 1 ? "was" : "were"}`;
  const effect = `${dryRun ? "could" : "may now"} arrive after it`;
  return `${subject} superseded by a newer message or a cancellation, and ${effect}`;
}

/** Completes "it is" and "they are". */
const SKIPPED_BECAUSE: Readonly<Record<Skip, string | readonly [string, string]>> = {
  armed: ["the armed overdue alert of a job", "the armed overdue alerts of jobs"],
  disarmed: ["a disarmed overdue alert of a job", "disarmed overdue alerts of jobs"],
  scheduled: "scheduled for later",
  superseded: "superseded by a newer message or a cancellation",
};

/**
 * Returns a line for each reason for which a change by filter has skipped messages.
 * @param advice how to change such messages all the same
 */
export function skippedLines(
  { skipped = {} }: Pick<BulkChangeProgress, "skipped">,
  advice: Readonly<Record<Skip, string>>,
  dryRun: boolean,
): readonly string[] {
  return SKIPS.flatMap((why) => {
    const number = skipped[why] ?? 0;
    if (number === 0) return [];

    const [was, itIs, them] = number === 1 ? ["was", "it is", "it"] : ["were", "they are", "them"];
    const because = [SKIPPED_BECAUSE[why]].flat().at(number === 1 ? 0 : -1);
    const verb = why === "armed" ? "change" : "retry";
    return (
      `${count(number, "message")} ${dryRun ? "would be" : was} skipped: ` +
      `${itIs} ${because}; to ${verb} ${them} anyway, ${advice[why]}`
    );
  });
}

/** Returns a line for each state that has taken confirmed messages out of their change. */
export function outdatedLines(
  outdated: Readonly<Record<string, number>>,
  { verb }: MessageChange,
): readonly string[] {
  return Object.entries(outdated).map(([state, number]) => {
    const [was, itIs] = number === 1 ? ["was", "it is"] : ["were", "they are"];
    return (
      `${count(number, "message")} ${was} not ${PARTICIPLE[verb]}: ` +
      `the preview is out of date, and ${itIs} now ${state}`
    );
  });
}

/** Says how many messages a purge of finished messages leaves. */
export function unfinishedText(unfinished: number, advice: string, dryRun: boolean): string {
  return (
    `${count(unfinished, "unfinished message")} ${dryRun ? "would be " : ""}left unchanged; ` +
    `to purge unfinished messages, ${advice}`
  );
}

/** Explains why a retry has selected nothing. `command` retries the failing messages. */
export function failingNote(failing: number, command: string): Note {
  const why = `${count(failing, "message")} ${failing === 1 ? "is" : "are"} failing but still pending.`;
  return { why, fixes: [{ label: `Retry ${failing === 1 ? "it" : "them"}`, command }] };
}

export function scheduledNote(scheduled: number, command: string): Note {
  const [are, them] = scheduled === 1 ? ["is", "it"] : ["are", "them"];
  const why = `${count(scheduled, "matching message")} ${are} scheduled for later.`;
  return { why, fixes: [{ label: `Include ${them}`, command }] };
}

/** @example matchesText(2, 1) === "2 matching messages and 1 stored schedule" */
export function matchesText(messages: number, schedules: number): string {
  const ofMessages = messages === 0 && schedules > 0 ? [] : [count(messages, "matching message")];
  const ofSchedules = schedules === 0 ? [] : [count(schedules, "stored schedule")];
  return [...ofMessages, ...ofSchedules].join(" and ");
}

/** Precedes the error that stopped a bulk change. */
export function partlyChangedText(changed: number, { verb }: MessageChange): string {
  return `${count(changed, "message")} ${PARTICIPLE[verb]} before this error:`;
}

export function keptCopyText(file: string): string {
  return `a purge erases nothing in ${file}, the database that a restore kept; delete that file when you no longer need it`;
}

/** Says what the erasure of a tenant or user has left, besides the messages that it refused. */
export function unerasedLines(
  { unfinished = 0, running = 0, schedulesLeft = 0, refused }: BulkChangeProgress,
  dryRun: boolean,
  when = "during the purge",
): readonly string[] {
  const lines = running === 0 ? [] : [runningText(running, dryRun)];
  const arrived = unfinished - running - schedulesLeft - countRefused(refused);
  if (arrived > 0)
    lines.push(
      `${count(arrived, "message")} arrived ${when} and can still be sent; ` +
        "stop enqueuing for this tenant or user, and purge again",
    );
  if (schedulesLeft > 0)
    lines.push(
      `${count(schedulesLeft, "stored schedule")} arrived ${when} and can still fire; ` +
        "stop storing schedules for this tenant or user, and purge again",
    );
  return lines;
}

export function runningText(running: number, dryRun: boolean): string {
  const [is, attempt, has] =
    running === 1 ? ["is", "its attempt", "has"] : ["are", "their attempts", "have"];
  const will = dryRun ? "would" : "will";
  return (
    `${count(running, "message")} ${is} being delivered and ${will} remain for now: ` +
    `${attempt} may still arrive, but ${will} not be repeated; ` +
    `purge again when ${attempt} ${has} ended`
  );
}

/** What to do about a refusal, for a user who has no flags. */
type RefusalAdvice = Readonly<Record<"live" | "expiry", string>>;

/** Returns a line for each reason. */
export function refusalLines(
  refused: BulkChangeProgress["refused"],
  change: MessageChange,
  dryRun: boolean,
  advice?: RefusalAdvice,
): readonly string[] {
  return (Object.keys(refused) as (keyof typeof refused)[])
    .filter((why) => refused[why] > 0)
    .map((why) => {
      const number = refused[why];
      const was = number === 1 ? "was not" : "were not";
      return (
        `${count(number, "message")} ${dryRun ? "would not be" : was} ${PARTICIPLE[change.verb]}: ` +
        refusalText(why, number, change, advice)
      );
    });
}

/** A lease outlives a killed runner, so it does not prove that the command is running. */
export function leaseText({ next_attempt_at }: Dispatch, now: number): string {
  return `claimed by a runner whose lease expires ${relative(next_attempt_at, now)}`;
}

/** @param now the time of the database, to say when a lease ends */
export function refusalOf(
  result: Exclude<OperatorOutcome, { outcome: "changed" }>,
  change: MessageChange,
  now?: number,
  advice?: RefusalAdvice,
): string {
  if (result.outcome === "not_found") return "message not found";
  if (result.outcome === "live" && now !== undefined)
    return `it is ${leaseText(result.row, now)}; ${advice?.live ?? "wait, or use --force"}`;
  const status = result.outcome === "wrong_status" ? `its status is ${result.row.status}; ` : "";
  return status + refusalText(result.outcome, 1, change, advice);
}

/** Returns why messages were refused, and what to do about it. */
function refusalText(
  why: keyof BulkChangeProgress["refused"],
  number: number,
  change: MessageChange,
  advice: RefusalAdvice | undefined,
): string {
  const isOne = number === 1;
  switch (why) {
    case "wrong_status":
      return WRONG_STATUS[change.verb];
    case "live":
      return (
        `${isOne ? "it is" : "they are"} claimed by a runner; ` +
        (advice?.live ?? "wait for the lease to expire (see outbox show ID), or use --force")
      );
    case "past_expiry":
      return (
        `${isOne ? "its" : "their"} expiry has passed; ` +
        (advice?.expiry ?? "set a new one with --expires-in")
      );
    case "expires_first":
      return (
        `${isOne ? "it would expire before it is" : "they would expire before they are"} due; ` +
        (advice?.expiry ??
          (gapOf(change) > 0
            ? "use a longer --expires-in or a faster --rate"
            : "choose an earlier time, or set a later expiry with --expires-in"))
      );
    case "moving":
      return (
        `${isOne ? "it is" : "they are"} being moved to another source ` +
        "(see outbox hold); run outbox move again to finish"
      );
    default:
      return why satisfies never;
  }
}

/** @example scopeText(scope) === "messages of kind build to seat-1" */
export function scopeText(scope: HoldScope): string {
  const { deliverTo, kind, orderingKey } = scope;
  if (isEverything(scope)) return "all messages";
  const parts = [
    kind === null ? "" : ` of kind ${kind}`,
    orderingKey === null ? "" : ` with ordering key ${orderingKey}`,
    deliverTo === null ? "" : ` to ${deliverTo}`,
  ];
  return `messages${parts.join("")}`;
}

export function heldText(
  scope: HoldScope,
  { ends_at }: PlannedHold,
  { zone, dryRun = false }: TextOptions,
): string {
  const end = ends_at === null ? "resumed" : formatTime(ends_at, zone);
  return escapeControls(`${scopeText(scope)} ${dryRun ? "would be" : "are"} on hold until ${end}`);
}

/** @param left the holds of other scopes that keep back some of these messages */
export function notHeldText(scope: HoldScope, left: readonly Hold[], naming: Naming): string {
  const list = `list holds with ${commandIn("hold", naming)}`;
  if (!isEverything(scope))
    return `nothing to resume: no hold applies to exactly the ${scopeText(scope)}; ${list}`;
  return left.some(({ moving_to }) => moving_to === null)
    ? "nothing to resume: no hold applies to all messages; add --force to end every hold"
    : "nothing to resume: there are no holds to end";
}

/** Returns what was resumed, as subjects of a sentence. */
export function resumedParts({ holds, circuit, wasRateLimited }: ResumeResult): readonly string[] {
  if (circuit === null) return [count(holds, "hold")];
  const why = wasRateLimited === true ? "rate limit" : "circuit breaker";
  const pause = escapeControls(`the ${why} pause for ${circuit}`);
  return holds === 0 ? [pause] : [count(holds, "hold"), pause];
}
