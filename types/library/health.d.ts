import type { Worker } from "./api.js";
export interface WorkerHealth {
    readonly ok: boolean;
    /** Null if the worker is healthy. It contains no error text, so it is safe to expose. */
    readonly reason: "starting" | "database unreachable" | "stalled" | "stopped" | null;
}
/**
 * Returns whether the worker is running and reaches its database. A failing handler does not affect
 * the result. It makes no query, so it answers at once.
 *
 * This is the older form of `health` in the worker of an `OutboxClient`.
 * @throws OutboxError `data` unless `worker` is the result of `outbox.work`
 * @example response.statusCode = (await workerHealth(worker)).ok ? 200 : 503
 */
export declare function workerHealth(worker: Worker): Promise<WorkerHealth>;
