/**
 * Formats the table of `ls`. On a narrow terminal, names are cut and the reason is whole. On a wide
 * one, the last error follows the reason.
 */
import { lasting } from "../../diagnostics/causes.ts";
import { summarize, type Summary } from "../../diagnostics/explain.ts";
import { refOf } from "../../core/ref.ts";
import { errorLine } from "../../core/error_line.ts";
import { escapeControls } from "../../core/text.ts";
import type { Io, Terminal } from "../terminal/io.ts";
import type { Listing } from "../../app/messages.ts";
import type { OpenSource } from "../open_sources.ts";
import { type Onlooker, surroundingsOf } from "../../app/surroundings.ts";
import { toned } from "./trouble_text.ts";
import { type Column, cut, table } from "./text_table.ts";

interface Shown extends Listing {
  readonly explained: Summary;
}

/** Adds its explanation to each message. */
export async function explained(
  listings: readonly Listing[],
  opened: readonly OpenSource[],
  onlooker: Onlooker,
): Promise<readonly Shown[]> {
  const byNaming = Map.groupBy(listings, ({ naming }) => naming);
  const found = new Map<Listing, Summary>();
  for (const { store, naming } of opened) {
    const own = byNaming.get(naming) ?? [];
    if (own.length === 0) continue;
    const rows = own.map(({ row }) => row);
    const around = await surroundingsOf(rows, store, naming, onlooker);
    for (const listing of own) found.set(listing, summarize(listing.row, around));
  }
  return listings.flatMap((listing) => {
    const its = found.get(listing);
    return its === undefined ? [] : [{ ...listing, explained: its }];
  });
}

/** A terminal of this width, the usual one, gets the short table. A wider one gets what fits. */
const USUAL_WIDTH = 80;

const ID: Column = { title: "ID", right: true };
const STATUS: Column = { title: "STATUS" };
const WHY: Column = { title: "WHY" };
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

export function listTable(
  shown: readonly Shown[],
  io: Pick<Io, "clock">,
  terminal: Terminal,
): string {
  const now = io.clock.now();
  const { columns } = terminal;
  const rows = shown.map((each) => cellsOf(each, now));
  const isWide = columns === null || (columns > USUAL_WIDTH && leastWidth(shown, rows) <= columns);
  const text = isWide
    ? table(ALL, rows, terminal)
    : table(NARROW, narrowRows(shown, rows, columns), terminal);
  const [head = "", ...lines] = text.trimEnd().split("\n");
  const colored = lines.map((line, at) =>
    toned(line, shown[at]?.explained.tone ?? "waits", terminal),
  );
  return [head, ...colored].map((line) => `${line}\n`).join("");
}

/** No destination is cut to less than this. */
const LEAST_DESTINATION = 4;

/**
 * Returns the cells for a narrow terminal. A reason is cut only where the row would not fit even
 * with the shortest destination: a line that wraps is harder to read, and `show` has it all.
 */
function narrowRows(
  shown: readonly Shown[],
  rows: readonly (readonly string[])[],
  columns: number,
): readonly (readonly string[])[] {
  const widest = (at: number, title: string): number =>
    Math.max(title.length, ...rows.map((row) => Bun.stringWidth(row[at] ?? "")));
  const others = widest(0, ID.title) + widest(1, STATUS.title) + LEAST_DESTINATION;
  const room = Math.max(WHY.title.length, columns - others - 2 * (NARROW.length - 1));
  return rows.map(([id = "", status = "", , to = ""], at) => [
    id,
    status,
    cut(escapeControls(shown[at]?.explained.brief ?? ""), room),
    to,
  ]);
}

function cellsOf({ row, naming, createdAt, explained }: Shown, now: number): readonly string[] {
  const { brief, said, status } = explained;
  return [
    refOf(row.seq, naming),
    status,
    said === null ? brief : `${brief}: ${errorLine(said)}`,
    row.deliver_to,
    row.kind,
    `${row.attempt} of ${row.max_attempts}`,
    lasting(createdAt, { now }),
  ];
}

/** Returns the smallest width of the whole table that cuts no reason. */
function leastWidth(shown: readonly Shown[], rows: readonly (readonly string[])[]): number {
  const widths = ALL.map(({ title }, at) => {
    const cells = rows.map((row, index) =>
      at === ALL.findIndex((column) => column.title === "WHY")
        ? (shown[index]?.explained.brief ?? "")
        : (row[at] ?? ""),
    );
    return Math.max(title.length, ...cells.map((cell) => Bun.stringWidth(cell)));
  });
  return widths.reduce((sum, width) => sum + width + 2, -2);
}
