/** Lets TypeScript call `outbox.deliver`, which the type `Outbox` leaves optional for doubles. */
import type { Kinds, Outbox, OutboxWithDeliver } from "./api.js";
/**
 * Returns the same outbox, with a type in which `deliver` is not optional. An `OutboxClient`
 * does not need this.
 * @example const outbox = withDeliver(createOutbox(pool, { kinds }));
 */
export declare function withDeliver<K extends Kinds>(outbox: Outbox<K>): OutboxWithDeliver<K>;
