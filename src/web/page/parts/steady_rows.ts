/** Keeps the rows of a table in their places while somebody aims at them. */
import { useRef, useState } from "preact/hooks";

/** A pointer that rests for so long aims at nothing, and must not freeze a screen on a wall. */
const AIM_MS = 4_000;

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

/** Returns the rows to show, and the handlers for the element around them. */
export function useSteadyRows<T>(latest: readonly T[], keyOf: (row: T) => string) {
  const [isAiming, setAiming] = useState(false);
  const timer = useRef<ReturnType<typeof setTimeout> | undefined>(undefined);
  const shown = useRef<readonly Placed<T>[]>([]);
  shown.current = isAiming
    ? inPlace(shown.current, latest, keyOf)
    : latest.map((row) => ({ row, isGone: false }));

  const release = () => setAiming(false);
  const aim = () => {
    setAiming(true);
    clearTimeout(timer.current);
    timer.current = setTimeout(release, AIM_MS);
  };
  const handlers = {
    onPointerMove: aim,
    onPointerLeave: release,
    onFocusIn: aim,
    onFocusOut: release,
  };
  return { rows: shown.current, handlers };
}
