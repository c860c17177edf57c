/** The operator's commands as library calls, on either engine. */
import { currentHolds, isEverything, requireFuture } from "../app/operator/holds.ts";
import { apply, type MessageChange, whenUnlocked } from "../app/operator/operations.ts";
import { listPage } from "../app/messages/search.ts";
import { withBody } from "../core/envelope.ts";
import type { OperatorOutcome } from "../store/operations.ts";
import type { Store } from "../store/store.ts";
import type { HoldScope, Listed } from "../store/view.ts";
import { isConnectionUrl, nameProblem } from "../core/text.ts";
import type { Admin, ChangeMessages, Delays, HoldFilter, MessageFilter } from "./api.ts";
import {
  bad,
  boolean,
  type Check,
  checkOptions,
  checkToken,
  type Id,
  refOf,
  text,
  time,
} from "./arguments.ts";
import { type Backend, onDemand, type Use } from "./backend.ts";
import { isFilter, OPERATOR_OPTIONS, type RetryOptions } from "./change.ts";
import { READ_CIRCUITS, type ReadsCircuits } from "./circuits.ts";
import { type Changed, changedOf, pageOf, selectionToChange } from "./filter.ts";
import { HERE } from "./handle.ts";
import { checkKindName } from "./kinds.ts";
import { duration, seconds, withoutDates } from "./options.ts";
import { warnOf1970, warnOfUndefined } from "./mistakes.ts";
import { checkDelays } from "./request.ts";

const ACTOR = "library";

export function createAdmin(backend: Backend): Admin & ReadsCircuits {
  const useStore = onDemand(() => backend.open("admin"), backend.idleMs);
  const use: Use<Store> = (work) =>
    isConnectionUrl(backend.path) ? useStore(work) : whenUnlocked(HERE, () => useStore(work));
  const changer = (verb: MessageChange["verb"]): ChangeMessages =>
    ((which: Id | MessageFilter, options: RetryOptions = {}) =>
      use((store) => change(backend, store, verb, which, withoutDates(options)))) as ChangeMessages;
  return {
    async get(id) {
      const ref = refOf(id);
      const found = ref && (await use((store) => store.find(ref)));
      return found && { ...withBody(found.row), history: found.history };
    },
    list: (
      filter?: Parameters<Admin["list"]>[0],
      given?: { readonly bodies?: boolean | undefined },
    ) =>
      use(async (store) => {
        // `filters.map(outbox.list)` passes an index.
        const options = typeof given === "number" ? {} : (given ?? {});
        checkOptions("list() options", options, { bodies: boolean });
        const page = pageOf(withoutDates(filter === undefined ? {} : filter), await store.now());
        const rows = await listPage(store, page);
        return options.bodies === true ? withBodies(store, rows) : rows;
      }),
    stats: () => use((store) => store.metrics()),
    retry: changer("retry"),
    cancel: changer("cancel"),
    purge: changer("purge"),
    async ack(id, token) {
      const ref = refOf(id);
      checkToken(token);
      return ref === null ? "not_found" : use((store) => store.ack(ref, token));
    },
    async hold(filter, given = {}) {
      const options = withoutDates(given);
      checkOptions("hold() options", options, {
        for: duration(1),
        until: time,
        note: text,
        actor: text,
      });
      const { until, note = null, actor = ACTOR } = options;
      if (until !== undefined && options.for !== undefined)
        throw bad("for cannot be combined with until", "remove one");
      const forS = options.for === undefined ? null : seconds(options.for);
      const scope = scopeOf(filter);
      warnOfUndefined(backend, "hold", filter);
      return use(async (store) => {
        await requireFuture(store, until, "until", "data");
        return apply(store, { verb: "hold", scope, forS, until, note }, { ...HERE, actor });
      });
    },
    async resume(filter, options = {}) {
      checkOptions("resume() options", options, { actor: text });
      const scope = scopeOf(filter);
      warnOfUndefined(backend, "resume", filter);
      const which = isEverything(scope) ? "all" : scope;
      return use((store) => store.resume(which, { actor: options.actor ?? ACTOR }));
    },
    [READ_CIRCUITS]: () => use((store) => store.circuits()),
    holds: () => use(currentHolds),
    async release(kind) {
      checkKindName(kind);
      return use((store) => store.releaseKind(kind));
    },
  };
}

/** Leaves out a message that has been deleted since it was listed. */
async function withBodies(
  store: Store,
  rows: readonly Listed[],
): Promise<(Listed & { readonly body: unknown })[]> {
  const bodies = new Map<number, unknown>();
  for await (const each of (await store.searcher()).originals(rows.map(({ seq }) => seq)))
    bodies.set(each.seq, withBody(each).body);
  return rows.flatMap((row) => (bodies.has(row.seq) ? { ...row, body: bodies.get(row.seq) } : []));
}

async function change(
  backend: Backend,
  store: Store,
  verb: MessageChange["verb"],
  given: Id | MessageFilter,
  options: RetryOptions & Delays,
): Promise<OperatorOutcome | Changed> {
  const times = { expires_at: time, not_before: time, delay: duration(), expires_in: duration(1) };
  checkOptions(`${verb}() options`, options, {
    ...OPERATOR_OPTIONS,
    ...(verb === "retry" && times),
  });
  checkDelays(options);
  warnOf1970([options]);
  const { delay, not_before: notBefore, expires_in: expiresIn } = options;
  const start = { notBefore, dueInS: delay == null ? 0 : seconds(delay) };
  const { actor = ACTOR, dry_run: dryRun = false, force = false, expires_at: expiresAt } = options;
  const untilS = expiresAt === undefined ? null : expiresAt - (await store.now());
  const expiresInS = expiresIn == null ? untilS : seconds(expiresIn);
  const operation: MessageChange =
    verb === "retry" ? { verb, force, ...start, gapS: 0, expiresInS } : { verb, force };
  const context = { ...HERE, actor, dryRun };
  const which = typeof given === "object" ? withoutDates(given) : given;
  if (isFilter(which)) {
    const filter = selectionToChange(which, verb, await store.now());
    warnOfUndefined(backend, verb, which);
    return changedOf(await apply(store, { ...operation, filter }, context));
  }
  const ref = refOf(which);
  const [outcome] = await apply(store, { ...operation, refs: ref === null ? [] : [ref] }, context);
  return outcome ?? { outcome: "not_found" };
}

const name: Check = (value) =>
  typeof value === "string" ? nameProblem(value, 8_192) : "must be a string";

function scopeOf(filter: HoldFilter): HoldScope {
  const checks = { kind: name, deliver_to: name, ordering_key: name, all: boolean };
  checkOptions("the filter", filter, checks);
  const given: Exclude<HoldFilter, { all: true }> & { readonly all?: boolean } = filter;
  const { kind = null, deliver_to: deliverTo = null, ordering_key: orderingKey = null } = given;
  const scope = { kind, deliverTo, orderingKey };
  if (isEverything(scope) === (given.all === true)) return scope;
  throw bad("pass either { all: true }, or a kind, deliver_to or ordering_key");
}
