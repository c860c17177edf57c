/** Groups open circuits by the text that is shown for their destinations. */
import { shownDestination } from "../core/destination.ts";
import type { Circuit, Figures } from "../store/view.ts";

export interface SourceFigures {
  readonly source: string;
  readonly path: string;
  readonly figures: Figures;
  /** The circuits that have been open longest. `figures.open_circuits` counts all of them. */
  readonly circuits: readonly ShownCircuit[];
}

/** The open circuits of all destinations with the same shown text. */
export interface ShownCircuit extends Circuit {
  /** How many destinations these are. Each other figure is the worst of them. */
  readonly destinations: number;
}

/** Figures are more public than messages. So they show only the scheme and host of an address. */
export function byShownName(circuits: readonly Circuit[]): readonly ShownCircuit[] {
  const byName = Map.groupBy(circuits, ({ deliver_to }) => shownDestination(deliver_to));
  return [...byName].map(([deliver_to, alike]) => ({
    deliver_to,
    failures: Math.max(...alike.map(({ failures }) => failures)),
    failing_since: Math.min(...alike.map(({ failing_since }) => failing_since)),
    failed_at: Math.max(...alike.map(({ failed_at }) => failed_at)),
    opened_at: Math.min(...alike.map(({ opened_at }) => opened_at)),
    open_until: Math.min(...alike.map(({ open_until }) => open_until)),
    destinations: alike.length,
  }));
}
