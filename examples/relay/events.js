/** The event that the three programs share, and how it is retried. */
import { OutboxClient } from "outbox";
import * as v from "valibot";
import { fail, pool } from "./service.js";

export const Payment = v.object({ account: v.string(), cents: v.pipe(v.number(), v.integer()) });

export const outbox = new OutboxClient(pool, {
  kinds: {
    // A dead letter would let the later events of its ordering key overtake it. So this kind has
    // no `body` schema, which can dead-letter, and enough attempts for about a year.
    payment: { max_attempts: 1_000_000, backoff: { base: "500ms", max: "30s" }, timeout: "5s" },
  },
});
await outbox.install().catch((error) => fail(`cannot use DATABASE_URL: ${error.message}`));
