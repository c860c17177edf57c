/** `outbox audit`: lists what operators and retention have changed. */
import { defineCommand } from "citty";
import { type AuditLine, listAudit } from "../../app/operator/audit.ts";
import { sourceOfId, sourcesToLookAt } from "../../app/database/databases.ts";
import { parseFilter } from "../../app/messages/filters.ts";
import { copiesOf } from "../../app/messages/message_ids.ts";
import type { OpenSource } from "../../app/database/open.ts";
import { lenientSettings } from "../../app/database/settings.ts";
import { personOf } from "../../app/status/surroundings.ts";
import type { MessageRef } from "../../core/dispatch.ts";
import { jsonLine } from "../../core/format.ts";
import { formatTime } from "../../core/time.ts";
import { inShell } from "../../diagnostics/fixes.ts";
import type { Args } from "../args/args.ts";
import { type Arguments, handler, valueFlag } from "../args/command.ts";
import { contextOf } from "../args/context.ts";
import { givenId } from "../args/filters.ts";
import { JSON_FLAG } from "../args/flags.ts";
import { wholeNumber } from "../args/values.ts";
import { exitCode, OK } from "../exit.ts";
import { auditJson } from "../screens/dispatch_json.ts";
import { scopeFlags } from "../screens/list_notes.ts";
import { printNotes } from "../screens/problem_text.ts";
import { withSources } from "../screens/sources.ts";
import { table } from "../screens/text_table.ts";
import type { Io } from "../terminal/io.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "audit",
    group: "Monitoring",
    description: "List who retried, cancelled, purged, moved or held",
    usage: "audit [ID] [--limit N] [--since TIME]",
    details: [
      "Lists the audit log of all sources, newest first, unless --source or --db selects one.",
      "An ID selects the entries of one message, even after it was purged. A change by filter and a deletion by retention record only how many messages they affected, so they are listed only without an ID.",
    ],
    examples: [
      { line: "outbox audit 417", description: "See who purged a message" },
      { line: "outbox audit --since 1d", description: "List the changes of the last 24 hours" },
    ],
    exits: [1, 65, 74, 75, 77, 78],
  },
  args: {
    ID: { type: "positional", required: false, description: "Message number or 32-digit hex ID" },
    limit: valueFlag("N", "Maximum number to list, or 0 for all (default: 50)"),
    since: valueFlag("TIME", "Only entries at or after this time (2h: two hours ago)"),
    ...JSON_FLAG,
  },
  run: handler(run),
});

const DEFAULT_LIMIT = 50;

async function run(args: Args, io: Io): Promise<number> {
  const context = contextOf(args, io);
  const [word] = args.words;
  const since = args.text("since");
  const { source = null, ref: message = null } = word === undefined ? {} : givenId(word);
  const filter = parseFilter(since === undefined ? [] : [["since", since]], context);
  const limit = wholeNumber(args, "limit", 0) ?? DEFAULT_LIMIT;

  const { settings } = await lenientSettings(context, [source]);
  const all =
    source === null ? sourcesToLookAt(context, settings) : [sourceOfId(context, settings, source)];
  // A number without a prefix is in the first source.
  const sources = message !== null && "seq" in message ? all.slice(0, 1) : all;

  const reporting = { command: "audit", reportAt: "after" } as const;
  return withSources(sources, context, io, reporting, async (opened) => {
    const lines = await listAudit(opened, { message, filter, limit });
    if (lines.length > 0) {
      io.out(args.on("json") ? lines.map(lineJson).join("") : auditTable(lines, opened, io));
      return OK;
    }
    if (message !== null && since === undefined) return printUnlisted(message, opened, io);
    printNotes([{ why: `No audit entries ${since ? "match" : "yet"}.`, fixes: [] }], io);
    return OK;
  });
}

function lineJson({ event: { seq: _, ...event }, source, ref, text }: AuditLine): string {
  return jsonLine({ ...auditJson(event), source: source.name, ref, text });
}

/** Cells are never truncated, because no other command shows their full text. */
function auditTable(lines: readonly AuditLine[], opened: readonly OpenSource[], io: Io): string {
  const ifSeveral = (cell: string): string[] => (opened.length > 1 ? [cell] : []);
  const { stdout, color } = io.terminal();
  const rows = lines.map(({ event, source, text }) => [
    formatTime(event.created_at, io.zone).slice(0, stdout ? 19 : undefined),
    ...ifSeveral(source.name),
    personOf(event.actor),
    text,
  ]);
  const columns = ["TIME", ...ifSeveral("SOURCE"), "ACTOR", "ACTION"].map((title) => ({ title }));
  return table(columns, rows, { columns: null, color });
}

/** Says where to look for a message that no entry names. */
async function printUnlisted(
  message: MessageRef,
  opened: readonly OpenSource[],
  io: Io,
): Promise<number> {
  const exists = (await copiesOf(message, opened)).length > 0;
  const why = exists
    ? "No entry names this message; changes by filter record only a count."
    : "Message not found; purges by filter and retention record only a count.";
  printNotes([{ why, fixes: [inShell("List them", `outbox audit${scopeFlags(opened)}`)] }], io);
  return exists ? OK : exitCode("no");
}
