import type { Admin } from "./api.js";
/**
 * Returns the metrics of the whole database in the Prometheus text format. If it cannot read them
 * within eight seconds, the text has only `outbox_source_up`, which is then 0.
 *
 * This is the older form of `metrics` in `OutboxClient`.
 * @throws OutboxError `data` unless `outbox` is an `OutboxClient` or the result of `createOutbox`
 * @example response.end(await prometheusMetrics(outbox))
 */
export declare function prometheusMetrics(outbox: Admin): Promise<string>;
