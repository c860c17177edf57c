/** `outbox.hold` and `outbox.resume`. */
import { holdsOver, requireFuture } from "../app/operator/holds.ts";
import { apply } from "../app/operator/operations.ts";
import { destinationOf, isEverything } from "../store/operations.ts";
import type { HoldScope } from "../store/view.ts";
import type {
  HoldFilter,
  OutboxHoldOptions,
  OutboxHoldResult,
  OutboxResumeOptions,
  OutboxResumeResult,
} from "./api.ts";
import { bad, boolean, checkOptions, nameUpTo, text, time } from "./arguments.ts";
import { DEFAULT_ACTOR } from "./change_options.ts";
import { refuseUndefined } from "./filter.ts";
import { HERE } from "./handle.ts";
import { duration, seconds, withoutDates } from "./options.ts";
import type { ClientParts } from "./parts.ts";

const HOLD_OPTIONS = { for: duration(1), until: time, note: text, actor: text, force: boolean };
const RESUME_OPTIONS = { actor: text, force: boolean, keep_holds: boolean };

export async function hold(
  { write, check }: ClientParts,
  filter: HoldFilter,
  given: OutboxHoldOptions,
): Promise<OutboxHoldResult> {
  const options = withoutDates(given);
  checkOptions("hold() options", options, HOLD_OPTIONS);
  const { until, note = null, force, actor = DEFAULT_ACTOR } = options;
  if (until !== undefined && options.for !== undefined)
    throw bad("for cannot be combined with until", "remove one");

  const forS = options.for === undefined ? null : seconds(options.for);
  refuseUndefined("hold", filter);
  if (check) await check("hold", filter);
  const scope = scopeOf(filter);

  return write(async (store) => {
    await requireFuture(store, until, "until", "data");
    return apply(store, { verb: "hold", scope, forS, until, note, force }, { ...HERE, actor });
  });
}

export async function resume(
  { read, write, check }: ClientParts,
  filter: HoldFilter,
  options: OutboxResumeOptions,
): Promise<OutboxResumeResult> {
  checkOptions("resume() options", options, RESUME_OPTIONS);
  refuseUndefined("resume", filter);
  if (check) await check("resume", filter);
  const scope = scopeOf(filter);
  const { actor = DEFAULT_ACTOR, force } = options;
  const only = options.keep_holds ? "circuit" : undefined;
  if (only && force) throw bad("force cannot be combined with keep_holds", "remove one");
  if (only && destinationOf(scope) === null)
    throw bad(
      "keep_holds leaves nothing to resume for this filter",
      "pass only deliver_to, to close its circuit breakers and end its pauses",
    );

  const resumed = await write((store) => store.resume(scope, { actor, only, force }));
  const left_holds = only ? [] : await read((store) => holdsOver(store, scope));
  return left_holds.length === 0 ? resumed : { ...resumed, left_holds };
}

function scopeOf(filter: HoldFilter): HoldScope {
  const name = nameUpTo(8_192);
  const checks = { kind: name, deliver_to: name, ordering_key: name, all: boolean };
  checkOptions("the filter", filter, checks);
  const given: Exclude<HoldFilter, { all: true }> & { readonly all?: boolean } = filter;
  const { kind = null, deliver_to: deliverTo = null, ordering_key: orderingKey = null } = given;
  const scope = { kind, deliverTo, orderingKey };
  if (isEverything(scope) === (given.all === true)) return scope;
  throw bad("pass either { all: true }, or a kind, deliver_to or ordering_key");
}
