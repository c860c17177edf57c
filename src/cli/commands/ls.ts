/** `outbox ls`: lists messages, without payload and token. */
import { defineCommand } from "citty";
import type { DispatchRef } from "../../core/dispatch.ts";
import { OutboxError } from "../../core/errors.ts";
import { type GivenRef, readRef } from "../../core/ref.ts";
import type { Store } from "../../store/store.ts";
import type { Args } from "../args/args.ts";
import { lenientSettings } from "../context.ts";
import { sourceOfId } from "../database.ts";
import { listedJson } from "../screens/dispatch_json.ts";
import { OK } from "../exit.ts";
import { selectionOf } from "../../app/filters.ts";
import type { Io } from "../terminal/io.ts";
import { printNoMatch, printNoMessage, printNoMore, printRest } from "../screens/list_notes.ts";
import { explained, listTable } from "../screens/list.ts";
import { type AskedPage, type Listing, readChunks } from "../../app/messages.ts";
import { type OpenSource, withSources } from "../open_sources.ts";
import { jsonLine } from "../terminal/output.ts";
import { sourcesToLookAt } from "../sources.ts";
import { type Onlooker, onlookerOf } from "../../app/surroundings.ts";
import { wholeNumber } from "../args/values.ts";
import { type Arguments, handler } from "../args/command.ts";
import { FILTERS, JSON_FLAG } from "../args/flags.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "ls",
    group: "Look",
    description: "List messages, newest first",
    usage: "ls [filters] [--limit N] [--after ID] [--watch]",
    details: [
      "Of every database in the settings, unless one is named. One that does not answer is left out and told, exit 74.",
      "A filter may be given several times: any of its values matches. All filters that are given must match.",
    ],
    excludes: [["after", "watch"]],
    examples: [
      {
        line: "outbox ls --status dead_letter --since 1d",
        description: "What died since yesterday",
      },
      {
        line: "outbox ls --to me --limit 0 --json | jq .id",
        description: "Every id for one destination",
      },
    ],
    exits: [1, 65, 74, 75, 77, 78, 130, 143],
  },
  args: {
    ...FILTERS,
    limit: { type: "string", valueHint: "N", description: "At most this many (50); 0 for all" },
    after: { type: "string", valueHint: "ID", description: "Go on after this one: the next page" },
    oldest: { type: "boolean", description: "Oldest first" },
    watch: {
      type: "boolean",
      description:
        "Draw the list anew at each change; with --json, print each message that changes",
    },
    ...JSON_FLAG,
  },
  run: handler(run),
});

const DEFAULT_LIMIT = 50;

async function run(args: Args, io: Io): Promise<number> {
  const selection = selectionOf(args, io);
  const limit = wholeNumber(args, "limit", 0) ?? DEFAULT_LIMIT;
  const after = afterOf(args);
  if (args.on("watch")) checkWatch(args, io);
  const reading = await lenientSettings(args, io, [after?.source ?? null]);
  const { settings } = reading;
  const sources =
    after?.source == null
      ? sourcesToLookAt(args, io, settings)
      : [sourceOfId(args, io, settings, after.source)];
  if (after !== null && sources.length > 1)
    throw new OutboxError(
      "usage",
      "--after needs --source where there are several sources",
      `the settings name ${sources.map(({ name }) => name).join(", ")}`,
    );
  const page = { selection, limit, oldestFirst: args.on("oldest") };
  const isFiltered = Object.keys(selection).length > 0;
  const print = async (opened: readonly OpenSource[]): Promise<number> => {
    const [first] = opened;
    const seq = after === null || first === undefined ? null : await seqOf(first.store, after.ref);
    const chunks = readChunks(opened, { ...page, after: seq });
    const printed = args.on("json")
      ? await printJson(chunks, io)
      : await printList(await readAll(chunks), opened, onlookerOf(args, io, reading), isFiltered);
    if (printed === 0 && after !== null) printNoMore(io);
    else if (printed === 0 && isFiltered) await printNoMatch(selection, opened, io);
    else if (printed === 0) printNoMessage(opened, io);
    return OK;
  };
  const told = args.on("watch") ? "before" : "after";
  return withSources(sources, io, { command: "ls", told }, async (opened) => {
    if (!args.on("watch")) return print(opened);
    const { watchAsJson, watchOnTerminal } = await import("../watch.ts");
    if (args.on("json")) return watchAsJson(opened, selection, io);
    const onlooker = onlookerOf(args, io);
    return watchOnTerminal(opened, io, (rows) => windowText(opened, page, rows, onlooker));
  });
}

/** Prints all rows as one table, because any of them may be the widest. Returns their number. */
async function printList(
  listings: readonly Listing[],
  opened: readonly OpenSource[],
  onlooker: Onlooker,
  isFiltered: boolean,
): Promise<number> {
  if (listings.length === 0) return 0;
  const { io } = onlooker;
  const terminal = io.terminal();
  io.out(listTable(await explained(listings, opened, onlooker), io.clock.now(), terminal));
  if (!isFiltered && terminal.stdout && terminal.stderr)
    await printRest(listings, opened, onlooker);
  return listings.length;
}

async function readAll(chunks: AsyncIterable<readonly Listing[]>): Promise<readonly Listing[]> {
  const listings: Listing[] = [];
  for await (const chunk of chunks) listings.push(...chunk);
  return listings;
}

/** @throws OutboxError `usage` if the output is not a terminal that can be redrawn */
function checkWatch(args: Args, io: Io): void {
  if (args.on("json") || (io.terminal().stdout && io.env["TERM"] !== "dumb")) return;
  throw new OutboxError(
    "usage",
    "--watch draws on a terminal, and stdout is none",
    "add --json: it prints each change as a line",
  );
}

/** Returns as many messages as fit into the window. */
async function windowText(
  opened: readonly OpenSource[],
  { limit, ...page }: Omit<AskedPage, "after">,
  rows: number,
  onlooker: Onlooker,
): Promise<string> {
  const { io } = onlooker;
  const shown = Math.max(1, Math.min(limit === 0 ? rows : limit, rows - 1));
  const listings = await readAll(readChunks(opened, { ...page, limit: shown, after: null }));
  if (listings.length > 0)
    return listTable(await explained(listings, opened, onlooker), io.clock.now(), io.terminal());
  return Object.keys(page.selection).length > 0 ? "No message matches.\n" : "No message yet.\n";
}

/** Returns the message after which the page begins. Null for the first page. */
function afterOf(args: Args): (GivenRef & { readonly ref: DispatchRef }) | null {
  const text = args.text("after");
  if (text === undefined) return null;
  const { source, ref } = readRef(text);
  if (ref !== null) return { source, ref };
  throw new OutboxError(
    "usage",
    `--after "${text}" is no ID`,
    "write the number or the 32 hex digits that ls prints",
  );
}

async function seqOf(store: Store, ref: DispatchRef): Promise<number> {
  if ("seq" in ref) return ref.seq;
  const found = await store.find(ref);
  if (found !== null) return found.row.seq;
  throw new OutboxError(
    "no",
    `there is no message ${ref.id}`,
    "give the number that ls prints: it works after the row is gone, too",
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
