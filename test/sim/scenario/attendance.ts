/** Says whether a runner is there that has no excuse for leaving work undone. */
import type { Process } from "./process.ts";
import { routeIn, sends } from "./rules.ts";
import type { Claimed, State } from "./state.ts";

/**
 * How long a runner may pause after its machine had no room, its disk had a problem, or a route was
 * at fault: one interval and a pass.
 */
export const PAUSE_MS = 6_500;

/** Returns since when it has been undisturbed, on the monotonic clock; Infinity if it is not. */
export function undisturbedSinceMs(state: State, runner: Process): number {
  const startedMs = state.runners.get(runner);
  const isLeaving = !runner.isAlive() || !runner.isNamed || runner.stop.signal.aborted;
  if (startedMs === undefined || isLeaving || runner.mishaps.length > 0) return Infinity;
  const faultMs = runner.faultAtMs() < 0 ? 0 : runner.faultAtMs() + PAUSE_MS;
  return Math.max(startedMs, runner.settingsAtMs, faultMs, state.steppedAtMs, state.stalledAtMs);
}

/** Returns since when one runner that sends this kind has been undisturbed. */
export function attendedSinceMs(state: State, kind: string): number {
  const senders = [...state.runners.keys()].filter(({ house }) => sends(house, kind));
  return Math.min(...senders.map((runner) => undisturbedSinceMs(state, runner)));
}

/** Whether commands of this kind may have been unable to start a moment ago. */
export function mayBeFaulty({ clock, refusedAtMs, brokenUntilMs }: State, kind: string): boolean {
  const latestMs = Math.max(refusedAtMs, brokenUntilMs.get(kind) ?? -1);
  return latestMs >= 0 && latestMs + PAUSE_MS > clock.monotonicMs();
}

/** Returns the claims of a runner whose commands have not started. */
export function unstarted({ rows, claims }: State, runner: Process): Claimed[] {
  return [...rows.values()]
    .flatMap(({ lock_token }) => claims.get(lock_token ?? "") ?? [])
    .filter(({ by, command }) => by === runner && command === null);
}

/** A command that cannot be ended keeps its slot, even after its message has ended. */
export function hasFreeSlot(state: State, runner: Process, kind: string): boolean {
  const { rules, commands } = state;
  const running = commands.filter(({ by, endedMs }) => by === runner && endedMs === null);
  const own = runner.house === "worker" ? routeIn(rules, "worker", kind).perDestination : undefined;
  return (
    running.length + unstarted(state, runner).length < rules.concurrency &&
    running.filter((command) => command.kind === kind).length < (own ?? Infinity)
  );
}
