/** Reports the messages that were dead-lettered or are past their deadline. Pure. */
import type { Dispatch } from "../core/dispatch.ts";
import { deadLetterReason } from "../core/lifecycle.ts";
import { refOf } from "../core/ref.ts";
import { REVIVAL_KIND } from "../core/revival.ts";
import { inLocalTime, lasting, type View } from "./causes.ts";
import {
  expiryFor,
  type Fix,
  flagsOf,
  hasExpired,
  inShell,
  markSeen,
  fixForMessage,
  sourceFlags,
} from "./fixes.ts";
import { type Problem, problem } from "./problems.ts";
import { retryEnded } from "./retries.ts";
import { retryInSteps } from "./retry_steps.ts";
import { type Failed, type Share, shareOf, sumOf } from "./shares.ts";
import { restOf, withFixesForAll } from "./summary.ts";
import { type ExplainContext, type Explainable, lastErrorOf } from "./explain_context.ts";

/** How long a dead letter or an expiry needs attention, unless it is marked as seen. */
export const NEW_DEAD_LETTER_S = 86_400;

/** Dead letters with the same reason and destination. */
export interface DeadLetterCount {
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
 * @param errors the last errors of these dead letters, or of the newest of them
 * @param newest the dead letters from which the retries are built. If any is superseded, these are
 *   all that were read. Otherwise, if any has expired, they are the newest expired ones and the
 *   newest unexpired ones. Otherwise the list is empty, because one filter retries them all.
 */
export function deadLetterProblem(
  deadLetters: readonly DeadLetterCount[],
  seenAt: number | null,
  isOnly: boolean,
  view: View,
  errors: readonly Failed[] = [],
  newest: readonly Lost[] = [],
): Problem | null {
  const count = sumOf(deadLetters);
  if (count === 0) return null;

  const since = seenAt === null ? "1d" : String(seenAt);
  const when =
    seenAt === null ? "in the last day" : `since ${inLocalTime(Math.ceil(seenAt), view)}`;
  const params = { status: "dead_letter", since };
  // `--before` keeps the retry's `--expires-in` from changing the expiry of a message that is
  // dead-lettered after this command was suggested.
  const retry = newest.length === 0 ? params : { ...params, before: justAfter(newest) };

  const which = sourceFlags(view.naming, isOnly);
  const look = `outbox ls${flagsOf(params)}${which}`;
  const noun = count === 1 ? "dead letter" : "dead letters";
  const label = count === 1 ? "Retry" : "Retry all";
  const namedLabel = `Retry ${noun}`;
  const fixes = [
    ...(newest.every(isCurrent)
      ? retryEnded(newest, { label, namedLabel, params: retry }, view)
      : retryCurrent(newest, count, view)),
    { ...inShell("List", look, "list"), filter: params },
    markSeen(view.naming, isOnly),
  ];

  return problem({
    weight: "lost",
    tone: "lost",
    why: `${count} ${noun} ${when}: ${reasonsOf(deadLetters, view)}`,
    errorOrNote: errors[0]?.last_error ?? null,
    whatNext: supersededNote(newest),
    fixes,
    count,
    sort: "dead",
    shares: deadShares(deadLetters, errors, view),
    fixesForAll: fixes,
  });
}

export function isCurrent({ is_superseded }: Lost): boolean {
  return is_superseded !== 1;
}

function supersededNote(messages: readonly Lost[]): string {
  const { length } = messages.filter((it) => !isCurrent(it));
  if (length === 0) return "";
  return length === 1
    ? "1 message was superseded by a newer one, and needs no retry."
    : `${length} messages were superseded by newer ones, and need no retry.`;
}

/**
 * Returns the steps that retry the dead letters, except those that a newer message has superseded.
 * @param count how many dead letters there are. If there are very many, `read` has only the oldest,
 *   and the superseded ones among the newest.
 */
function retryCurrent(read: readonly Lost[], count: number, view: View): Fix[] {
  const current = read.filter(isCurrent);
  const unreadFrom = read.length < count ? Math.max(...current.map(({ at }) => at)) : Infinity;
  return retryInSteps(
    current,
    { filter: { status: "dead_letter" }, selected: read, unreadFrom },
    view,
  );
}

/** Returns the `--before` that still selects all of these. Times are parsed to the millisecond. */
function justAfter(messages: readonly Lost[]): string {
  return (Math.max(...messages.map(({ at }) => at)) + 0.002).toFixed(3);
}

/** Groups dead letters by destination and error. Those with unread errors get a share too. */
function deadShares(
  deadLetters: readonly DeadLetterCount[],
  errors: readonly Failed[],
  view: View,
): Share[] {
  if (sumOf(errors) >= sumOf(deadLetters)) return errors.map((each) => shareOf(each, view));

  const read = Map.groupBy(errors, ({ deliver_to }) => deliver_to);
  return [...Map.groupBy(deadLetters, ({ deliver_to }) => deliver_to)].flatMap(([to, all]) => {
    const known = read.get(to) ?? [];
    const unread = { deliver_to: to, last_error: null, count: sumOf(all) - sumOf(known) };
    if (unread.count <= 0) return known.map((each) => shareOf(each, view));
    return [...known, unread].map((each) => shareOf(each, view, known.length > 0));
  });
}

/** @example "never acknowledged by seat-5" */
function reasonsOf(deadLetters: readonly DeadLetterCount[], { shown }: View): string {
  const reasons = Map.groupBy(deadLetters, ({ reason }) => reason);
  const [first] = deadLetters;
  if (reasons.size === 1 && first !== undefined) {
    const why = deadLetterReason(first.reason);
    if (deadLetters.length > 1) return why;
    const to = shown(first.deliver_to);
    return first.reason === "ack_timeout" ? `${why} by ${to}` : `${why} (to ${to})`;
  }
  return [...reasons]
    .map(([reason, alike]) => `${deadLetterReason(reason)} (${sumOf(alike)})`)
    .join(", ");
}

export interface LostMessages {
  /** Those that need attention come first, then the largest. */
  readonly groups: readonly Missed[];
  /**
   * Every loss that was read, even if a later delivery made up for it. The filter of a retry may
   * select any of them.
   */
  readonly read: readonly Lost[];
  /** Whether there were too many to check. */
  readonly isCapped: boolean;
}

/** A dead letter or an expired message. It stays `pending` until a runner notices its deadline. */
export interface Lost extends Pick<
  Dispatch,
  "seq" | "kind" | "deliver_to" | "ordering_key" | "last_error" | "expires_at"
> {
  readonly status: "expired" | "dead_letter" | "pending";
  /** When a runner ended it, or its deadline if none has yet. Epoch seconds. */
  readonly at: number;
  /** 1 if a newer message has taken its dedup key. */
  readonly is_superseded?: number;
}

/** Lost messages of one kind to one destination. The row fields are those of the newest. */
export interface Missed extends Pick<Lost, "seq" | "kind" | "deliver_to" | "status"> {
  /** Whether they need attention. */
  readonly isUrgent: boolean;
  readonly messages: readonly Lost[];
  /** The newest message with its blockers. Set for the groups that are listed one by one. */
  readonly newest?: Explainable | undefined;
  readonly count: number;
  /** The latest `at` of its messages. */
  readonly lastAt: number;
}

/** Groups of one sort beyond this number are reported together. */
export const MAX_LISTED = 10;

export function sortOfLoss({ isUrgent, status }: Missed): string {
  return isUrgent ? "urgent" : status === "dead_letter" ? status : "expired";
}

/** @param isOnly whether there is no other source */
export function lossProblems(
  losses: LostMessages,
  isOnly: boolean,
  view: ExplainContext,
): Problem[] {
  const source = sourceFlags(view.naming, isOnly);
  const seen = markSeen(view.naming, isOnly);

  const problems = [...Map.groupBy(losses.groups, sortOfLoss).values()].flatMap((alike) => {
    const listed = alike.slice(0, MAX_LISTED).map((group) => ({
      ...groupProblem(group, losses.isCapped, view),
      fixes: [...retriesOf(group, losses, view), seen],
    }));
    const [first] = listed;
    const others = alike.slice(MAX_LISTED);
    const shares = others.flatMap((group) => sharesOf(group, view));
    const rest = first && others[0] ? restOf([{ ...first, count: sumOf(others), shares }]) : [];
    const all = alike.flatMap(toRetry);
    return withFixesForAll([...listed, ...rest], () => [...retryLost(all, {}, losses, view), seen]);
  });
  if (!losses.isCapped) return problems;

  const list = inShell("List", `outbox ls --status dead_letter --status expired${source}`, "list");
  const why = "Too many messages ended undelivered to check them all";
  const input = { weight: "kept", tone: "waits", flaw: "unchecked", why } as const;
  return [...problems, problem({ ...input, fixes: [list, seen] })];
}

/**
 * Returns the messages of a group that need a retry. Superseded messages do not. Of revival pings,
 * only the newest does, because one ping is enough to wake the agent.
 */
export function toRetry({ messages, seq }: Missed): Lost[] {
  return messages.filter((it) => isCurrent(it) && (it.kind !== REVIVAL_KIND || it.seq === seq));
}

function groupProblem(group: Missed, isLowerBound: boolean, view: ExplainContext): Problem {
  const { seq, kind, deliver_to: to, status, count, newest, isUrgent } = group;
  const isDead = status === "dead_letter";
  const how = isDead ? `${count === 1 ? "was" : "were"} dead-lettered` : "expired";
  const what = `(${kind} to ${view.shown(to)}) ${how}`;
  const circuit = newest?.open_until == null ? "" : "Its circuit breaker is still open.";

  // An expiry is dated by its deadline, because a runner may end the message much later.
  const times = group.messages.map(({ at, expires_at }) => (isDead ? at : (expires_at ?? at)));
  const ago = `${lasting(Math.max(...times), view)} ago`;
  return problem({
    weight: "lost",
    tone: isUrgent ? "lost" : "waits",
    flaw: "lost",
    why:
      count === 1
        ? `Message ${refOf(seq, view.naming)} ${what} ${ago}`
        : `${isLowerBound ? "At least " : ""}${count} messages ${what}, most recently ${ago}`,
    errorOrNote: newest === undefined ? null : lastErrorOf(newest, view),
    whatNext: `${supersededNote(group.messages)} ${circuit}`.trim(),
    count,
    isLowerBound,
    isSampled: isLowerBound,
    sort: isDead ? "older dead" : "expired",
    shares: sharesOf(group, view),
  });
}

/** Divides a group by last error. A message without one gets the error of its open circuit. */
function sharesOf({ messages, deliver_to, newest }: Missed, view: ExplainContext): Share[] {
  const ofCircuit =
    newest === undefined ? null : lastErrorOf({ ...newest, last_error: null }, view);
  return Array.from(
    Map.groupBy(messages, ({ last_error }) => last_error ?? ofCircuit),
    ([last_error, { length: count }]) => shareOf({ deliver_to, last_error, count }, view),
  );
}

function retriesOf(group: Missed, losses: LostMessages, view: View): Fix[] {
  const { kind, deliver_to: to } = group;
  const messages = group.messages.filter(isCurrent);
  if (messages.length === 0) return [];

  const seq = Math.max(...messages.map((it) => it.seq));
  const expiry = expiryFor(
    messages.filter((it) => it.seq === seq),
    view.now,
  );
  if (messages.length === 1) return [fixForMessage("Retry", "retry", seq, view.naming, expiry)];

  const labels = ["Retry the newest", (message: string) => `Retry ${message}`] as const;
  const newest = fixForMessage(labels, "retry", seq, view.naming, expiry);
  if (kind === REVIVAL_KIND) return [newest];

  // Do not offer the newest message alone if it would overtake an earlier loss of its ordering key.
  const key = messages.find((it) => it.seq === seq)?.ordering_key ?? null;
  const overtakes = key !== null && messages.some((it) => it.ordering_key === key && it.seq < seq);
  return [...retryLost(messages, { kind, to }, losses, view), ...(overtakes ? [] : [newest])];
}

/**
 * Returns the commands that retry the losses in `own`. A filter is used only if it is known to
 * select no other message, such as a loss that a later delivery made up for.
 */
function retryLost(
  own: readonly Lost[],
  scope: { readonly kind?: string; readonly to?: string },
  { groups, read, isCapped }: LostMessages,
  view: View,
): Fix[] {
  const status = own[0]?.status ?? "pending";
  const isDead = status === "dead_letter";
  const times = own.map(({ at }) => at);
  const since = Math.floor(Math.min(...times));
  const before = Math.floor(Math.max(...times)) + 1;
  const span = { since: String(since), before: String(before) };
  const params = { status, ...(!isDead && { reason: "deadline" }), ...scope, ...span };

  const isInSpan = ({ at }: Lost): boolean => at >= since && at < before;
  const isInScope = (it: Lost): boolean =>
    scope.to === undefined || (it.kind === scope.kind && it.deliver_to === scope.to);
  const isSelected = (it: Lost): boolean => it.status === status && isInSpan(it) && isInScope(it);

  // The filter's new expiry could reach a dead letter that was not read and has more time left.
  const mayShortenExpiry = isCapped && isDead && own.every((it) => hasExpired(it, view.now));
  const canUseFilter = status !== "pending" && !mayShortenExpiry;
  const selected = canUseFilter ? read.filter(isSelected) : [];

  const seqs = new Set(own.map(({ seq }) => seq));
  const isExact = canUseFilter && own.every(isSelected) && selected.every((it) => seqs.has(it.seq));
  if (isExact) {
    const namedLabel = isDead ? "Retry dead letters" : "Retry expired";
    return retryEnded(own, { label: "Retry all", namedLabel, params }, view);
  }

  const hasOrderingKey = own.some((it) => it.ordering_key !== null);
  if (hasOrderingKey || groups.some(hasSuperseded))
    return retryInSteps(own, { filter: params, selected }, view);
  return retryEnded(own, null, view);
}

function hasSuperseded({ messages }: Missed): boolean {
  return !messages.every(isCurrent);
}
