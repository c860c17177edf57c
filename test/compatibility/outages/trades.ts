/** How much worse than a release today's library may be. */
import type { Measures, Setup } from "./play.ts";

/** Returns the most that is allowed, given the release's result. */
type Bound = (released: number) => number;

/** Another order of two requests changes their jitter, and can cost a cooldown or a run of cron. */
export const TOLERANCES: Record<keyof Measures, Bound> = {
  deadLetters: (released) => released,
  longestWaitS: (released) => released * 1.2 + 120,
  failedRequests: (released) => released * 1.1 + 2,
  hangingSlots: (released) => released,
};

interface Trade {
  readonly release: string;
  readonly days: readonly Setup["day"][];
  /** All by default. */
  readonly settings?: readonly Setup["settings"][];
  readonly measure: keyof Measures;
  readonly bound: Bound;
  readonly reason: string;
}

/** What was made worse on purpose. Delete an entry once its release is no longer compared. */
export const TRADES: readonly Trade[] = [];
