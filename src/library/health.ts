/** Tells a program whether its worker is healthy, by the rules of `/healthz`. */
import type { HealthMonitor } from "../app/delivery/health.ts";
import { hostClock } from "../platform/host.ts";
import type { Worker } from "./api.ts";
import { bad, hasMethods, nameOf } from "./arguments.ts";

export interface WorkerHealth {
  readonly ok: boolean;
  /** Null if the worker is healthy. It contains no error text, so it is safe to expose. */
  readonly reason: "starting" | "database unreachable" | "stalled" | "stopped" | null;
}

/** @internal Uses `Symbol.for`, so that a second copy of the package has the same key. */
export const CHECK_HEALTH: unique symbol = Symbol.for("outbox.health");

/** @internal */
export interface ChecksHealth {
  [CHECK_HEALTH](): WorkerHealth;
}

/**
 * Returns whether the worker is running and reaches its database. A failing handler does not affect
 * the result. It makes no query, so it answers at once.
 *
 * This is the older form of `health` in the worker of an `OutboxClient`.
 * @throws OutboxError `data` unless `worker` is the result of `outbox.work`
 * @example response.statusCode = (await workerHealth(worker)).ok ? 200 : 503
 */
export async function workerHealth(worker: Worker): Promise<WorkerHealth> {
  if (!hasMethods<ChecksHealth>(worker, CHECK_HEALTH))
    throw bad(`workerHealth() takes the result of outbox.work(), not ${nameOf(worker)}`);
  const health = worker[CHECK_HEALTH]();
  // Yields to the event loop. Otherwise, a loop that polls this would keep the worker from
  // starting.
  await hostClock.sleep(0);
  return health;
}

/** @internal */
export function healthOf(monitor: HealthMonitor, isStopped: boolean): WorkerHealth {
  if (isStopped) return { ok: false, reason: "stopped" };
  const { healthy, loop } = monitor.check();
  if (healthy) return { ok: true, reason: null };
  if (loop === "stalled") return { ok: false, reason: "stalled" };
  return { ok: false, reason: monitor.isStarting ? "starting" : "database unreachable" };
}
