/** The two properties of a worker's kinds that matter to prefetch: limits and priorities. */
import { PRIORITIES } from "../../core/priority.ts";
import type { Route, Routing } from "../plan.ts";

/**
 * Whether claims of this route must start at once. The database spaces claims by `pace`, so queued
 * claims could start too close together. A waiting claim would also count against the kind's
 * `concurrency` for all workers.
 */
export function isLimited(route: Route | null): boolean {
  return route?.concurrency !== undefined || (route?.paceS ?? 0) > 0;
}

export function hasLimited({ routes }: Routing): boolean {
  return [...routes.values()].some(isLimited);
}

/** Rank 0 is the highest priority. */
export function rankOf(route: Route | null): number {
  return PRIORITIES.indexOf(route?.priority ?? "normal");
}

/** The highest priority that any kind has. */
export function topRank(plan: Routing): number {
  return Math.min(...ranksIn(plan));
}

/** Whether the kinds differ in priority. */
export function hasPriorities(plan: Routing): boolean {
  return new Set(ranksIn(plan)).size > 1;
}

function ranksIn({ routes, defaultRoute }: Routing): number[] {
  return [defaultRoute, ...routes.values()].filter((route) => route !== null).map(rankOf);
}
