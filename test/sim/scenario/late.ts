/**
 * Finds messages that an idle runner should have taken long ago: they are due, and nothing keeps
 * them back.
 */
import type { State } from "./state.ts";
import { CIRCUIT, CONCURRENCY, sends } from "./settings.ts";

/**
 * How late a message may be taken. An idle runner checks once a second. Its interval is 5 s, so a
 * message that had to wait for the interval is found.
 */
const SOON_MS = 2_500;
/**
 * How long a runner may pause after its machine had no room, its disk had problem, or a route was
 * at fault: one interval and a pass.
 */
const PAUSE_MS = 6_500;

/** @returns what is wrong; null if nothing is, or if that is not certain */
export function wrongWait(
  { clock, rows, holds, circuits, runners, brokenUntilMs, ...state }: State,
  paceS = 0,
): string | null {
  const nowMs = clock.monotonicMs();
  const isLongAgo = (ms: number, longMs = SOON_MS): boolean => ms < nowMs - longMs;
  // Someone is working, has just worked, or has a reason to wait.
  if (
    !isLongAgo(state.workedAtMs) ||
    !isLongAgo(state.steppedAtMs) ||
    !isLongAgo(state.refusedAtMs, PAUSE_MS) ||
    holds.size > 0
  )
    return null;
  const idle = [...runners].filter(
    ([runner, startedMs]) =>
      runner.isAlive() &&
      runner.isNamed &&
      isLongAgo(runner.settingsAtMs) &&
      !runner.stop.signal.aborted &&
      runner.mishaps.length === 0 &&
      // A command that cannot be ended keeps its slot, even after its message has ended.
      state.commands.filter(({ by, endedMs }) => by === runner && endedMs === null).length <
        CONCURRENCY &&
      isLongAgo(startedMs) &&
      isLongAgo(runner.faultAtMs(), PAUSE_MS),
  );
  if (idle.length === 0 || [...rows.values()].some(({ status }) => status === "delivering"))
    return null;
  for (const { deliver_to, open_until } of circuits.values()) {
    const pauseS = (open_until ?? 0) - clock.now();
    if (pauseS > CIRCUIT.cooldownS + 1)
      return `nothing is sent to ${deliver_to} for another ${pauseS.toFixed(0)} s, and its cooldown is shorter`;
  }
  for (const { seq, status, kind, deliver_to, ordering_key, next_attempt_at } of rows.values()) {
    const startsMs = (state.claimedAtMs.get(deliver_to) ?? -1e9) + paceS * 1_000;
    const isKept =
      ordering_key !== null ||
      !isLongAgo(startsMs) ||
      (circuits.get(deliver_to)?.open_until ?? null) !== null;
    // A runner never claims a message whose earlier command it could not end.
    const isInFlight = state.commands.some(
      (command) => command.seq === seq && command.endedMs === null,
    );
    if (
      status !== "pending" ||
      isKept ||
      isInFlight ||
      !isLongAgo(brokenUntilMs.get(kind) ?? -PAUSE_MS, PAUSE_MS)
    )
      continue;
    const dueMs = (clock.now() - next_attempt_at) * 1_000;
    const [sender] = idle.find(([runner]) => sends(runner.house, kind)) ?? [];
    if (dueMs > SOON_MS && sender !== undefined)
      return `row ${seq} is due since ${dueMs.toFixed(0)} ms, nothing keeps it, and ${sender.name} is idle`;
  }
  return null;
}
