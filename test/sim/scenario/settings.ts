/**
 * The settings of the runners in a scenario. All times are short, so that much happens within
 * seconds.
 */
import { fixedZone } from "../../../src/core/time_zones.ts";
import type { Policy } from "../../../src/core/transition.ts";
import type { Plan, Route } from "../../../src/runner/plan.ts";
import type { Transport } from "../../../src/transport/transport.ts";
import type { Production } from "../production.ts";
import { COPY, HANDLED, type House, perDestinationOf, REVIVAL, type Rules } from "./rules.ts";

export const TIMEOUT_MS = 2_000;
/** The timeout and a margin. */
export const LEASE_S = 7;
/**
 * Time for SIGTERM, SIGKILL and the last output. The lease of a command is renewed for this long
 * after its timeout.
 */
const ENDING_MS = 3_000;
export const OWN_TIME_MS = TIMEOUT_MS + ENDING_MS;
export const CIRCUIT = { failures: 3, cooldownS: 5 };
const BACKOFF = { baseMs: 1_000, maxMs: 8_000, jitter: 0 };
export const RETENTION = { deliveredS: 60, deadLetterS: 120, inboxS: 60 };

const POLICY: Policy = { backoff: BACKOFF, onConfigError: "wait" };
const BRANCH_TIMEOUT_MS = 9_000;
const OFFICE_KINDS = ["ping", "strict", "dead_letter", COPY, REVIVAL];

export function backoffMs(attempt: number): number {
  return Math.min(BACKOFF.baseMs * 2 ** attempt, BACKOFF.maxMs);
}

/** How long the lease of a command with this timeout is renewed. */
export function ownTimeMs(timeoutMs: number): number {
  return timeoutMs + ENDING_MS;
}

export function plan(
  code: Production,
  house: House,
  rules: Rules,
  transportOf: (kind: string) => Transport,
): Plan {
  const isWorker = house === "worker";
  const route = (kind: string): Route => {
    const { fallback, ...own } = rules.routes[kind] ?? {};
    return {
      ...own,
      transport: transportOf(kind),
      timeoutMs: house === "branch" ? BRANCH_TIMEOUT_MS : TIMEOUT_MS,
      policy: kind === "strict" ? { ...POLICY, onConfigError: "fail" } : POLICY,
      concurrency: isWorker ? own.perDestination : undefined,
      fallsBackTo: fallback && { ...fallback, kind: COPY, maxAttempts: 8, sharesTransport: false },
    };
  };
  const kinds = isWorker ? HANDLED : OFFICE_KINDS;
  const planned: Plan = {
    routes: new Map(kinds.map((kind) => [kind, house === "annex" ? null : route(kind)])),
    defaultRoute: house === "annex" ? route("fax") : null,
    policy: POLICY,
    concurrency: rules.concurrency,
    perDestination: perDestinationOf(rules, house),
    paceS: isWorker ? 0 : rules.paceS,
    circuit: CIRCUIT,
    catchUp: rules.catchUp && !isWorker,
    publishesRoutes: !isWorker,
    alerts: rules.alertsTo === null || isWorker ? null : { to: rules.alertsTo, maxAttempts: 2 },
    retention: RETENTION,
    intervalMs: 5_000,
    shutdownGraceMs: 3_000,
  };
  return isWorker
    ? { ...planned, prefetch: code.prefetchOf(planned, rules.prefetch, true) }
    : planned;
}

/** The office and the branch write the same times in different ways, as in a rolling deploy. */
export function schedules(code: Production, house: House, rules: Rules): Plan["schedules"] {
  if (rules.schedule === null) return undefined;
  const { everyS, replace, expiresS } = rules.schedule;
  const fields = {
    name: "beat",
    request: code.checkRequest({ kind: "ping", deliver_to: "seat", max_attempts: 8 }),
    replace,
    expires_in: expiresS && expiresS * 1_000,
  };
  const timings = {
    office: [{ every: everyS * 1_000 }],
    branch: [{ cron: `*/${everyS} * * * * *`, timezone: "UTC" }],
    annex: [],
    worker: [],
  };
  const own = timings[house].map((timing) => code.scheduleIn({ ...fields, ...timing }, ""));
  return { owner: house, zone: fixedZone(0), byPath: new Map([[":memory:", own]]) };
}
