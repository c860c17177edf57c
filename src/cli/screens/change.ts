/**
 * Changes messages, for `retry`, `cancel` and `purge`. Changes all that it can, and prints why it
 * refused the others.
 */
import type { Dispatch, DispatchRef } from "../../core/dispatch.ts";
import { OutboxError } from "../../core/errors.ts";
import type { Status } from "../../core/lifecycle.ts";
import { commandFor, refOf } from "../../core/ref.ts";
import { quoted } from "../../core/text.ts";
import type { ManyTerms, OperatorOutcome, OperatorTerms } from "../../store/operations.ts";
import type { Store } from "../../store/store.ts";
import { type Args, withSource } from "../args/args.ts";
import { changeByFilter } from "../../app/operations.ts";
import { printResult, refusalText } from "./change_result.ts";
import { exitCode, OK } from "../exit.ts";
import { selectionToChange } from "../../app/filters.ts";
import { actorOf, type Io } from "../terminal/io.ts";
import { type MessageId, withMessageIds } from "../../app/message_ids.ts";
import { printObstacles } from "./obstacles.ts";
import { relative, shortened, warn } from "../terminal/output.ts";

/** The change that a command makes, and the words for it. */
export interface Change {
  /** As in "cannot cancel 417". */
  readonly verb: "retry" | "cancel" | "purge";
  /** As in "2 messages cancelled". */
  readonly participle: string;
  /** A sentence for a message whose status does not allow the change. */
  readonly wrongStatus: string;
  /** Seconds between the due times of two messages. 0 if all are due at once. */
  readonly gapS: number;
  /**
   * Changes one message.
   * @param before how many messages are changed already
   */
  one(
    store: Store,
    ref: DispatchRef,
    terms: OperatorTerms,
    before: number,
  ): Promise<OperatorOutcome>;
  /** The same change, as `Store.changeMany` accepts it. */
  readonly many: ManyTerms["change"];
}

/** Changes the messages that the IDs name, or all that a filter matches. */
export async function changeMessages(args: Args, io: Io, change: Change): Promise<number> {
  const selection = selectionToChange(args, io, change.verb);
  const sources = args.list("source");
  if (selection !== null) return changeByFilter(args, io, change, selection);
  if (sources.length < 2) return changeByIds(withSource(args, sources[0]), io, change);
  throw new OutboxError(
    "usage",
    "beside IDs --source is given once",
    `an ID can have the name of its source: ${sources[0]}:12`,
  );
}

function changeByIds(args: Args, io: Io, change: Change): Promise<number> {
  return withMessageIds(args, io, async (ids) => {
    const terms = { actor: actorOf(io), dryRun: args.on("dry-run") };
    const statuses: Partial<Record<Status, number>> = {};
    let [changed, refused] = [0, 0];
    let lastDueAt: number | null = null;
    const put: MessageId[] = [];
    /**
     * The `seq` and the `id` of each message that was found. If both are given for one message, it
     * counts once.
     */
    const done = new Set<string>();
    for (const id of await inOrder(ids, change)) {
      const { text, ref, store } = id;
      const nameOf = (name: string | number): string => `${name} ${store.path}`;
      if (ref !== null && done.has(nameOf("id" in ref ? ref.id : ref.seq))) continue;
      const result = await changeOne({ store, ref }, change, terms, changed);
      if (result.outcome !== "not_found")
        done.add(nameOf(result.row.seq)).add(nameOf(result.row.id));
      if (result.outcome === "changed") {
        if (change.gapS > 0) lastDueAt = io.clock.now() + changed * change.gapS;
        changed += 1;
        statuses[result.row.status] = (statuses[result.row.status] ?? 0) + 1;
        put.push(id);
      } else if (result.outcome === "live") {
        const { seq } = result.row;
        const lease = leaseText(result.row, await store.now());
        const forced = `${commandFor(change.verb, seq, id.naming)} --force${expiryFlag(args, change)}`;
        const advice = `${lease}; wait, or if that runner was killed: ${forced}`;
        // A leased message is sent with or without the retry, so that is no refusal.
        if (change.verb === "retry") warn(io, `message ${refOf(seq, id.naming)} is ${advice}`);
        else {
          refused += 1;
          warn(io, `cannot ${change.verb} ${shortened(text)}: it is ${advice}`);
        }
      } else {
        refused += 1;
        const why = refusalOf(result, change);
        warn(io, `cannot ${change.verb} ${shortened(text)}: ${why}`);
      }
    }
    await printResult(args, io, change, { changed, statuses, refused, lastDueAt });
    if (change.verb === "retry" && change.gapS === 0 && !terms.dryRun)
      await printObstacles(put, args, io);
    return refused > 0 ? exitCode("no") : OK;
  });
}

async function changeOne(
  { store, ref }: Pick<MessageId, "store" | "ref">,
  change: Change,
  terms: OperatorTerms,
  before: number,
): Promise<OperatorOutcome> {
  return ref === null ? { outcome: "not_found" } : change.one(store, ref, terms, before);
}

/**
 * Returns each ID once. If due times are spread, sorts by database and then by age, the oldest
 * first.
 */
async function inOrder(all: readonly MessageId[], change: Change): Promise<readonly MessageId[]> {
  const ids = [...new Map(all.map((id) => [id.text, id])).values()];
  if (change.gapS === 0) return ids;
  const stores = [...new Set(ids.map(({ store }) => store))];
  const placed: { readonly id: MessageId; readonly store: number; readonly seq: number }[] = [];
  for (const id of ids) {
    const found = await changeOne(id, change, { actor: "", dryRun: true }, 0);
    const seq = found.outcome === "not_found" ? 0 : found.row.seq;
    placed.push({ id, store: stores.indexOf(id.store), seq });
  }
  return placed
    .toSorted((one, other) => one.store - other.store || one.seq - other.seq)
    .map(({ id }) => id);
}

function expiryFlag(args: Args, { verb }: Change): string {
  const expiry = verb === "retry" ? args.text("expires-in") : undefined;
  return expiry === undefined ? "" : ` --expires-in ${quoted(expiry)}`;
}

/** A lease outlives a killed runner, so it does not prove that the command is running. */
function leaseText({ next_attempt_at }: Dispatch, now: number): string {
  return `claimed by a runner whose lease ends ${relative(next_attempt_at, now)}`;
}

/** @param now the time of the database, to say when a lease ends */
export function refusalOf(
  result: Exclude<OperatorOutcome, { outcome: "changed" }>,
  change: Change,
  now?: number,
): string {
  if (result.outcome === "not_found") return "there is no such message";
  if (result.outcome === "live" && now !== undefined)
    return `it is ${leaseText(result.row, now)}; wait, or use --force`;
  const status = result.outcome === "wrong_status" ? `it is ${result.row.status}; ` : "";
  return status + refusalText(result.outcome, 1, change);
}
