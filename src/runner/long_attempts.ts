/**
 * When slots are shared out, a running attempt counts against its destination, and so delays that
 * destination's other kinds. This module chooses the destinations that are exempt.
 * - Those with a long attempt: one that is still running after as many further starts as there are
 *   slots. Such an attempt may be hanging, so these destinations get further slots only while
 *   enough are left for the others.
 * - Those with a stream: a recent success while some kind was at its `concurrency`. Other kinds
 *   then start out of turn, and can keep a destination busy for ever. The successes show that this
 *   destination does not hang, so it is exempt however few slots are left.
 */
import { PRIORITIES } from "../core/priority.ts";
import type { SharedSlots } from "../store/delivery.ts";
import type { Pool } from "../transport/transport.ts";
import type { Plan, Route } from "./plan.ts";

/**
 * The share of the slots that destinations with a long attempt may fill together. It grows with
 * their number: with a fixed half of eight slots, three long attempts would leave their
 * destinations only one more slot to take turns in.
 */
const SHARE = { each: 1 / 4, least: 1 / 2, most: 3 / 4 };
/** A destination with this many kinds running gets no slot for another one. */
const MOST_KINDS = 3;
/** How many destinations with a stream are remembered. */
const MOST_STREAMS = 16;

export interface RoutedAttempt {
  readonly kind: string;
  readonly deliverTo: string;
  readonly route: Route | null;
}

export class LongAttempts {
  /** The running attempts, each with the value of `starts` when it started. */
  private readonly running = new Map<RoutedAttempt, number>();
  /** For each destination with a stream, `starts` at its latest success. Oldest first. */
  private readonly streams = new Map<string, number>();
  private starts = 0;

  started(attempt: RoutedAttempt): void {
    this.running.set(attempt, (this.starts += 1));
  }

  ended(attempt: RoutedAttempt): void {
    this.running.delete(attempt);
  }

  /** Notes a success while another kind is at its `concurrency`. */
  streamed({ deliverTo }: RoutedAttempt): void {
    this.streams.delete(deliverTo);
    this.streams.set(deliverTo, this.starts);
    if (this.streams.size > MOST_STREAMS)
      this.streams.delete(this.streams.keys().next().value ?? "");
  }

  /**
   * Returns which kinds compete for the same slots, and which destinations are exempt. Returns
   * undefined if the runner has only one kind.
   */
  sharedSlots(plan: Plan): SharedSlots | undefined {
    if (plan.defaultRoute === null && plan.routes.size < 2) return undefined;

    // Only a library worker divides its slots among its pools.
    const poolOf = (route: Route | null): Pool | undefined =>
      plan.runsHandlers ? route?.transport.pool : undefined;
    const pools = [...new Set([...plan.routes.values(), plan.defaultRoute].map(poolOf))];

    // Each pair of pool and priority is a group with its own number. Normal priority in the first
    // pool gives 0, which is the default and needs no entry.
    const groups = new Map<string, number>();
    for (const [kind, route] of plan.routes) {
      const rank = PRIORITIES.indexOf(route?.priority ?? "normal") - PRIORITIES.indexOf("normal");
      const group = pools.indexOf(poolOf(route)) * PRIORITIES.length + rank;
      if (group !== 0) groups.set(kind, group);
    }

    const byPool = Map.groupBy(this.running.keys(), ({ route }) => poolOf(route));
    const except = [...byPool].flatMap(([pool, attempts]) =>
      this.exemptDestinations(attempts, pool?.slots ?? plan.concurrency),
    );
    // A stream is over after as many starts as there are slots, unless a success renews it.
    for (const [to, at] of this.streams) if (this.starts - at < plan.concurrency) except.push(to);
    return { groups, except };
  }

  /** Returns the destinations that may start another kind beside a long attempt. */
  private exemptDestinations(attempts: readonly RoutedAttempt[], slots: number): string[] {
    const isLong = (it: RoutedAttempt): boolean =>
      this.starts - (this.running.get(it) ?? 0) >= slots;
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
    // Rotates who gets the spare slots. The step is irrational, so that it cannot fall into step
    // with the destinations' turns and always choose the same ones.
    const first = Math.floor(((this.starts * Math.SQRT2) % 1) * names.length);
    return [...names.slice(first), ...names.slice(0, first)].slice(0, spare);
  }
}
