/**
 * `outbox move`: moves waiting messages to another source. Each arrives once, even if the command
 * is killed.
 */
import { defineCommand } from "citty";
import {
  type DatabaseLocation,
  databaseOf,
  namedDatabase,
  type Source,
} from "../../app/database/databases.ts";
import { parseFilter, selectionIn } from "../../app/messages/filters.ts";
import { holdsLostByMove } from "../../app/operator/holds.ts";
import type { MessageId } from "../../app/messages/message_ids.ts";
import { moveMessages } from "../../app/operator/move.ts";
import { clockAheadS } from "../../app/database/database_clock.ts";
import { openOptions, withStore } from "../../app/database/open.ts";
import { checkSelection } from "../../app/operator/operation_input.ts";
import { scopeText } from "../../app/operator/operation_text.ts";
import { SHORT_BUSY_MS } from "../../app/operator/operations.ts";
import { allMatches } from "../../app/messages/search.ts";
import { unlessDenied } from "../../app/database/denied.ts";
import { lenientSettings } from "../../app/database/settings.ts";
import { OutboxError } from "../../core/errors.ts";
import { hasTextFilter } from "../../core/filters.ts";
import { count, jsonLine } from "../../core/format.ts";
import { alone, type Naming, refOf } from "../../core/ref.ts";
import { kindsWith } from "../../core/reservation.ts";
import type { Moved, StaysBecause } from "../../store/move.ts";
import type { Store } from "../../store/store.ts";
import type { Selection } from "../../store/view.ts";
import { type Args, withSource } from "../args/args.ts";
import { checkGivenUrl, contextOf } from "../args/context.ts";
import { withMessageIds } from "../args/message_ids.ts";
import { exitCode, interruptedCode, OK } from "../exit.ts";
import { scopeCommand } from "../screens/holds.ts";
import { printNotes } from "../screens/problem_text.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";
import { type Arguments, valueFlag } from "../args/command.ts";
import { filterHandler } from "../args/filter_hints.ts";
import { filterInput, IDS_OR_FILTERS } from "../args/filters.ts";
import { DRY_RUN, JSON_FLAG } from "../args/flags.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "move",
    group: "Operations",
    description: "Move pending messages to another source",
    usage: "move ID... | filters | --all --into SOURCE",
    details: [
      "An interrupted move never loses or duplicates a message. To finish one, run move again with only --into.",
      "Messages keep their content, ack token, expiry and order. Attempt counts are reset, and holds do not carry over. A message cannot be moved while it is being delivered, awaiting acknowledgement, or queued behind a message with the same ordering key that is not being moved.",
      "A moved message queues behind the target's messages with the same ordering key. Later messages of that key that are not moved no longer wait for it.",
      "A message that belongs to an application's handler takes the reservation of its kind along, so that outbox run does not send it from the target.",
      "Inbox records are not moved, so a step that inbox run has already finished for a message runs again in the target.",
      "Switch producers to the new source first: messages enqueued during the move stay behind, and so do stored schedules.",
    ],
    examples: [
      { line: "outbox move --all --into shop", description: "Move all pending messages to shop" },
      {
        line: "outbox move 417 --source shop --into default",
        description: "Move one message back",
      },
    ],
    exits: [1, 65, 74, 75, 77, 78, 130, 143],
  },
  args: {
    ...IDS_OR_FILTERS,
    into: valueFlag("SOURCE", 'Target source; "default" is $OUTBOX_DB if that is set'),
    ...DRY_RUN,
    ...JSON_FLAG,
  },
  run: filterHandler("move", run),
});

/** The messages to move out of one database. */
interface Part {
  readonly from: Store;
  readonly naming: Naming;
  /** Null selects only the messages of an interrupted move, to finish it. */
  readonly which: readonly number[] | Selection | null;
}

async function run(given: Args, io: Io): Promise<number> {
  const name = given.text("into");
  if (name === undefined)
    throw new OutboxError("usage", "move requires --into SOURCE", "see outbox move --help");
  const [source, another] = given.list("source");
  if (another !== undefined)
    throw new OutboxError("usage", "move accepts only one --source", "run it once per source");

  const args = withSource(given, source);
  const context = contextOf(args, io);
  const filter = parseFilter(filterInput(args), context);
  const hasIds = args.words.length > 0;
  const all = args.on("all");
  checkSelection("move", filter, { hasIds, all, now: io.clock.now() });
  const wrong = filter.status?.find((each) => each !== "pending" && each !== "delivering");
  if (wrong !== undefined)
    throw new OutboxError("usage", `--status ${wrong}: ${WHY.wrong_status}`, "omit --status");

  // `--db` and `--source` name only the origin, so `default` is what a runner without them reads.
  const withoutFlags = { ...context, db: undefined, source: undefined };
  if (name === "default") checkGivenUrl(withoutFlags);
  const isInVariable = name === "default" && namedDatabase(withoutFlags) !== null;
  const { settings } = await lenientSettings(context, isInVariable ? [null] : [null, name]);
  const target = { ...databaseOf(withoutFlags, settings, isInVariable ? null : name), name };

  const open = (
    database: DatabaseLocation,
    work: (store: Store) => Promise<number>,
  ): Promise<number> =>
    withStore({ ...openOptions(database, context), lockTimeoutMs: SHORT_BUSY_MS }, context, work);

  return open(target, (into) => {
    const move = (selected: Selected): Promise<number> =>
      moveAll(args, io, { ...target, into }, selected);
    const moveIds = (ids: readonly MessageId[]): Promise<number> => partsOf(ids, io).then(move);
    if (hasIds) return withMessageIds(args, io, moveIds, { except: target.path });

    const database = databaseOf(context, settings);
    const { naming } = database;
    return open(database, async (from) => {
      const hasFilter = all || Object.keys(filter).length > 0;
      const selection = hasFilter ? selectionIn(filter, await clockAheadS(from, io)) : null;
      const which =
        selection !== null && hasTextFilter(selection)
          ? await allMatches(from, { status: ["pending", "delivering"], ...selection }, io)
          : selection;
      if (selection !== null) await warnOfSchedules(from, selection, name, io);
      return move({ parts: [{ from, naming, which }], missing: 0 });
    });
  });
}

