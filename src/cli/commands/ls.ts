/** `outbox ls`: lists or exports messages, without their tokens. */
import { defineCommand } from "citty";
import { notFoundText } from "../../app/operator/audit.ts";
import { sourceOfId, sourcesToLookAt } from "../../app/database/databases.ts";
import { exportMessages } from "../../app/messages/export.ts";
import { parseFilter } from "../../app/messages/filters.ts";
import {
  getBacklog,
  type Listing,
  listMessages,
  type ListOptions,
  type ListSource,
  sourcesOfIds,
  streamMessages,
} from "../../app/messages/messages.ts";
import { lenientSettings } from "../../app/database/settings.ts";
import { type Inspector, createInspector } from "../../app/status/surroundings.ts";
import { OutboxError } from "../../core/errors.ts";
import { hasFutureBefore } from "../../core/filters.ts";
import { jsonLine } from "../../core/format.ts";
import { readRef } from "../../core/ref.ts";
import type { Args } from "../args/args.ts";
import { type Arguments, valueFlag } from "../args/command.ts";
import { filterHandler } from "../args/filter_hints.ts";
import { contextOf } from "../args/context.ts";
import { checkIdsAlone, FILTER_FLAGS, filterInput, givenId } from "../args/filters.ts";
import { IDS, JSON_FLAG } from "../args/flags.ts";
import { withMessageIds } from "../args/message_ids.ts";
import { wholeNumber } from "../args/values.ts";
import { exitCode, interruptedCode, OK } from "../exit.ts";
import { listedJson } from "../screens/dispatch_json.ts";
import { printExport } from "../screens/export.ts";
import { listTable } from "../screens/list.ts";
import {
  printDeletedSince,
  printNoMatch,
  printNoMessage,
  printRest,
} from "../screens/list_notes.ts";
import { printNotes } from "../screens/problem_text.ts";
import { withSources } from "../screens/sources.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "ls",
    group: "Monitoring",
    description: "List or export messages, newest first",
    usage: "ls [ID... | filters] [--watch | --export] [flags]",
    details: [
      "Lists messages from all sources, unless --source or --db selects one. If one of several sources is unavailable, it is reported and skipped, with exit code 74.",
      "Messages must match every filter. Repeat a filter to match any of its values. --failing, --scheduled and --due-before imply --status pending.",
      "A day without a time means its start, so `--due-before tomorrow` ends at midnight tonight. Recurring messages are listed once they are enqueued; outbox schedules shows their next times.",
      "--search and --error are literal and ignore case. --search covers the body, correlation ID, tenant ID, dedup key and ordering key, and --error covers the last error.",
      "--export prints the messages as the lines that enqueue --batch reads, oldest first. It prints all that match; with --limit, it prints those that ls would list. Without IDs, it skips armed overdue alerts and superseded messages. It also skips cancelled and replaced messages, and pending ones past their expiry, unless --status or --reason asks for them. The copies get new IDs and ack tokens. They keep the body, keys and origin, and a scheduled time or expiry that is still ahead.",
      "enqueue skips a copy if its database already has the dedup key. To send it anyway, add --dedup-window 1ms to enqueue.",
    ],
    excludes: [
      ["after", "watch"],
      ["export", "json"],
      ["export", "watch"],
    ],
    examples: [
      {
        line: "outbox ls --search 'order 305'",
        description: "Find messages by their content",
      },
      {
        line: "outbox ls --error 'HTTP 502'",
        description: "Find messages by their last error",
      },
      {
        line: "outbox ls --due-before 'tomorrow 23:59'",
        description: "List the messages that are due today or tomorrow",
      },
      {
        line: "outbox ls --status dead_letter --since 1d",
        description: "List the dead letters of the last 24 hours",
      },
      {
        line: "outbox ls --to me --limit 0 --json | jq .id",
        description: "Print all message IDs for one destination",
      },
      {
        line: "outbox ls --export --to erp | outbox enqueue --db other.db --batch -",
        description: "Copy messages to another database",
      },
    ],
    exits: [1, 65, 74, 75, 77, 78, 130, 143],
  },
  args: {
    ID: { ...IDS, required: false },
    ...FILTER_FLAGS,
    limit: valueFlag("N", "Maximum number to list, or 0 for all (default: 50)"),
    after: valueFlag("ID", "Start after this message, for pagination"),
    oldest: { type: "boolean", description: "List the oldest messages first" },
    watch: {
      type: "boolean",
      description: "Update the list live; with --json, print each message as it changes",
    },
    export: { type: "boolean", description: "Print the messages as input for enqueue --batch" },
    ...JSON_FLAG,
  },
  run: filterHandler("ls", run),
});

const DEFAULT_LIMIT = 50;

