/** Tables of text that fit the width of a terminal. */
import { escapeControls } from "../../core/text.ts";
import { dim } from "../terminal/output.ts";

export interface Column {
  readonly title: string;
  /** Aligns the cells to the right, as for numbers. */
  readonly right?: true;
  /** Lets the column be cut on a narrow terminal, the widest first. No other column is cut. */
  readonly elastic?: true;
  /** An elastic column keeps this width as long as others can shrink. The default is 8. */
  readonly least?: number;
}

type Rows = readonly (readonly string[])[];

export interface TableStyle {
  /** The width that the table must fit. Null if nothing is cut. */
  readonly columns: number | null;
  readonly color: boolean;
}

/**
 * How narrow elastic columns may become: first all shrink to their `least`, then to 8, and only
 * then to 4. Every list fits into 60 columns.
 */
const LEAST_WIDTHS = [null, 8, 4];
const USUAL_LEAST = 8;
const GAP = "  ";

/**
 * The greatest width of a column if nothing is cut. A wider cell moves only the rest of its own
 * row. Without this limit, one long cell would fill all other rows with blanks.
 */
const WIDEST = 200;

/**
 * Lays out rows under a header, and escapes their cells. A wide character counts as two columns.
 */
export function table(columns: readonly Column[], rows: Rows, style: TableStyle): string {
  const { cells, natural } = measured(columns, rows);
  const widths =
    style.columns === null
      ? natural.map((width) => Math.min(width, WIDEST))
      : fitted(natural, columns, style.columns);

  const line = (row: readonly string[]): string =>
    columns
      .map(({ right }, at) => {
        const width = widths[at] ?? 0;
        const cell = row[at] ?? "";
        const text = style.columns === null ? cell : cut(cell, width);
        const space = " ".repeat(Math.max(0, width - Bun.stringWidth(text)));
        return right === true ? space + text : text + space;
      })
      .join(GAP)
      .trimEnd();

  const header = line(columns.map((column) => column.title));
  return [style.color ? dim(header) : header, ...cells.map(line)]
    .map((text) => `${text}\n`)
    .join("");
}

/** Returns the lines of a table. Without rows, there is no header either. */
export function tableLines(columns: readonly Column[], rows: Rows, style: TableStyle): string[] {
  return rows.length === 0 ? [] : table(columns, rows, style).trimEnd().split("\n");
}

/** Returns the escaped cells, and the width of each column if nothing is cut. */
function measured(columns: readonly Column[], rows: Rows): { cells: Rows; natural: number[] } {
  const cells = rows.map((row) => columns.map((_, at) => escapeControls(row[at] ?? "")));
  const natural = columns.map((column, at) =>
    cells.reduce(
      (widest, row) => Math.max(widest, Bun.stringWidth(row[at] ?? "")),
      Bun.stringWidth(column.title),
    ),
  );
  return { cells, natural };
}

/** Returns the width that a table needs if no column is cut to less than its `least`. */
export function leastWidth(columns: readonly Column[], rows: Rows): number {
  return measured(columns, rows).natural.reduce((sum, width, at) => {
    const { elastic, least = USUAL_LEAST } = columns[at] ?? {};
    return sum + GAP.length + (elastic ? Math.min(width, least) : width);
  }, -GAP.length);
}

/**
 * Narrows the widest elastic column, one character at a time, until the table fits or no column can
 * become narrower.
 */
function fitted(
  natural: readonly number[],
  columns: readonly Column[],
  width: number,
): readonly number[] {
  // No column starts wider than the terminal. To narrow a very long one step by step could take
  // minutes.
  const widths = natural.map((own, at) =>
    columns[at]?.elastic === true ? Math.min(own, width) : own,
  );

  let surplus = widths.reduce((sum, each) => sum + each, GAP.length * (widths.length - 1)) - width;
  for (const floor of LEAST_WIDTHS) {
    for (; surplus > 0; surplus--) {
      let widest = -1;
      for (const [at, column] of columns.entries()) {
        const own = widths[at] ?? 0;
        const least = floor ?? column.least ?? USUAL_LEAST;
        if (column.elastic === true && own > least && own > (widths[widest] ?? 0)) widest = at;
      }
      if (widest === -1) break;
      widths[widest] = (widths[widest] ?? 0) - 1;
    }
  }
  return widths;
}

/** Cuts a text to a width in terminal columns, and ends it with `…`. Never splits a character. */
export function cut(text: string, width: number): string {
  if (Bun.stringWidth(text) <= width) return text;
  let kept = "";
  for (const { segment } of new Intl.Segmenter().segment(text)) {
    if (Bun.stringWidth(kept + segment) > width - 1) break;
    kept += segment;
  }
  return `${kept}…`;
}
