/**
 * Splits a retry that no single filter selects into steps that keep each key in order. Pure.
 *
 * A step is one `retry` command, which names up to `MOST_NAMED` messages by ID or selects a time
 * range. A message may join a step only if the previous wanted message of its ordering key is in
 * that step or an earlier one. The choice is greedy: each step is the largest of the candidates.
 */
import type { Dispatch } from "../core/dispatch.ts";
import { count } from "../core/format.ts";
import type { View } from "./causes.ts";
import { byFilter, expiryFor, type Fix, hasExpired, type Retryable } from "./fixes.ts";
import { MOST_NAMED, retryNamed } from "./retries.ts";

/** The most steps that are shown at once. `status` suggests the next ones when these are done. */
export const MOST_STEPS = 5;

interface Ended
  extends Retryable, Pick<Dispatch, "status" | "kind" | "deliver_to" | "ordering_key"> {
  /** The time that `--since` and `--before` compare, epoch seconds. */
  readonly at: number;
}

/** The filter that the steps narrow. */
interface Reach {
  readonly filter: Fix["params"];
  /** All messages that it selects, wanted or not. */
  readonly selected: readonly Ended[];
  /** From this time on, it may also select messages that were not read. */
  readonly unreadFrom?: number | undefined;
  /** Whether only the last step may probe an open circuit, which would release later messages. */
  readonly keepsCooldown?: boolean;
}

interface Step {
  readonly messages: readonly Ended[];
  /** Null if the messages are named by ID. */
  readonly filter: Fix["params"] | null;
}

/** Maps the `seq` of each message to the one before it in its ordering key, or to null. */
type Predecessors = ReadonlyMap<number, number | null>;

/** Returns commands to run from first to last. Each retries as many messages as it can. */
export function retryInSteps(wanted: readonly Ended[], reach: Reach, view: View): Fix[] {
  const steps: Step[] = [];
  let left = wanted.toSorted((one, other) => one.seq - other.seq);
  // An expiry that needs attention may have been read more than once, so remove duplicates.
  const distinct = new Map(reach.selected.map((it) => [it.seq, it]));
  let selected = [...distinct.values()].toSorted((one, other) => one.at - other.at);

  while (left.length > 0 && steps.length < MOST_STEPS) {
    const step = possibleSteps(left, { ...reach, selected }, view).reduce((best, each) =>
      each.messages.length > best.messages.length ? each : best,
    );
    const done = new Set(step.messages.map(({ seq }) => seq));
    steps.push(step);
    left = left.filter(({ seq }) => !done.has(seq));
    // While expired messages remain, later filters must avoid this step's messages too. If the user
    // skips this step, a later `--expires-in` could otherwise shorten their life.
    if (!left.some((it) => hasExpired(it, view.now)))
      selected = selected.filter(({ seq }) => !done.has(seq));
  }

  const isComplete = left.length === 0 && reach.unreadFrom === undefined;
  return steps.map(({ messages, filter }, at) => {
    const next = at === 0 ? "Retry the first" : "Then retry";
    const verb = messages.length === wanted.length ? "Retry" : next;
    const label = `${verb} ${count(messages.length, "message")}`;
    const expiry = expiryFor(messages, view.now);
    if (filter !== null) return byFilter(label, "retry", { ...filter, ...expiry }, view.naming);

    const seqs = messages.map(({ seq }) => seq);
    // A retry by ID probes an open circuit breaker, unless it has a delay.
    const mayProbe = !reach.keepsCooldown || (isComplete && at === steps.length - 1);
    const flags = mayProbe ? expiry : { ...expiry, delay: "1s" };
    return { ...retryNamed(seqs, flags, view), label, namedLabel: label };
  });
}

/**
 * Returns the candidates for the next step. Only expired messages get a new expiry, so no step
 * mixes them with others.
 */
