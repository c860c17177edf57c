/** The priority of a kind, which decides whose due messages start first. */
/** Highest first. */
export declare const PRIORITIES: readonly ["high", "normal", "low"];
export type Priority = (typeof PRIORITIES)[number];
/** The priority of each kind. A kind that is not listed is `normal`. */
export type Priorities = ReadonlyMap<string, Priority>;
/** Returns 0 for a high kind, 1 for a normal one and 2 for a low one. */
export declare function rankOf(priorities: Priorities | undefined, kind: string): number;
/** The hint for a user who tries to set the priority of a single message. */
export declare const PRIORITY_HINT = "priority belongs to a kind: set dispatch.routes.KIND.priority to high, normal or low";
