/**
 * Formats the table of `ls`. Destination, kind and text are truncated to fit a terminal. If the
 * reason for a status would crowd them out, it moves below its row instead, like the last error.
 */
import type { ExplainedListing, ListOptions } from "../../app/messages/messages.ts";
import { errorLine } from "../../core/error_line.ts";
import { refOf } from "../../core/ref.ts";
import { escapeControls } from "../../core/text.ts";
import { lasting } from "../../diagnostics/causes.ts";
import type { Io, Terminal } from "../terminal/io.ts";
import { type Column, cut, leastWidth, table } from "./text_table.ts";
import { INDENT, errorOrNoteLine, toned } from "./problem_text.ts";

interface ListColumn extends Column {
  readonly cell: (listing: ExplainedListing, now: number) => string;
}

const ID: ListColumn = {
  title: "ID",
  right: true,
  cell: ({ row, naming }) => refOf(row.seq, naming),
};
const STATUS: ListColumn = { title: "STATUS", cell: ({ explained }) => explained.status };
const REASON: ListColumn = { title: "DETAILS", cell: ({ explained }) => explained.brief };
const REASON_AND_ERROR: ListColumn = {
  title: "DETAILS",
  cell: ({ explained: { brief, errorOrNote } }) =>
    errorOrNote === null ? brief : `${brief}: ${errorLine(errorOrNote)}`,
};
const DESTINATION: ListColumn = { title: "DESTINATION", cell: ({ row }) => row.deliver_to };
const KIND: ListColumn = { title: "KIND", cell: ({ row }) => row.kind };
const ATTEMPT: ListColumn = {
  title: "ATTEMPT",
  right: true,
  cell: ({ row }) => `${row.attempt}/${row.max_attempts}`,
};
const AGE: ListColumn = {
  title: "AGE",
  right: true,
  cell: ({ createdAt }, now) => lasting(createdAt, { now }),
};
const TEXT: ListColumn = {
  title: "TEXT",
  cell: ({ preview = "" }) => preview.replace(/\s+/g, " ").trim(),
};

/** The columns in a pipe. Scripts rely on their order. */
const PIPED = [ID, STATUS, REASON_AND_ERROR, DESTINATION, KIND, ATTEMPT, AGE, TEXT];

/** The least width of an error that shares a line with its reason. */
const MIN_ERROR_WIDTH = 32;

/** Returns the columns for a terminal, from the widest choice to the narrowest. */
function layoutsOf(shown: readonly ExplainedListing[]): readonly (readonly ListColumn[])[] {
  const elastic = (column: ListColumn, least: number): ListColumn => ({
    ...column,
    elastic: true,
    least,
  });
  const reasonWidth = shown.reduce((widest, { explained: { brief, errorOrNote } }) => {
    const error = errorOrNote === null ? 0 : ": ".length + MIN_ERROR_WIDTH;
    return Math.max(widest, Bun.stringWidth(brief) + error);
  }, 0);

  // Narrow layouts drop a URL's scheme, to leave more room for its host.
  const host: ListColumn = {
    ...DESTINATION,
    cell: ({ row }) => row.deliver_to.replace(/^https?:\/\/(?=.{10})/, ""),
  };

  const wide = [elastic(DESTINATION, 30), elastic(KIND, 16), ATTEMPT, AGE, elastic(TEXT, 24)];
  const to = elastic(host, 18);
  const kind = elastic(KIND, 12);
  const text = elastic(TEXT, 16);
  return [
    [ID, STATUS, elastic(REASON_AND_ERROR, reasonWidth), ...wide],
    [ID, STATUS, REASON, ...wide],
    [ID, STATUS, REASON, to, kind, text],
    [ID, STATUS, to, kind, AGE, text],
    [ID, STATUS, to, kind, text],
  ];
}

export function listTable(
  shown: readonly ExplainedListing[],
  { selection }: ListOptions,
  io: Io,
): string {
  const now = io.clock.now();
  const terminal = io.terminal();
  // On a terminal, the matches of a search get their own lines instead of the last column.
  const isSearch = selection.search !== undefined;
  const rowsOf = (layout: readonly ListColumn[]): string[][] =>
    shown.map((listing) => layout.map(({ cell }) => cell(listing, now)));

  const { columns } = terminal;
  const layouts =
    columns === null
      ? [PIPED]
      : layoutsOf(shown).map((layout) => (isSearch ? layout.slice(0, -1) : layout));
  const layout =
    layouts.slice(0, -1).find((each) => leastWidth(each, rowsOf(each)) <= (columns ?? 0)) ??
    layouts.at(-1) ??
    PIPED;

  const [head = "", ...lines] = table(layout, rowsOf(layout), terminal).trimEnd().split("\n");
  const body = shown.flatMap(({ explained, preview }, at) => [
    toned(lines[at] ?? "", explained.tone, terminal),
    ...linesBelow(explained, shown[at - 1]?.explained, layout, terminal),
    ...(isSearch && columns !== null && preview ? preview.split("\n") : []).map((line) =>
      cut(`${INDENT}> ${line}`, columns ?? Infinity),
    ),
  ]);
  return [head, ...body].map((line) => `${line}\n`).join("");
}

type Summary = ExplainedListing["explained"];

/** Returns the lines below a row: its reason and last error, unless a column shows them. */
function linesBelow(
  { tone, brief, undated, errorOrNote }: Summary,
  above: Summary | undefined,
  layout: readonly ListColumn[],
  terminal: Terminal,
): readonly string[] {
  if (layout.some(({ cell }) => cell === REASON_AND_ERROR.cell)) return [];
  const error = errorOrNote === null ? [] : [errorOrNoteLine(errorOrNote, terminal)];
  // A delivered message needs no reason.
  if (layout.includes(REASON) || undated === "") return error;

  const width = terminal.columns ?? Infinity;
  const line = (text: string): string => toned(cut(text, width), tone, terminal);
  const reason = INDENT + escapeControls(brief);
  if (errorOrNote === null) return [line(reason)];
  const both = `${reason}: ${escapeControls(errorLine(errorOrNote))}`;
  // In an outage, every row has the same error. Its start is enough to recognize it.
  return Bun.stringWidth(both) <= width || errorOrNote === above?.errorOrNote
    ? [line(both)]
    : [line(reason), ...error];
}
