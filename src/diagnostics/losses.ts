/** Reports the messages that were dead-lettered or are past their deadline. Pure. */
import type { Dispatch } from "../core/dispatch.ts";
import { deadLetterReason } from "../core/lifecycle.ts";
import { refOf } from "../core/ref.ts";
import { inLocalTime, lasting, type View } from "./causes.ts";
import { byFilter, flagsOf, inShell, NEW_EXPIRY, onMessage, sourceFlags } from "./fixes.ts";
import { type Problem, problem } from "./problems.ts";
import { type ExplainContext, type Explainable, lastErrorOf } from "./waiting_cause.ts";

/** Dead letters with the same reason and destination. */
export interface DeadLetterGroup {
  /** The last word of the reason code. */
  readonly reason: string;
  readonly deliver_to: string;
  readonly count: number;
  /** How many of them are past their expiry. */
  readonly expired?: number;
}

/**
 * The problem for the dead letters since `seenAt`, or in the last day.
 * @param seenAt when a person last ran `status --seen`, epoch seconds; null if not in the last day
 * @param isOnly whether there is no other source
 */
export function deadLetterProblem(
  deadLetters: readonly DeadLetterGroup[],
  seenAt: number | null,
  isOnly: boolean,
  view: View,
): Problem | null {
  const count = deadLetters.reduce((sum, each) => sum + each.count, 0);
  if (count === 0) return null;
  const since = seenAt === null ? "1d" : String(seenAt);
  const when =
    seenAt === null ? "in the last day" : `since ${inLocalTime(Math.ceil(seenAt), view)}`;
  const params = { status: "dead_letter", since };
  const retry = deadLetters.some(({ expired = 0 }) => expired > 0)
    ? { ...params, ...NEW_EXPIRY }
    : params;
  const which = sourceFlags(view.naming, isOnly);
  const look = `outbox ls${flagsOf(params)}${which}`;
  const noun = count === 1 ? "dead letter" : "dead letters";
  return problem({
    weight: "lost",
    tone: "lost",
    why: `${count} ${noun} ${when}: ${reasonsOf(deadLetters, view)}`,
    fixes: [
      byFilter(count === 1 ? "Retry" : "Retry all", "retry", retry, view.naming, `Retry ${noun}`),
      inShell("List", look, "list"),
      inShell("Mark as seen", `outbox status --seen${which}`, "seen"),
    ],
    count,
  });
}

/** @example "never acknowledged by seat-5" */
function reasonsOf(deadLetters: readonly DeadLetterGroup[], { shown }: View): string {
  const reasons = Map.groupBy(deadLetters, ({ reason }) => reason);
  const [first] = deadLetters;
  if (reasons.size === 1 && first !== undefined) {
    const why = deadLetterReason(first.reason);
    if (deadLetters.length > 1) return why;
    const to = shown(first.deliver_to);
    return first.reason === "ack_timeout" ? `${why} by ${to}` : `${why} (to ${to})`;
  }
  return [...reasons]
    .map(([reason, alike]) => [
      deadLetterReason(reason),
      alike.reduce((sum, { count }) => sum + count, 0),
    ])
    .map(([why, count]) => `${why} (${count})`)
    .join(", ");
}

export interface Losses {
  /** Those that need attention come first. */
  readonly groups: readonly Missed[];
  /** Whether there were too many to check. */
  readonly isCapped: boolean;
}

/** Lost messages of one kind to one destination. The row fields are those of the newest. */
export interface Missed extends Pick<Dispatch, "seq" | "kind" | "deliver_to"> {
  readonly status: "expired" | "dead_letter" | "pending";
  /** Whether they need attention. */
  readonly isUrgent: boolean;
  readonly newest?: Explainable | undefined;
  readonly count: number;
  /** When the first and the last of them were lost, epoch seconds. */
  readonly firstAt: number;
  readonly lastAt: number;
}

/** Groups beyond this number are reported as one problem. */
export const MAX_LISTED = 10;

/** @param isOnly whether there is no other source */
export function lossProblems(
  { groups, isCapped }: Losses,
  isOnly: boolean,
  view: ExplainContext,
): Problem[] {
  const source = sourceFlags(view.naming, isOnly);
  const seen = inShell("Mark as seen", `outbox status --seen${source}`, "seen");
  const problems = groups.slice(0, MAX_LISTED).map((group) => groupProblem(group, view));
  const rest = groups.slice(MAX_LISTED);
  const more = rest.reduce((sum, { count }) => sum + count, 0);
  const fixes = [
    inShell("List", `outbox ls --status dead_letter --status expired${source}`, "list"),
  ];
  const why = `${more} more ${more === 1 ? "message was" : "messages were"} lost`;
  if (rest[0] !== undefined) problems.push(problem({ ...gravityOf(rest[0]), why, fixes }));
  const unchecked = {
    flaw: "unchecked",
    why: "Too many messages ended undelivered to check them all",
  } as const;
  if (isCapped) problems.push(problem({ ...unchecked, weight: "kept", tone: "waits", fixes }));
  return problems.map((each) => ({ ...each, fixes: [...each.fixes, seen] }));
}

function gravityOf({ isUrgent }: Missed): Pick<Problem, "weight" | "tone" | "flaw"> {
  return { weight: "lost", tone: isUrgent ? "lost" : "waits", flaw: "lost" };
}

function groupProblem(group: Missed, view: ExplainContext): Problem {
  const { seq, kind, deliver_to: to, status, count, newest } = group;
  const isDead = status === "dead_letter";
  const how = isDead ? `${count === 1 ? "was" : "were"} dead-lettered` : "expired";
  const what = `(${kind} to ${view.shown(to)}) ${how}`;
  const ago = `${lasting(group.lastAt, view)} ago`;
  const since = String(Math.floor(group.firstAt));
  const expiry = newest?.expires_at === null ? {} : NEW_EXPIRY;
  const filter = { status, ...(!isDead && { reason: "deadline" }), kind, to, since, ...expiry };
  // One ping is enough to wake a seat.
  const offersAll = count > 1 && kind !== "revival_ping" && status !== "pending";
  const all = isDead ? "Retry dead letters" : "Retry expired";
  const retryNewest = ["Retry the newest", (message: string) => `Retry ${message}`] as const;
  return problem({
    ...gravityOf(group),
    why:
      count === 1
        ? `Message ${refOf(seq, view.naming)} ${what} ${ago}`
        : `${count} messages ${what}, most recently ${ago}`,
    said: newest === undefined ? null : lastErrorOf(newest, view),
    then: newest?.open_until == null ? "" : "Its circuit breaker is still open.",
    fixes: [
      ...(offersAll ? [byFilter("Retry all", "retry", filter, view.naming, all)] : []),
      onMessage(count === 1 ? "Retry" : retryNewest, "retry", seq, view.naming, expiry),
    ],
    count,
  });
}
