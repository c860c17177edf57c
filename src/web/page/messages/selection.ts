/** Tracks the checked rows of the list. */
import { useState } from "preact/hooks";
import type { ListRow } from "../../shapes.ts";
import { isUnderWay } from "../words.ts";

export interface RowSelection {
  /** Only rows that are in the list now. */
  readonly rows: readonly ListRow[];
  readonly set: (rows: readonly ListRow[], isSelected: boolean) => void;
}

/** A row loses its check mark when its message finishes or is requeued. */
function keyOf({ ref, status }: ListRow): string {
  return `${ref} ${isUnderWay(status) ? "" : status}`;
}

export function useRowSelection(listed: readonly ListRow[]): RowSelection {
  const [keys, setKeys] = useState<ReadonlySet<string>>(new Set());
  const rows = listed.filter((row) => row.mayChange && keys.has(keyOf(row)));
  if (rows.length < keys.size) setKeys(new Set(rows.map(keyOf)));
  const set: RowSelection["set"] = (changed, isSelected) => {
    const next = isSelected ? [...rows, ...changed] : rows.filter((row) => !changed.includes(row));
    setKeys(new Set(next.map(keyOf)));
  };
  return { rows, set };
}
