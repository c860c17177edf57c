/**
 * Faults in revivals, rate limit pauses, `Retry-After` and the destination of a copy. Each must be
 * found in the very worlds that `worlds.test.ts` plays.
 */
import type { Fault } from "./faults.ts";

const CATCH_UP = "store/sqlite/catch_up.ts";
const DEDUP = "store/sqlite/dedup.ts";
const THROTTLE = "store/sqlite/throttle.ts";
const TRANSITION = "core/transition.ts";

export const SEAT_AND_PAUSE_FAULTS: readonly Fault[] = [
  {
    name: "revive --replace withdraws the pings of other seats",
    edits: [[DEDUP, "AND deliver_to = $seat", "AND $seat IS NOT NULL"]],
    theme: "seats",
    check: "revival",
    scenario: "1",
  },
  {
    name: "revive --replace withdraws other kinds of message",
    edits: [[DEDUP, "INDEXED BY dispatch_pings WHERE kind = '${REVIVAL_KIND}' AND", "WHERE"]],
    theme: "seats",
    check: "revival",
    scenario: "5",
  },
  {
    name: "revive --replace leaves a ping that is being sent",
    edits: [
      [DEDUP, "${SEAT_PINGS} AND id <> $id", "${SEAT_PINGS} AND id <> $id AND status = 'pending'"],
    ],
    theme: "seats",
    check: "revival",
    scenario: "3",
  },
  {
    name: "a reset that moves back leaves its seat without a ping",
    edits: [[DEDUP, "|| isResetBack", ""]],
    theme: "seats",
    check: "revival",
    scenario: "7",
  },
  {
    name: "two seats with the same reset share one ping",
    edits: [["core/revival.ts", "`revival:${seat}:${resetEpoch}`", "`revival:${resetEpoch}`"]],
    theme: "seats",
    check: "revival",
    scenario: "1",
  },
  {
    name: "a ping is due before its reset",
    edits: [["core/revival.ts", "isKnown || marginS > 0 ? due", "marginS > 0 ? due"]],
    theme: "seats",
    check: "revival",
    scenario: "1",
  },
  {
    name: "a pause ignores Retry-After",
    edits: [[TRANSITION, "const pauseMs = retryAfterMs ?? Math.min(", "const pauseMs = Math.min("]],
    theme: "limited",
    check: "pause",
    scenario: "1",
  },
  {
    name: "a pause that was too short does not double",
    edits: [[TRANSITION, "accepted === 0 ? 2 * ms", "accepted === 0 ? ms"]],
    theme: "limited",
    check: "pause",
    scenario: "2",
  },
  {
    name: "a pause that has worked doubles",
    edits: [[TRANSITION, "accepted === 0 ? 2 * ms", "accepted >= 0 ? 2 * ms"]],
    theme: "limited",
    check: "pause",
    scenario: "19",
  },
  {
    name: "a short pause cuts a longer one short",
    edits: [[THROTTLE, "max(coalesce(throttled_until, 0), $now + $pause)", "$now + $pause"]],
    theme: "limited",
    check: "pause",
    scenario: "81",
  },
  {
    name: "a route's pause stops the other routes of its destination",
    edits: [
      [
        THROTTLE,
        "key: circuitKey(at.deliver_to, at.route), route: at.route,",
        "key: at.deliver_to, route: null,",
      ],
    ],
    theme: "limited",
    check: "pause",
    scenario: "6",
  },
  {
    name: "an attempt that began before a pause ends it",
    edits: [[THROTTLE, "throttled_until <= $updated_at", "$updated_at > 0"]],
    theme: "limited",
    check: "pause",
    scenario: "6",
  },
  {
    name: "the first success after a pause releases the whole backlog",
    edits: [[THROTTLE, "if (isResuming) return;", ""]],
    theme: "limited",
    check: "pause",
    scenario: "6",
  },
  {
    name: "a 503 with Retry-After causes no pause",
    edits: [["transport/http/response.ts", "|| (status === 503 && retryAfter !== null)", ""]],
    theme: "limited",
    scenario: "1",
  },
  {
    name: "a claim ignores a pause",
    edits: [["store/sqlite/claim.ts", "OR ${c}.throttled_until <= $now)", "OR 1)"]],
    theme: "limited",
    scenario: "2",
  },
  {
    name: "a 429 counts for the circuit breaker",
    edits: [["store/delivery.ts", "&& !isRateLimited(outcome)", ""]],
    theme: "limited",
    scenario: "1",
  },
  {
    name: "a catch-up ignores a Retry-After that is longer than the backoff",
    edits: [[CATCH_UP, "reason_summary NOT LIKE '%${RETRY_AFTER}'", "1"]],
    theme: "recovery",
    check: "catch-up",
    scenario: "3",
  },
  {
    name: "a catch-up ignores a Retry-After that is shorter than the backoff",
    edits: [[CATCH_UP, "coalesce(metadata ->> '$.retry_after_ms', 0)", "0"]],
    theme: "recovery",
    check: "catch-up",
    scenario: "36",
  },
  {
    name: "a copy ignores the destination of its fallback",
    edits: [["core/fallback.ts", "deliver_to: to,", "deliver_to: original.deliver_to,"]],
    theme: "limited",
    check: "wrong copy",
    scenario: "1",
  },
  {
    name: "a copy without a destination of its own goes to the name of its kind",
    edits: [["core/fallback.ts", "deliver_to: to,", ""]],
    theme: "limited",
    check: "wrong copy",
    scenario: "2",
  },
];
