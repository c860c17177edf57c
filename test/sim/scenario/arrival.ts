/**
 * Checks that a due message gets its attempt, and so arrives if its receiver accepts it. Only the
 * time counts in which an undisturbed runner has a free slot and nothing but a cooldown keeps the
 * message back. The count begins again when a message starts that may go before it.
 */
import { attendedSinceMs, hasFreeSlot, mayBeFaulty, undisturbedSinceMs } from "./attendance.ts";
import { blockerOf, COOLDOWN, isOpen, waitsAsSuspect } from "./blockers.ts";
import { BAD, outageOf } from "./commands.ts";
import type { Row } from "./journal.ts";
import { isOffered, takesTurnsInProbing } from "./order.ts";
import { isInPace } from "./pace.ts";
import type { Process } from "./process.ts";
import { houseOf, levelOf, receiverOf, sends } from "./rules.ts";
import { CIRCUIT } from "./settings.ts";
import { type Check, isOver, type State, type Transaction } from "./state.ts";

/**
 * At how many pulses a message may be found waiting. An idle runner checks once a second. Its
 * interval is 5 s, so a message that had to wait for the interval is found.
 */
const SOON = 2;
/** Behind an open circuit, a message gets one of the next two probes. */
const PROBED = 2 * (CIRCUIT.cooldownS + 1) + SOON;

/** A first claim that was given back is no attempt, so it leaves the message untried. */
function isUntried({ attempt, refunds, reason_code }: Row): boolean {
  return attempt === 0 && refunds === null && /\.(enqueued|released)$/.test(reason_code);
}

export function arrival(state: State): Check {
  const { clock, rows, rules } = state;
  /** By `seq`: at how many pulses the row waited, and at how many in a row it was free. */
  const waits = new Map<number, { all: number; free: number }>();

  /** At how many pulses in a row a cooldown was too long, as after the clock was set back. */
  let overlong = 0;

  const isIdle = (runner: Process, kind: string): boolean =>
    sends(runner.house, kind) &&
    !mayBeFaulty(state, kind) &&
    undisturbedSinceMs(state, runner) <= clock.monotonicMs() &&
    hasFreeSlot(state, runner, kind);
  const isAwaited = (row: Row): boolean =>
    isInPace(state, row) &&
    [...state.runners.keys()].some(
      (runner) =>
        isIdle(runner, row.kind) &&
        // A runner never claims a message whose earlier command it could not end.
        !state.commands.some((it) => it.seq === row.seq && it.by === runner && it.endedMs === null),
    );

  /** Whether a probe may go before a row that waits for the same receiver. */
  const mayGoFirst = (probe: Row, row: Row, transaction: Transaction): boolean => {
    if (!isOffered(transaction, row) || levelOf(rules, probe) < levelOf(rules, row)) return true;
    if (!takesTurnsInProbing(state, row) || !isUntried(row))
      return probe.next_attempt_at <= row.next_attempt_at;
    return (
      probe.attempt === 0 && (probe.seq > row.seq || probe.next_attempt_at > row.next_attempt_at)
    );
  };

  return {
    drained({ startedMs }) {
      const at = clock.now() - (clock.monotonicMs() - startedMs) / 1_000 - 0.002;
      for (const row of rows.values()) {
        const isLeft =
          !isOver(row) &&
          row.updated_at < at &&
          sends("office", row.kind) &&
          !mayBeFaulty(state, row.kind);
        if (
          isLeft &&
          isInPace(state, row) &&
          blockerOf(state, row, { at, house: "office" }) === null
        )
          state.fail(
            "arrival",
            `run --once left row ${row.seq}, which was due, and nothing keeps it`,
          );
      }
    },
    commit(transaction) {
      for (const { is } of transaction.moves) waits.delete(is.seq);
      for (const { was } of transaction.claims)
        for (const [seq, wait] of waits) {
          const row = rows.get(seq);
          wait.free = 0;
          if (row === undefined || receiverOf(rules, row) !== receiverOf(rules, was)) continue;
          if (!isOpen(state, row) || mayGoFirst(was, row, transaction)) wait.all = 0;
        }
    },
    pulse() {
      const isLooking = [...state.runners.keys()].some((runner) => isIdle(runner, "ping"));
      const ends = [...state.circuits.values()].map(({ open_until }) => open_until ?? 0);
      overlong =
        isLooking && Math.max(...ends) > clock.now() + CIRCUIT.cooldownS + 1 ? overlong + 1 : 0;
      if (overlong > SOON)
        state.fail("arrival", "a circuit stays open for longer than its cooldown");
      for (const row of rows.values()) {
        if (isOver(row)) continue;
        const wait = waits.get(row.seq) ?? { all: 0, free: 0 };
        waits.set(row.seq, wait);
        if (attendedSinceMs(state, row.kind) > clock.monotonicMs() - 1_000)
          wait.all = wait.free = 0;
        const blocker = blockerOf(state, row, { at: clock.now(), house: houseOf(row.kind) });
        const isWaiting =
          (blocker ?? COOLDOWN) === COOLDOWN && isAwaited(row) && !waitsAsSuspect(state, row);
        wait.all += Number(isWaiting);
        wait.free = isWaiting && blocker === null ? wait.free + 1 : 0;
        if (wait.free > SOON)
          state.fail("arrival", `row ${row.seq} is due, nothing keeps it, and a runner is idle`);
        const isGood = row.correlation_id !== BAD && outageOf(state, row) === null;
        if (wait.all > PROBED)
          state.fail(
            isGood ? "good message" : "probes",
            `row ${row.seq} waited ${wait.all} s, and got no probe`,
          );
      }
    },
  };
}
