/**
 * Decides where a runner's own attempts keep the other kinds of their destination waiting. A short
 * attempt may do so, but a long one must not. It looks like one that hangs, however, so the
 * destinations with long attempts get further slots only while enough are left for the others.
 *
 * While a kind is at its `concurrency`, the others start out of turn, and a stream of them can keep
 * a destination busy for ever. Its successes show that it does not hang, so it needs no such limit.
 */
import { PRIORITIES } from "../core/priority.ts";
import type { SharedSlots } from "../store/delivery.ts";
import type { Pool } from "../transport/transport.ts";
import type { Plan, Route } from "./plan.ts";

/**
 * The share of the slots for destinations with a long attempt. It grows with their number, because
 * three of them would otherwise take turns in a single one of eight slots.
 */
const SHARE = { each: 1 / 4, least: 1 / 2, most: 3 / 4 };
/** A destination with this many kinds running gets no slot for another one. */
const MOST_KINDS = 3;
/** How many destinations with a stream are remembered. */
const MOST_STREAMS = 16;

export interface Attempt {
  readonly kind: string;
  readonly deliverTo: string;
  readonly route: Route | null;
}

export class LongAttempts {
  /** The running attempts, each with the number of starts up to its own. */
  private readonly running = new Map<Attempt, number>();
  /** The number of starts up to the latest success of each stream, oldest first. */
  private readonly streams = new Map<string, number>();
  private starts = 0;

  started(attempt: Attempt): void {
    this.running.set(attempt, (this.starts += 1));
  }

  ended(attempt: Attempt): void {
    this.running.delete(attempt);
  }

  /** Notes a success while another kind is at its `concurrency`. */
  streamed({ deliverTo }: Attempt): void {
    this.streams.delete(deliverTo);
    this.streams.set(deliverTo, this.starts);
    if (this.streams.size > MOST_STREAMS)
      this.streams.delete(this.streams.keys().next().value ?? "");
  }

  /** Returns undefined if the runner has only one kind. */
  sharedSlots(plan: Plan): SharedSlots | undefined {
    if (plan.defaultRoute === null && plan.routes.size < 2) return undefined;
    // Only a library worker divides its slots among its pools.
    const poolOf = (route: Route | null): Pool | undefined =>
      plan.runsHandlers ? route?.transport.pool : undefined;
    const pools = [...new Set([...plan.routes.values(), plan.defaultRoute].map(poolOf))];
    const groups = new Map<string, number>();
    for (const [kind, route] of plan.routes) {
      const rank = PRIORITIES.indexOf(route?.priority ?? "normal") - PRIORITIES.indexOf("normal");
      const group = pools.indexOf(poolOf(route)) * PRIORITIES.length + rank;
      if (group !== 0) groups.set(kind, group);
    }
    const byPool = Map.groupBy(this.running.keys(), ({ route }) => poolOf(route));
    const except = [...byPool].flatMap(([pool, attempts]) =>
      this.excused(attempts, pool?.slots ?? plan.concurrency),
    );
    for (const [to, at] of this.streams) if (this.starts - at < plan.concurrency) except.push(to);
    return { groups, except };
  }

  /** Returns the destinations that may start another kind beside a long attempt. */
  private excused(attempts: readonly Attempt[], slots: number): string[] {
    const isLong = (it: Attempt): boolean => this.starts - (this.running.get(it) ?? 0) >= slots;
    if (!attempts.some(isLong)) return [];
    const slow = [...Map.groupBy(attempts, (it) => it.deliverTo)].filter(([, all]) =>
      all.some(isLong),
    );
    const held = slow.reduce((sum, [, all]) => sum + all.length, 0);
    const share = Math.min(Math.max(slow.length * SHARE.each, SHARE.least), SHARE.most);
    const spare = Math.max(0, Math.floor(slots * share) - held);
    const names = slow.flatMap(([to, all]) =>
      new Set(all.map((it) => it.kind)).size < MOST_KINDS ? to : [],
    );
    // An irrational step falls into no rhythm with the rounds of the destinations.
    const first = Math.floor(((this.starts * Math.SQRT2) % 1) * names.length);
    return [...names.slice(first), ...names.slice(0, first)].slice(0, spare);
  }
}
