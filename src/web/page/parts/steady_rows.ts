/** Keeps the rows of a table from moving while the user is aiming at one by pointer or keyboard. */
import { useRef, useState } from "preact/hooks";
import { inPlace, type Placed } from "./in_place.ts";

/**
 * Rows may move again after this long, so that a resting pointer does not freeze a wall display.
 */
const AIM_MS = 4_000;

/**
 * Returns the rows to show, and the handlers for the element around them. `keepsHeights` lasts for
 * as long as the pointer rests there, because a fixed height freezes no content.
 */
export function useSteadyRows<T>(latest: readonly T[], keyOf: (row: T) => string) {
  const [isAiming, setAiming] = useState(false);
  const [isPointedAt, setPointedAt] = useState(false);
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
    onPointerMove: () => {
      setPointedAt(true);
      aim();
    },
    onPointerLeave: () => {
      setPointedAt(false);
      release();
    },
    onFocusIn: aim,
    // A click on another row also moves the focus, and must find that row where it was.
    onFocusOut: ({ currentTarget, relatedTarget }: FocusEvent) => {
      const isStillInside = (currentTarget as Node).contains(relatedTarget as Node | null);
      if (!isStillInside && !isPointedAt) release();
    },
  };
  return { rows: shown.current, handlers, keepsHeights: isAiming || isPointedAt };
}