function possibleSteps(left: readonly Ended[], reach: Reach, view: View): Step[] {
  const all = predecessorsIn(left);
  return [...Map.groupBy(left, (it) => hasExpired(it, view.now)).values()].flatMap((alike) => {
    const wanted = new Map(alike.map(({ seq }) => [seq, all.get(seq) ?? null]));
    const byId = oldestById(alike, wanted);
    // Below the limit, the IDs already name every message that may go now. No filter has more.
    if (byId.messages.length < MOST_NAMED) return byId;

    const wide = [byId, ...timeRanges(reach, wanted)];
    if (wide.some(({ messages }) => messages.length === alike.length)) return wide;
    return [...wide, ...scopesOf(reach, view).flatMap((scope) => timeRanges(scope, wanted))];
  });
}

export function predecessorsIn(oldestFirst: readonly Ended[]): Predecessors {
  const latest = new Map<string | null, number>();
  const predecessors = new Map<number, number | null>();
  for (const { seq, ordering_key: key } of oldestFirst) {
    predecessors.set(seq, latest.get(key) ?? null);
    if (key !== null) latest.set(key, seq);
  }
  return predecessors;
}

/** Whether a message is wanted, and would overtake none if it were retried with `step`. */
function mayJoin({ seq }: Ended, step: ReadonlyMap<number, Ended>, wanted: Predecessors): boolean {
  const predecessor = wanted.get(seq);
  return predecessor !== undefined && (predecessor === null || step.has(predecessor));
}

function oldestById(oldestFirst: readonly Ended[], wanted: Predecessors): Step {
  const step = new Map<number, Ended>();
  for (const each of oldestFirst)
    if (step.size < MOST_NAMED && mayJoin(each, step, wanted)) step.set(each.seq, each);
  return { messages: [...step.values()], filter: null };
}

/** Returns the filter narrowed to each single status, kind and destination. */
function scopesOf(reach: Reach, { shown }: View): Reach[] {
  const by = (flag: string, field: "status" | "kind" | "deliver_to"): Reach[] =>
    [...Map.groupBy(reach.selected, (it) => it[field])]
      .filter(([, { length }]) => length > 1 && length < reach.selected.length)
      // A command must not spell out a URL with possible secrets.
      .filter(([value]) => flag !== "to" || shown(value) === value)
      .map(([value, selected]) => ({
        ...reach,
        filter: { ...reach.filter, [flag]: value },
        selected,
      }));
  return [...by("status", "status"), ...by("kind", "kind"), ...by("to", "deliver_to")];
}

/** Returns a step for each time range in which the filter selects only messages that may go. */
function timeRanges(
  { filter, selected, unreadFrom = Infinity }: Reach,
  wanted: Predecessors,
): Step[] {
  const ranges: Ended[][] = [[]];
  const step = new Map<number, Ended>();
  // A filter cannot separate messages that ended in the same millisecond, so they join a range
  // together. If one of them may not go, the range ends before them and a new one begins after.
  for (const [ms, together] of Map.groupBy(selected, ({ at }) => wholeMs(at))) {
    if (ms >= wholeMs(unreadFrom)) break;
    for (const each of together) step.set(each.seq, each);
    if (together.every((each) => mayJoin(each, step, wanted))) ranges.at(-1)?.push(...together);
    else {
      step.clear();
      ranges.push([]);
    }
  }

  const text = (ms: number): string => (ms / 1_000).toFixed(3);
  return ranges.flatMap((messages) => {
    const first = messages[0];
    const last = messages.at(-1);
    if (first === undefined || last === undefined) return [];
    const span = { since: text(wholeMs(first.at)), before: text(wholeMs(last.at) + 1) };
    return { messages, filter: { ...filter, ...span } };
  });
}

/** Rounds down to the precision of a filter. `Math.floor` could be off by one after multiplying. */
function wholeMs(epochS: number): number {
  const ms = Math.round(epochS * 1_000);
  return ms / 1_000 > epochS ? ms - 1 : ms;
}
