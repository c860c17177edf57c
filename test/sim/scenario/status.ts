/** Runs the real `status`, and compares its answer with the simulated world. */
import { needsAttention, type Problem } from "../../../src/diagnostics/problems.ts";
import { attendedSinceMs } from "./attendance.ts";
import { isHeld, isOpen, predecessors } from "./blockers.ts";
import { outageOf } from "./commands.ts";
import type { Row } from "./journal.ts";
import { Rule } from "./rule.ts";
import { type Lane, receiverOf } from "./rules.ts";
import { type Check, isOver, isReplaced, isScheduled, type State } from "./state.ts";

export interface Verdict {
  readonly headline: string;
  readonly problems: readonly Problem[];
}

/** `status` runs at most at every second pulse. */
const EVERY_MS = 2_000;
/** A message that has been due for this long is delayed, even if it only waits for its turn. */
const PICKUP_S = 55;

export function status(state: State, ask: (then: (verdict: Verdict) => void) => void): Check {
  const { clock, rows, rules } = state;
  let askedAtMs = 0;
  const rule = new Rule(state);
  /** The receivers at whose open circuit a message has expired without an attempt, with its row. */
  const missed = new Map<string, number>();

  /** The row of each receiver's latest failure. Its error goes when it is deleted or retried. */
  const failed = new Map<string, number>();
  const hasError = (lane: Lane | null): boolean => {
    const row = rows.get((lane && failed.get(receiverOf(rules, lane))) ?? 0);
    return row !== undefined && /retry_backoff|max_attempts|expired/.test(row.reason_code);
  };
  const waitsForCircuit = (row: Row): boolean =>
    !isOver(row) &&
    !isReplaced(row) &&
    !isScheduled(row, clock.now()) &&
    row.reason_code !== "dispatch.delivered.transport_ok" &&
    row.attempt < row.max_attempts &&
    (row.expires_at ?? Infinity) > clock.now() &&
    !isHeld(state, row, clock.now() - 1) &&
    predecessors(state, row).length === 0;

  /** Whether the row has arrived, was withdrawn, or is on its way as intended. */
  const isWell = (row: Row): boolean => {
    if (isOver(row)) return row.status !== "dead_letter" && !row.reason_code.endsWith("deadline");
    const { by } = state.claims.get(row.lock_token ?? "") ?? {};
    const isOnTime =
      by === undefined
        ? row.next_attempt_at > clock.now() - PICKUP_S
        : by.isAlive() && row.next_attempt_at > clock.now();
    return (
      isOnTime &&
      attendedSinceMs(state, row.kind) < clock.monotonicMs() - 500 &&
      (row.expires_at ?? Infinity) > clock.now() &&
      (row.reason_code === "dispatch.pending.enqueued" ||
        (row.attempt === 1 &&
          (by !== undefined ||
            (row.reason_code.endsWith("transport_ok") &&
              row.max_attempts > 1 &&
              row.expires_at === null))))
    );
  };

  return {
    begins: (by) => rule.hears(by),
    commit(transaction) {
      const { moves, pass } = transaction;
      rule.commit(transaction);
      for (const { claim, outcome } of pass?.options.settle ?? [])
        if (outcome.kind === "failed") failed.set(receiverOf(rules, claim), claim.seq);
      for (const { is } of moves)
        if (
          is.reason_code === "dispatch.expired.deadline" &&
          is.attempt === 0 &&
          isOpen(state, is) &&
          waitsForCircuit({ ...is, status: "pending", expires_at: null }) &&
          is.expires_at !== null &&
          is.expires_at > is.created_at
        )
          missed.set(receiverOf(rules, is), is.seq);
    },
    pulse() {
      if (!rules.isWatched || clock.monotonicMs() < askedAtMs + EVERY_MS) return;
      const all = [...rows.values()];
      const cutOff = all.filter((row) => outageOf(state, row) !== null && isOpen(state, row));
      const waiting = cutOff.find(waitsForCircuit);
      const expired = cutOff.find(
        (row) =>
          missed.get(receiverOf(rules, row)) === row.seq && row.reason_code.endsWith("deadline"),
      );
      const [lost, late, isServed] = [rule.lost("must"), rule.late(), rule.isServed()];
      const broken = Object.entries({ lost, late, "without a runner": rule.unserved() });
      const isCalm =
        late.length === 0 &&
        isServed &&
        !state.setBack &&
        state.refusedAtMs < 0 &&
        state.brokenUntilMs.size + state.holds.size === 0 &&
        [...state.failures.values()].every((count) => count === 0) &&
        all.every(isWell);
      const mayBeLost = rule.lost("may").length > 0;
      const worn = all.find(
        (row) =>
          row.attempt >= 4 && row.reason_code.endsWith("retry_backoff") && waitsForCircuit(row),
      );
      const held = all.filter(
        (row) =>
          row.reason_code === "dispatch.pending.enqueued" &&
          row.expires_at === null &&
          isHeld(state, row, clock.now() + 1),
      );
      askedAtMs = clock.monotonicMs();
      ask(({ headline, problems }) => {
        const said = `status says "${[headline, ...problems.map(({ why }) => why)].join(" ")}"`;
        for (const [how, [first]] of broken)
          if (first !== undefined && headline === "All is well.")
            state.fail("false calm", `row ${first.seq} is ${how}, and ${said}`);
        const holds = { lost: !mayBeLost, late: late.length === 0, unready: isServed };
        for (const [flaw, isMet] of Object.entries(holds))
          if (isMet && problems.some((it) => it.flaw === flaw && it.tone !== "lost"))
            state.fail("false alarm", `nothing is ${flaw}, and ${said}`);
        // Dead letters need attention too, and must not stand in for the outage.
        const others = problems.filter(
          (it) => needsAttention(it) && !it.why.includes("dead letter"),
        );
        const row = waiting ?? expired;
        if (row !== undefined && others.length === 0)
          state.fail("silent status", `the receiver of row ${row.seq} is down, and ${said}`);
        if (worn !== undefined && others.length === 0)
          state.fail("silent status", `row ${worn.seq} keeps failing, and ${said}`);
        const counted = problems.reduce(
          (sum, it) => sum + (it.cause?.is === "held" ? it.count : 0),
          0,
        );
        if (counted < held.length)
          state.fail("silent status", `${held.length} rows are on hold, and ${said}`);
        if (isCalm && headline !== "All is well.")
          state.fail("false alarm", `all is well, and ${said}`);
        if (
          problems.some(
            (it) => it.cause?.is === "destination" && it.errorOrNote === null && hasError(it.first),
          )
        )
          state.fail("last error", `${said}, but not why`);
      });
    },
  };
}
