/** Lets TypeScript call `outbox.deliver`, which the type `Outbox` leaves optional for doubles. */
import type { Kinds, Outbox, OutboxWithDeliver } from "./api.ts";
import { bad, hasMethods, nameOf } from "./arguments.ts";

/**
 * Returns the same outbox, with a type in which `deliver` is not optional. An `OutboxClient`
 * does not need this.
 * @example const outbox = withDeliver(createOutbox(pool, { kinds }));
 */
export function withDeliver<K extends Kinds>(outbox: Outbox<K>): OutboxWithDeliver<K> {
  if (hasMethods<OutboxWithDeliver<K>>(outbox, "deliver")) return outbox;
  throw bad(
    `withDeliver() takes an OutboxClient or the result of createOutbox(), not ${nameOf(outbox)}`,
  );
}
