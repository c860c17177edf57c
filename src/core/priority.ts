/** The priority of a kind, which decides whose due messages start first. */

/** Highest first. */
export const PRIORITIES = ["high", "normal", "low"] as const;

export type Priority = (typeof PRIORITIES)[number];

/** The priority of each kind. A kind that is not listed is `normal`. */
export type Priorities = ReadonlyMap<string, Priority>;

/** Returns 0 for a high kind, 1 for a normal one and 2 for a low one. */
export function rankOf(priorities: Priorities | undefined, kind: string): number {
  return PRIORITIES.indexOf(priorities?.get(kind) ?? "normal");
}

/** The hint for a user who tries to set the priority of a single message. */
export const PRIORITY_HINT =
  "priority belongs to a kind: set dispatch.routes.KIND.priority to high, normal or low";