async function run(args: Args, io: Io): Promise<number> {
  const context = contextOf(args, io);
  const selection = parseFilter(filterInput(args), context);
  if (hasFutureBefore(selection, io.clock.now()))
    context.warn(
      "--before compares the time of the last update; for the due time, use --due-before",
    );
  const hasIds = args.words.length > 0;
  const listsAllByDefault = hasIds || args.on("export");
  const limit = wholeNumber(args, "limit", 0) ?? (listsAllByDefault ? 0 : DEFAULT_LIMIT);
  const afterText = args.text("after");
  const after = afterText === undefined ? null : givenId(afterText, "--after");
  if (args.on("watch")) checkWatch(args, io);
  const options = { selection, limit, oldestFirst: args.on("oldest"), after: after?.ref ?? null };
  if (hasIds) return listByIds(args, options, io);

  const reading = await lenientSettings(context, [after?.source ?? null]);
  const { settings } = reading;
  const sources =
    after?.source == null
      ? sourcesToLookAt(context, settings)
      : [sourceOfId(context, settings, after.source)];
  const isAfterAmbiguous = after !== null && sources.length > 1;
  if (isAfterAmbiguous)
    throw new OutboxError(
      "usage",
      "--after requires --source when there are several sources",
      `use one of ${sources.map(({ name }) => name).join(", ")}`,
    );

  const inspector = createInspector(context, reading);
  const reportAt = args.on("watch") ? "before" : "after";
  return withSources(sources, context, io, { command: "ls", reportAt }, async (opened) => {
    const list = { sources: opened, options, inspector };
    if (args.on("watch")) return watch(list, args, io);

    const isFiltered = Object.keys(selection).length > 0;
    const { printed, table } = await print(list, args, io);
    if (printed > 0) {
      const { stdout, stderr } = io.terminal();
      const isUnfilteredTable = table !== undefined && !isFiltered;
      const isOnTerminal = stdout && stderr;
      if (isUnfilteredTable && isOnTerminal)
        printRest(await getBacklog(table, opened, inspector), opened, io);
      const isWholeTable = table !== undefined && printed !== limit;
      if (isWholeTable) await printDeletedSince(selection, opened, io);
    } else if (after !== null) printNotes([{ why: "No more messages.", fixes: [] }], io);
    else if (isFiltered) await printNoMatch(selection, filterInput(args), opened, io);
    else printNoMessage(opened, io);
    return OK;
  });
}

async function listByIds(args: Args, options: ListOptions, io: Io): Promise<number> {
  const context = contextOf(args, io);
  const word = args.words.find((each) => readRef(each).ref === null);
  if (word !== undefined) {
    const why = /^[\da-f]{8,}$/i.test(word) ? ", which has 32 hex digits" : "";
    throw new OutboxError("usage", `"${word}" is not a message ID${why}`, "see outbox ls --help");
  }
  checkIdsAlone(options.selection);
  if (options.after !== null)
    throw new OutboxError("usage", "IDs cannot be combined with --after", "remove one");

  return withMessageIds(args, io, async (ids) => {
    const { sources, missing } = await sourcesOfIds(ids, context);
    for (const id of missing) warn(io, await notFoundText(id, io));
    const list = { sources, options, inspector: createInspector(context) };
    if (args.on("watch") && sources.length > 0) return watch(list, args, io);
    await print(list, args, io);
    return missing.length > 0 ? exitCode("no") : OK;
  });
}

interface List {
  readonly sources: readonly ListSource[];
  readonly options: ListOptions;
  readonly inspector: Inspector;
}

async function watch({ sources, options, inspector }: List, args: Args, io: Io): Promise<number> {
  const { watchJson, watchTable } = await import("../screens/watch.ts");
  const { stop } = io.interrupts();
  try {
    await (args.on("json")
      ? watchJson(sources, options, io)
      : watchTable(sources, options, inspector, io));
  } catch (error) {
    // If nobody reads stdout, a write waits until a signal makes it throw. That is a normal stop.
    if (!stop.aborted) throw error;
  }
  return interruptedCode(stop);
}

/** @returns the number of messages that were found, and the rows if they were printed as a table */
async function print(
  { sources, options, inspector }: List,
  args: Args,
  io: Io,
): Promise<{ readonly printed: number; readonly table?: readonly Listing[] }> {
  if (args.on("export"))
    return { printed: await printExport(exportMessages(sources, options), io) };
  if (args.on("json")) return { printed: await printJson(streamMessages(sources, options), io) };
  // All rows are read first, because any of them may be the widest.
  const table = await listMessages(sources, options, inspector);
  if (table.length > 0) io.out(listTable(table, options, io));
  return { printed: table.length, table };
}

/** @throws OutboxError `usage` if the output is not a terminal that can be redrawn */
function checkWatch(args: Args, io: Io): void {
  if (args.on("json") || (io.terminal().stdout && io.env["TERM"] !== "dumb")) return;
  throw new OutboxError(
    "usage",
    "--watch requires a terminal",
    "add --json to print one line per change",
  );
}

/** Returns the number of printed messages. */
async function printJson(chunks: AsyncIterable<readonly Listing[]>, io: Io): Promise<number> {
  let printed = 0;
  for await (const chunk of chunks) {
    io.out(chunk.map(({ row, naming }) => jsonLine(listedJson(row, naming))).join(""));
    printed += chunk.length;
  }
  return printed;
}
