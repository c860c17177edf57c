/**
 * Decides which pools a claim is for. A pool is a set of slots that several routes share, such as
 * those of a worker's webhooks.
 *
 * A claim has one size, and no separate limit for each pool. So a claim for several pools must fit
 * into the pool with the least room, and one pool's backlog can fill the whole claim. After a claim
 * that returns as many messages as it asked for, each pool therefore gets a claim of its own.
 */
import type { Pool } from "../../transport/transport.ts";
import type { Capacity } from "../capacity.ts";
import type { Plan, Route } from "../plan.ts";

export class PoolTurns {
  /** The pools that are owed a claim of their own, in order. */
  private owed: readonly Pool[] = [];
  /** The pool whose turn it is, if any. */
  private current: Pool | undefined;
  /** The pools with room that the claim leaves out. */
  private skipped: readonly (Pool | undefined)[] = [];

  nextClaim({ routes }: Plan, capacity: Pick<Capacity, "roomIn"> | null): void {
    const open = poolsOf([...routes.values()].filter((route) => capacity?.roomIn(route) !== 0));
    this.current = this.owed.find((pool) => open.includes(pool));
    this.skipped = this.current === undefined ? [] : open.filter((pool) => pool !== this.current);
  }

  /** Whether the next claim must leave out this route. */
  skips(route: Route | null): boolean {
    return this.skipped.includes(route?.transport.pool);
  }

  /** @returns whether this claim left out a pool, so that another one has to follow */
  claimed({ routes }: Plan, isFull: boolean): boolean {
    const { current } = this;
    // A full claim may have left messages behind, so every pool is owed a turn, this one last.
    const pools = isFull ? poolsOf([...routes.values()]) : this.owed;
    const others = pools.filter((pool) => pool !== current);
    this.owed = isFull && current !== undefined ? [...others, current] : others;
    return this.skipped.length > 0;
  }
}

function poolsOf(routes: readonly (Route | null)[]): Pool[] {
  return [...new Set(routes.flatMap((route) => route?.transport.pool ?? []))];
}
