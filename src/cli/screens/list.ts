/**
 * Formats the table of `ls`. On a narrow terminal, names are cut and the reason is whole. The last
 * error follows the reason if there is room, and otherwise gets a line of its own.
 */
import type { ExplainedListing } from "../../app/messages.ts";
import { errorLine } from "../../core/error_line.ts";
import { refOf } from "../../core/ref.ts";
import { escapeControls } from "../../core/text.ts";
import { lasting } from "../../diagnostics/causes.ts";
import type { Terminal } from "../terminal/io.ts";
import { type Column, cut, table } from "./text_table.ts";
import { saidLine, toned } from "./problem_text.ts";

/** A terminal of this width, the usual one, gets the short table. A wider one gets what fits. */
const USUAL_WIDTH = 80;

const ID: Column = { title: "ID", right: true };
const STATUS: Column = { title: "STATUS" };
const WHY: Column = { title: "DETAILS" };
const DESTINATION: Column = { title: "DESTINATION" };
const NARROW: readonly Column[] = [ID, STATUS, WHY, { ...DESTINATION, elastic: true }];
const ALL: readonly Column[] = [
  ID,
  STATUS,
  { ...WHY, elastic: true },
  DESTINATION,
  { title: "KIND" },
  { title: "ATTEMPT", right: true },
  { title: "AGE", right: true },
];

/** The least width of an error that shares a line with its reason. */
const MIN_ERROR_WIDTH = 32;
const MIN_DESTINATION_WIDTH = 4;

export function listTable(
  shown: readonly ExplainedListing[],
  now: number,
  terminal: Terminal,
): string {
  const { columns } = terminal;
  const rowsWith = (errorWidth: number): Rows =>
    shown.map((each) => cellsOf(each, now, errorWidth));
  const fits = (errorWidth: number): boolean =>
    columns === null || (columns > USUAL_WIDTH && widthOf(ALL, rowsWith(errorWidth)) <= columns);
  const isInline = fits(MIN_ERROR_WIDTH);
  const text =
    columns === null || fits(0)
      ? table(ALL, rowsWith(isInline ? Infinity : 0), terminal)
      : table(NARROW, narrowRows(rowsWith(0), columns), terminal);
  const [head = "", ...lines] = text.trimEnd().split("\n");
  const body = shown.flatMap(({ explained: { tone, said }, preview }, at) => [
    toned(lines[at] ?? "", tone, terminal),
    ...(isInline || said === null ? [] : [saidLine(said, terminal)]),
    ...(preview ? preview.split("\n") : []).map((line) =>
      cut(`    > ${line}`, columns ?? Infinity),
    ),
  ]);
  return [head, ...body].map((line) => `${line}\n`).join("");
}

type Rows = readonly (readonly string[])[];

/**
 * Returns the cells for a narrow terminal. A reason is cut only where the row would not fit even
 * with the shortest destination: a line that wraps is harder to read, and `show` has it all.
 */
function narrowRows(rows: Rows, columns: number): Rows {
  const others = widthOf([ID, STATUS], rows) + MIN_DESTINATION_WIDTH + 2 * GAP;
  const room = Math.max(WHY.title.length, columns - others);
  return rows.map((row) => row.with(2, cut(escapeControls(row[2] ?? ""), room)));
}

function cellsOf(
  { row, naming, createdAt, explained }: ExplainedListing,
  now: number,
  errorWidth: number,
): readonly string[] {
  const { brief, said, status } = explained;
  return [
    refOf(row.seq, naming),
    status,
    said === null || errorWidth === 0 ? brief : `${brief}: ${cut(errorLine(said), errorWidth)}`,
    row.deliver_to,
    row.kind,
    `${row.attempt}/${row.max_attempts}`,
    lasting(createdAt, { now }),
  ];
}

const GAP = 2;

/** Returns the width of a table in which no cell is cut. */
function widthOf(columns: readonly Column[], rows: Rows): number {
  const widths = columns.map(({ title }, at) =>
    rows.reduce((widest, row) => Math.max(widest, Bun.stringWidth(row[at] ?? "")), title.length),
  );
  return widths.reduce((sum, width) => sum + width + GAP, -GAP);
}
