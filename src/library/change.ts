/** `outbox.retry`, `cancel` and `purge`, by ID or by filter. */
import { apply, type MessageChange } from "../app/operator/operations.ts";
import { refuseFutureBefore } from "../core/filters.ts";
import type { OperatorOutcome } from "../store/operations.ts";
import type { Store } from "../store/store.ts";
import type { MessageFilter } from "./api.ts";
import { checkOptions, type Id, refOf } from "./arguments.ts";
import {
  DEFAULT_ACTOR,
  OPERATOR_OPTIONS,
  type OutboxRetryOptions,
  RETRY_OPTIONS,
} from "./change_options.ts";
import { type Changed, changedOf, isFilter, refuseUndefined, selectionToChange } from "./filter.ts";
import { HERE } from "./handle.ts";
import { warnOfKeptCopies } from "./mistakes.ts";
import { seconds, withoutDates } from "./options.ts";
import type { ClientParts } from "./parts.ts";
import { checkDelays, checkDueTime, checkExpiry } from "./request.ts";

export async function changeMessages(
  { write, check }: ClientParts,
  verb: MessageChange["verb"],
  which: Id | MessageFilter,
  options: OutboxRetryOptions = {},
): Promise<OperatorOutcome | Changed> {
  refuseUndefined(verb, which);
  if (check) await check(verb, which);
  return write((store) => change(store, verb, which, options));
}

async function change(
  store: Store,
  verb: MessageChange["verb"],
  given: Id | MessageFilter,
  givenOptions: OutboxRetryOptions,
): Promise<OperatorOutcome | Changed> {
  const options = withoutDates(givenOptions);
  checkOptions(`${verb}() options`, options, verb === "retry" ? RETRY_OPTIONS : OPERATOR_OPTIONS);
  checkDelays(options);
  checkExpiry(options);
  checkDueTime(options.not_before);
  if (verb === "purge") warnOfKeptCopies(await store.keptCopies());

  const { delay, not_before: notBefore, expires_in: expiresIn, expires_at: expiresAt } = options;
  const { actor = DEFAULT_ACTOR, dry_run: dryRun = false, force = false } = options;
  const start = { notBefore, dueInS: delay == null ? 0 : seconds(delay) };
  const untilS = expiresAt === undefined ? null : expiresAt - (await store.now());
  const expiresInS = expiresIn == null ? untilS : seconds(expiresIn);
  const operation: MessageChange =
    verb === "retry" ? { verb, force, ...start, gapS: 0, expiresInS } : { verb, force };
  const context = { ...HERE, actor, dryRun };

  const which = typeof given === "object" ? withoutDates(given) : given;
  if (isFilter(which)) {
    const now = await store.now();
    const filter = selectionToChange(which, verb, now);
    refuseFutureBefore(filter, now, "data", ["before", "due_before"]);
    return changedOf(await apply(store, { ...operation, filter }, context));
  }

  const ref = refOf(which);
  const [outcome] = await apply(store, { ...operation, refs: ref === null ? [] : [ref] }, context);
  return outcome ?? { outcome: "not_found" };
}
