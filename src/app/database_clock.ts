/** Adapts callers that have no context yet. */
export { byOwnClock, clockAheadS } from "./open.ts";
