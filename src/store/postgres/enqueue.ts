/** Enqueues into PostgreSQL. */
import type { Entropy } from "../../core/clock.ts";
import type { CheckedRequest } from "../../core/request.ts";

/** Returns a request as `outbox.enter` takes it. */
export function toEnter(request: CheckedRequest, entropy: Entropy): object {
  return { ...request, id: entropy.id(), ack_token: request.ack_required ? entropy.token() : null };
}
