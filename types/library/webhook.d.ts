import { type WebhookTarget } from "../transport/webhook.js";
import type { Message } from "./api.js";
/**
 * Returns a handler that posts the JSON body, or the output of the kind's schema if that differs.
 * Pass it to `work` without wrapping it, so that its kind gets the defaults for webhooks: a timeout
 * of 10 seconds, retries for 3 days and, for each `deliver_to`, a circuit breaker and at most 4
 * requests at once.
 * @param lookup runs before each attempt, within its timeout, and may throw like any handler
 * @example webhook(async ({ dispatch }) => ({ url: await urlOf(dispatch.deliver_to) }))
 */
export declare function webhook<Body = unknown>(lookup: (message: Message<Body>) => WebhookTarget | PromiseLike<WebhookTarget>): (message: Message<Body>) => Promise<{
    readonly status: number | undefined;
}>;
