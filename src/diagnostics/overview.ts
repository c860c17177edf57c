/** The first lines of `status`: does it work, what waits, who delivers. Pure. */
import { ahead, lasting, type View } from "./causes.ts";
import type { Standing } from "../core/clock.ts";
import type { Deliverer } from "./deliverer.ts";
import { needsAttention, type Problem, waiting } from "./problems.ts";
import { verdictOn } from "./verdict.ts";

/** Counts of messages. */
export interface MessageTotals {
  readonly waiting: number;
  /** How many of them are due. */
  readonly due: number;
  readonly isDueLowerBound?: boolean;
  readonly held: number;
  readonly isHeldLowerBound?: boolean;
  readonly dead: number;
  /** When the next message is due, epoch seconds. Null if some wait for another reason. */
  readonly nextDueAt: number | null;
  /** How many are being sent now. They do not count as waiting. */
  readonly sending: number;
}

/** What will be sent, and when. */
export type Coming = Pick<
  MessageTotals,
  "waiting" | "due" | "isDueLowerBound" | "nextDueAt" | "sending"
>;

/** The messages of a database that are pending or claimed. */
interface Unfinished extends Pick<MessageTotals, "due" | "isDueLowerBound" | "nextDueAt"> {
  /** How many are pending. */
  readonly count: number;
  /** Who claimed a message, and when the lease ends, in epoch seconds. */
  readonly claimed: readonly { readonly holder: string; readonly lease_ends_at: number }[];
}

/**
 * Counts claimed messages as being sent. If the runner was killed, the message waits instead, and
 * comes due when its lease ends.
 */
export function withClaimed(
  { count, due, nextDueAt, claimed, ...bound }: Unfinished,
  { now, standingOf }: { readonly now: number; readonly standingOf: (holder: string) => Standing },
): Coming {
  const left = claimed.filter(
    ({ holder, lease_ends_at: endsAt }) => endsAt <= now || standingOf(holder) === "gone",
  );
  const ends = left.map(({ lease_ends_at: endsAt }) => endsAt);
  const next = Math.min(nextDueAt ?? Infinity, ...ends.filter((endsAt) => endsAt > now));

  return {
    ...bound,
    waiting: count + left.length,
    due: due + ends.filter((endsAt) => endsAt <= now).length,
    nextDueAt: next === Infinity ? null : next,
    sending: claimed.length - left.length,
  };
}

/**
 * Returns the first sentence, and the rest: whether a person is needed, and what waits.
 * @param totals null if no database could be read
 */
export function headline(
  problems: readonly Problem[],
  totals: MessageTotals | null,
  view: Pick<View, "now">,
): readonly [first: string, rest: string] {
  const count = problems.filter(needsAttention).length;
  const isStopped = problems.some(({ weight }) => weight === "stops");
  const needed = `${count} ${count === 1 ? "problem needs" : "problems need"} attention.`;
  const first = isStopped ? "Delivery has stopped." : count > 0 ? needed : verdictOn(problems);

  const rest = [
    isStopped && count > 1 ? needed : "",
    totals === null ? "" : totalsText(totals, { isStopped, isWell: count === 0 }, view),
  ];
  return [first, rest.filter((sentence) => sentence !== "").join(" ")];
}

function totalsText(
  totals: MessageTotals,
  { isStopped, isWell }: { readonly isStopped: boolean; readonly isWell: boolean },
  { now }: Pick<View, "now">,
): string {
  const { waiting: count, held, dead, nextDueAt, sending } = totals;
  // The headline adds at most one fact to the count. The rest of `status` shows the others.
  const isHeld = held > 0 && isWell;
  const fact = isHeld
    ? held === count
      ? "all on hold"
      : `${atLeast(held, totals.isHeldLowerBound)} on hold`
    : dead > 0 && !isStopped && (count > 0 || sending === 0)
      ? `${dead} dead-lettered`
      : isWell || nextDueAt !== null || count === 0
        ? dueText(totals, { now })
        : "";
  return `${count === 0 ? "No messages are waiting" : waiting(count)}${fact === "" ? "" : `, ${fact}`}.`;
}

function atLeast(count: number, isLowerBound = false): string {
  return isLowerBound ? `at least ${count}` : String(count);
}

/** @example "the next is due in 5m" */
export function dueText(
  { waiting: count, due, isDueLowerBound, nextDueAt, sending }: Coming,
  { now }: Pick<View, "now">,
): string {
  if (count === 0 && sending > 0)
    return `${sending} ${sending === 1 ? "is" : "are"} being delivered`;
  if (due > 0)
    return due === count
      ? "due now"
      : `${atLeast(due, isDueLowerBound)} ${due === 1 ? "is" : "are"} due`;
  if (nextDueAt === null) return "";
  const next = `due in ${ahead(nextDueAt, { now })}`;
  return count === 1 ? next : `the next is ${next}`;
}

/** The most hosts that a line names. The others are counted. */
const MOST_HOSTS = 3;

/** @param hosts the host of each of several runners */
export function runnersText(hosts: readonly string[]): string {
  const all = [...new Set(hosts)].toSorted();
  const names = all.slice(0, MOST_HOSTS);
  const last = all.length > MOST_HOSTS ? `${all.length - MOST_HOSTS} more` : names.pop();
  const where = names.length === 0 ? last : `${names.join(", ")} and ${last}`;
  return `${hosts.length} runners are active on ${where}.`;
}

export function drainText(drainedAt: number, view: Pick<View, "now">): string {
  return `An application last made an attempt ${lasting(drainedAt, view)} ago, without a worker.`;
}

export function delivererText(deliverer: Deliverer, view: Pick<View, "now">): string {
  switch (deliverer.is) {
    case "running": {
      const { host, evidence } = deliverer;
      const where = host === null ? "" : ` on ${host}`;
      if (evidence?.standing === "unknown" && !evidence.isFresh)
        return `A runner started${where} ${lasting(deliverer.since, view)} ago.`;
      return `A runner has been active${where} for ${lasting(deliverer.since, view)}.`;
    }
    case "cron":
      return `outbox run --once last ran ${lasting(deliverer.since, view)} ago.`;
    case "none": {
      const { last } = deliverer;
      if (last === null) return "No runner has been started yet.";
      const ago = `${lasting(last.endedAt, view)} ago.`;
      if (last.how === "silent") return `A runner was last seen ${ago}`;
      if (last.how === "killed")
        return `The last runner started ${lasting(last.endedAt, view)} ago and was killed.`;
      return last.how === "run"
        ? `The last runner stopped ${ago}`
        : `outbox run --once last ran ${ago}`;
    }
    default:
      return deliverer satisfies never;
  }
}