/** Counts the stored schedules that the move's filters by kind, tenant and user would select. */
async function warnOfSchedules(
  from: Store,
  selection: Selection,
  into: string,
  io: Io,
): Promise<void> {
  const { kind, tenantId, userId } = selection;
  const left = await unlessDenied(from.countStoredSchedules({ kind, tenantId, userId }));
  if (left === null || left === 0) return;
  const [stays, them] = left === 1 ? ["stays", "it"] : ["stay", "them"];
  warn(
    io,
    `${count(left, "stored schedule")} ${stays} behind and can still enqueue here; ` +
      `have the application store ${them} in ${into}, and remove ${them} here`,
  );
}

const WHY: Readonly<Record<StaysBecause, string>> = {
  wrong_status: "only pending messages can be moved",
  live: "a delivery is in progress for it or its ordering key; try again later",
  sent: "already sent and awaiting acknowledgement",
  behind: "an earlier message with the same ordering key is not being moved",
  moving: "already being moved to another source; see outbox hold",
  refused: "rejected by a trigger or constraint in the target",
  taken:
    "its ID or dedup key already exists in the target; deliver it from here, cancel it, or purge the other message and move it again",
};

interface Selected {
  readonly parts: readonly Part[];
  /** How many IDs name no message. */
  readonly missing: number;
}

async function partsOf(ids: readonly MessageId[], io: Io): Promise<Selected> {
  let missing = 0;
  const parts = new Map<Store, Part & { readonly which: number[] }>();
  for (const { text, ref, store, naming } of ids) {
    const found = ref === null ? null : await store.find(ref);
    const part = parts.get(store) ?? { from: store, naming, which: [] };
    if (found !== null) {
      part.which.push(found.row.seq);
      parts.set(store, part);
      continue;
    }
    missing += 1;
    warn(io, `cannot move ${text === "" ? '""' : text}: message not found`);
  }
  return { parts: [...parts.values()], missing };
}

async function moveAll(
  args: Args,
  io: Io,
  target: Source & { readonly into: Store },
  { parts, missing }: Selected,
): Promise<number> {
  const { into, name } = target;
  const { stop, now } = io.interrupts();
  const dryRun = args.on("dry-run");
  const options = { ...contextOf(args, io), dryRun, signal: stop, forceSignal: now };
  const label = `${dryRun ? "Counting" : "Moving"} messages`;
  const progress = await io.progress?.(label);

  let changed = 0;
  let refused = missing;
  let isDone = true;
  let isUnfinished = false;
  for (const { from, naming, which } of parts) {
    const lost = which === null ? [] : await holdsLostByMove(from, into, which);
    const notes = lost.map((scope) => ({
      why: `The hold on ${scopeText(scope)} does not carry over to ${name}`,
      fixes: [{ label: "Add a hold", command: scopeCommand("hold", scope, alone(target.naming)) }],
    }));
    printNotes(notes, io);

    let soFar: string | undefined;
    const onProgress = (moved: number): void => {
      soFar = count(changed + moved, "message");
      progress?.(`${label}: ${changed + moved}`);
    };
    const moving = moveMessages(from, { into, name, which }, { ...options, onProgress });
    const result = await moving.catch((error: unknown) => {
      if (soFar !== undefined && !dryRun)
        warn(io, `${soFar} moved before the error; run the same command again to continue`);
      throw error;
    });

    changed += result.moved;
    refused += result.refused.size;
    for (const line of refusalLines(result, naming)) warn(io, line);
    const belongs = dryRun ? "would belong" : "now belongs";
    for (const kind of kindsWith(result.reserved, "confirmed"))
      warn(io, `kind ${kind} ${belongs} to an application's handler in ${name} too`);
    for (const other of result.unfinished)
      warn(
        io,
        `a move to ${other} is unfinished; run it again with source ${name} set to that database`,
      );
    isUnfinished = result.unfinished.length > 0;
    isDone = result.done;
    if (!isDone) break;
  }

  const text = `${count(changed, "message")} ${dryRun ? "would be moved" : "moved"} to ${name}\n`;
  await io.outAsync(args.on("json") ? jsonLine({ changed, refused }) : text);
  if (isDone) return refused > 0 || isUnfinished ? exitCode("no") : OK;
  warn(io, "interrupted; run the same command again to continue");
  return interruptedCode(stop);
}

/** The most messages that a line names. The others are counted. */
const MOST_NUMBERS = 5;

/** Returns one line for each reason for a refusal, naming the messages that were not moved. */
function refusalLines({ refused }: Moved, naming: Naming): readonly string[] {
  const byReason = Map.groupBy(refused, ([, why]) => why);
  return [...byReason].map(([why, messages]) => {
    const names = messages.slice(0, MOST_NUMBERS).map(([seq]) => refOf(seq, naming));
    const more = messages.length - names.length;
    return `cannot move ${names.join(", ")}${more > 0 ? ` and ${more} more` : ""}: ${WHY[why]}`;
  });
}
