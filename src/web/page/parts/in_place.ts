/**
 * Rows that keep their places. Tests import this file, so it must not import Preact: that would
 * bring the types of the DOM into the whole program.
 */

export interface Placed<T> {
  readonly row: T;
  /** Whether the row only keeps its place, and is no longer in the list. */
  readonly isGone: boolean;
}

/** Brings the shown rows up to date without adding, removing or moving one. */
export function inPlace<T>(
  shown: readonly Placed<T>[],
  latest: readonly T[],
  keyOf: (row: T) => string,
): readonly Placed<T>[] {
  const byKey = new Map(latest.map((row) => [keyOf(row), row]));
  return shown.map(({ row }) => ({
    row: byKey.get(keyOf(row)) ?? row,
    isGone: !byKey.has(keyOf(row)),
  }));
}
