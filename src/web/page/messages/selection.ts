/**
 * Tracks the checked rows of the list.
 *
 * Without a checked row, the buttons act on the whole filter. So only the user may uncheck a row:
 * by hand, by confirming a change of it, or by choosing another filter. A checked message that
 * leaves the page, as under Pending during an attempt, is read by its ID and stays in the table.
 *
 * Like a filter, "Select all" passes over the overdue alerts of jobs. It checks no armed alert, and
 * Retry takes a disarmed one only if that was checked by hand.
 */
import { useState } from "preact/hooks";
import type { ListRow, Messages, Rows } from "../../shapes.ts";
import type { ViewLoader } from "../server/answer.ts";
import { connection } from "../server/connection.ts";
import { type FilterParameters, queryOf } from "../url.ts";

/** Keeps the URL of a request below the limits of proxies. */
const IDS_PER_REQUEST = 100;

export interface CheckedList extends Messages {
  /** The checked messages that are not in `rows`, by ID. Null if one is deleted or unreachable. */
  readonly unlisted: ReadonlyMap<string, ListRow | null>;
}

export interface RowSelection {
  /** As they were last seen. */
  readonly rows: readonly ListRow[];
  readonly has: (ref: string) => boolean;
  readonly isCheckedByHand: (ref: string) => boolean;
  readonly checkByHand: (row: ListRow) => void;
  readonly checkAll: (rows: readonly ListRow[]) => void;
  readonly uncheck: (rows: readonly ListRow[]) => void;
}

/** It lives outside the view, so that it lasts while the user looks at a message. */
const checked = { filter: "", rows: new Map<string, ListRow>(), byHand: new Set<string>() };

export function useRowSelection(filter: FilterParameters, list: CheckedList | null): RowSelection {
  const [, setChanges] = useState(0);
  // Links write the same filter in different orders.
  const query = queryOf(filter).split("&").toSorted().join("&");
  if (checked.filter !== query) {
    checked.rows.clear();
    checked.byHand.clear();
  }
  checked.filter = query;

  for (const row of list === null ? [] : [...list.rows, ...list.unlisted.values()])
    if (row !== null && checked.rows.has(row.ref)) checked.rows.set(row.ref, row);

  const redraw = (): void => setChanges((changes) => changes + 1);
  return {
    rows: [...checked.rows.values()],
    has: (ref) => checked.rows.has(ref),
    isCheckedByHand: (ref) => checked.byHand.has(ref),
    checkByHand(row) {
      checked.rows.set(row.ref, row);
      checked.byHand.add(row.ref);
      redraw();
    },
    checkAll(rows) {
      for (const row of rows) checked.rows.set(row.ref, row);
      redraw();
    },
    uncheck(rows) {
      for (const { ref } of rows) {
        checked.rows.delete(ref);
        checked.byHand.delete(ref);
      }
      redraw();
    },
  };
}

/** Adds the checked messages that a page of the list lacks. */
export function withUnlisted(read: ViewLoader<Messages>): ViewLoader<CheckedList> {
  return async (ask) => {
    const page = await read(ask);
    if (page.value === null) return page;

    const listed = new Set(page.value.rows.map(({ ref }) => ref));
    const refs = [...checked.rows.keys()].filter((ref) => !listed.has(ref));
    const unlisted = new Map<string, ListRow | null>(refs.map((ref) => [ref, null]));
    for (let at = 0; at < refs.length; at += IDS_PER_REQUEST) {
      const ids = refs.slice(at, at + IDS_PER_REQUEST).map((ref) => ["id", ref] as const);
      const found = await connection.ask<Rows>(`api/rows?${queryOf(ids)}`);
      if (found.value === null) return found;
      for (const row of found.value.rows) unlisted.set(row.ref, row);
    }
    return { value: { ...page.value, unlisted }, failure: null };
  };
}

/** Returns the rows of a page, with each checked row that it lacks at its place in the order. */
export function withChecked(listed: readonly ListRow[], selection: RowSelection): ListRow[] {
  const rows = [...listed];
  for (const row of selection.rows) {
    if (listed.some(({ ref }) => ref === row.ref)) continue;
    const older = rows.findIndex((other) => isOlder(other, row));
    rows.splice(older === -1 ? rows.length : older, 0, row);
  }
  return rows;
}

/** Within a source, the list goes by number, because a batch has one time for all its messages. */
function isOlder(row: ListRow, than: ListRow): boolean {
  const sourceOf = ({ ref }: ListRow): string => ref.slice(0, ref.lastIndexOf(":") + 1);
  if (sourceOf(row) !== sourceOf(than)) return row.createdAt < than.createdAt;
  return row.ref.localeCompare(than.ref, "en", { numeric: true }) < 0;
}
