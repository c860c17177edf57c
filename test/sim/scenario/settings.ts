/**
 * The settings of the runners in a scenario. All times are short, so that much happens within
 * seconds.
 */
import type { Policy } from "../../../src/core/transition.ts";
import type { Plan, Route } from "../../../src/runner/plan.ts";
import type { Transport } from "../../../src/transport/transport.ts";
import type { Rules } from "./actions.ts";

export const TIMEOUT_MS = 2_000;
/** The timeout and a margin. */
export const LEASE_S = 7;
/**
 * Time for SIGTERM, SIGKILL and the last output. The lease of a command is renewed for this long
 * after its timeout.
 */
const ENDING_MS = 3_000;
export const OWN_TIME_MS = TIMEOUT_MS + ENDING_MS;
export const CONCURRENCY = 3;
export const PER_DESTINATION = 2;
export const CIRCUIT = { failures: 3, cooldownS: 5 };
export const BACKOFF = { baseMs: 1_000, maxMs: 8_000, jitter: 0 };
export const RETENTION = { deliveredS: 60, deadLetterS: 120, inboxS: 60 };

const POLICY: Policy = { backoff: BACKOFF, onConfigError: "wait" };

/**
 * Whose settings a runner has. The annex sends only faxes, and the office sends everything else.
 * The branch sends the same as the office, with a longer timeout.
 */
export type House = "office" | "branch" | "annex";

const BRANCH_TIMEOUT_MS = 9_000;

/** How long the lease of a command with this timeout is renewed. */
export function ownTimeMs(timeoutMs: number): number {
  return timeoutMs + ENDING_MS;
}

export function sends(house: House, kind: string): boolean {
  return (kind === "fax") === (house === "annex");
}

/** @param broken says why the commands of a kind cannot start now; null if they can */
export function plan(
  house: House,
  broken: (kind: string) => string | null,
  send: Transport["send"],
  rules?: Rules,
): Plan {
  const route = (kind: string, policy: Policy): Route => ({
    transport: { check: () => broken(kind), send },
    timeoutMs: house === "branch" ? BRANCH_TIMEOUT_MS : TIMEOUT_MS,
    policy,
  });
  const office = new Map([
    ["ping", route("ping", POLICY)],
    ["strict", route("strict", { ...POLICY, onConfigError: "fail" })],
    ...(rules === undefined ? [] : [["dead_letter", route("dead_letter", POLICY)] as const]),
  ]);
  return {
    routes: house !== "annex" ? office : new Map([...office.keys()].map((kind) => [kind, null])),
    defaultRoute: house !== "annex" ? null : route("fax", POLICY),
    policy: POLICY,
    concurrency: CONCURRENCY,
    perDestination: PER_DESTINATION,
    paceS: rules?.paceS ?? 0,
    circuit: CIRCUIT,
    alerts: rules === undefined ? null : { to: rules.alertsTo, maxAttempts: 2 },
    retention: RETENTION,
    intervalMs: 5_000,
    shutdownGraceMs: 3_000,
  };
}
