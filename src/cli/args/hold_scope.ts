/** Reads the scope of a hold from flags, and puts it into words. */
import { OutboxError } from "../../core/errors.ts";
import type { Hold, HoldScope } from "../../store/view.ts";
import type { Args } from "./args.ts";
import { exactText } from "./values.ts";

/**
 * Returns the scope in the flags. Null if there is none.
 * @throws OutboxError `data` for text that was not UTF-8
 */
export function scopeOf(args: Args): HoldScope | null {
  const scope: HoldScope = {
    deliverTo: exactText(args, "to", "convert it") ?? null,
    kind: exactText(args, "kind", "convert it") ?? null,
    orderingKey: exactText(args, "ordering-key", "convert it") ?? null,
  };
  return args.on("all") || !isEverything(scope) ? scope : null;
}

/** Returns the error for a command line without a scope. */
export function missingScope(command: string): OutboxError {
  return new OutboxError(
    "usage",
    `${command} needs --to, --kind, --ordering-key or --all`,
    `see outbox ${command} --help`,
  );
}

export function hasScope(hold: Hold, scope: HoldScope): boolean {
  return (
    hold.deliver_to === scope.deliverTo &&
    hold.kind === scope.kind &&
    hold.ordering_key === scope.orderingKey
  );
}

/** @example scopeText(scope) === "messages of kind build to seat-1" */
export function scopeText(scope: HoldScope): string {
  const { deliverTo, kind, orderingKey } = scope;
  if (isEverything(scope)) return "all messages";
  const parts = [
    kind === null ? "" : ` of kind ${kind}`,
    orderingKey === null ? "" : ` of ordering key ${orderingKey}`,
    deliverTo === null ? "" : ` to ${deliverTo}`,
  ];
  return `messages${parts.join("")}`;
}

/** Whether the scope covers all messages. */
export function isEverything({ deliverTo, kind, orderingKey }: HoldScope): boolean {
  return deliverTo === null && kind === null && orderingKey === null;
}
