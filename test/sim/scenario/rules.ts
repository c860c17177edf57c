/** The features that a scenario turns on, and what they mean for a message. */
import { circuitKey } from "../../../src/core/circuit_key.ts";
import { PRIORITIES, type Priority } from "../../../src/core/priority.ts";
import type { Row } from "./journal.ts";

/**
 * Whose settings a runner has. The annex sends only faxes, a worker of the library only jobs and
 * chores, and the office everything else. The branch sends the same as the office, with a longer
 * timeout.
 */
export type House = "office" | "branch" | "annex" | "worker";

export const HANDLED: readonly string[] = ["job", "chore"];
/** The kind of fallback copies. */
export const COPY = "sms";
export const REVIVAL = "revival_ping";

export interface RouteRules {
  readonly hasCircuit?: boolean;
  /** For a worker, this is also the kind's `concurrency`. */
  readonly perDestination?: number;
  readonly paceS?: number;
  readonly priority?: Priority;
  readonly fallback?: { readonly afterS: number; readonly to: "phone" | null };
}

/** A schedule of pings to the seat. */
export interface ScheduleRules {
  readonly everyS: number;
  readonly replace: boolean;
  readonly expiresS?: number;
}

/** Settings that all runners of a scenario share. */
export interface Rules {
  readonly concurrency: number;
  readonly perDestination: number;
  /** `dispatch.pace`, in seconds. */
  readonly paceS: number;
  /** The destination of alerts. The database refuses messages for `nobody`. */
  readonly alertsTo: "boss" | "nobody" | null;
  readonly catchUp: boolean;
  readonly prefetch: number;
  readonly routes: Readonly<Record<string, RouteRules>>;
  readonly schedule: ScheduleRules | null;
  /** Whether somebody keeps running `status`, which doubles the cost of a scenario. */
  readonly isWatched: boolean;
}

export const PLAIN: Rules = {
  concurrency: 3,
  perDestination: 2,
  paceS: 0,
  alertsTo: null,
  catchUp: false,
  prefetch: 0,
  routes: {},
  schedule: null,
  isWatched: false,
};

export function houseOf(kind: string): House {
  return kind === "fax" ? "annex" : HANDLED.includes(kind) ? "worker" : "office";
}

export function sends(house: House, kind: string): boolean {
  return houseOf(kind) === (house === "branch" ? "office" : house);
}

export type Lane = Pick<Row, "kind" | "deliver_to">;

/** Names the receiver of a message, and so its circuit. */
export function receiverOf({ routes }: Rules, { kind, deliver_to }: Lane): string {
  return circuitKey(deliver_to, routes[kind]?.hasCircuit === true ? kind : null);
}

/** Returns 0 for a high kind, 1 for a normal one and 2 for a low one. */
export function levelOf({ routes }: Rules, { kind }: Lane): number {
  return PRIORITIES.indexOf(routes[kind]?.priority ?? "normal");
}

/** A worker whose queue is full still claims one message for each priority above its lowest. */
export function mostAhead({ prefetch, routes }: Rules): number {
  const priorities = new Set(HANDLED.map((kind) => routes[kind]?.priority ?? "normal"));
  return prefetch === 0 ? 0 : prefetch + priorities.size - 1;
}

/** The limit of the kinds that have none of their own. By default, a worker has no real limit. */
export function perDestinationOf(rules: Rules, house: House): number {
  return house === "worker" ? 100 : rules.perDestination;
}

export function routeIn({ routes }: Rules, house: House, kind: string): RouteRules {
  return (sends(house, kind) ? routes[kind] : undefined) ?? {};
}

/** Returns the pace that a runner keeps for this message, and the name of those that share it. */
export function paceOf(rules: Rules, { kind, deliver_to }: Lane): { name: string; ms: number } {
  const own = rules.routes[kind]?.paceS;
  if (own !== undefined) return { name: circuitKey(deliver_to, kind), ms: own * 1_000 };
  return { name: deliver_to, ms: HANDLED.includes(kind) ? 0 : rules.paceS * 1_000 };
}
