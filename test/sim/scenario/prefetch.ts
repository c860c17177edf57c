/** Checks that claiming ahead, and giving a claim back, does no harm to a message. */
import { PAUSE_MS, unstarted } from "./attendance.ts";
import { blockerOf, waitsAsSuspect } from "./blockers.ts";
import type { Command } from "./commands.ts";
import { isInPace } from "./pace.ts";
import type { Process } from "./process.ts";
import { HANDLED, levelOf } from "./rules.ts";
import { isOver, type Check, type Claimed, type State } from "./state.ts";

/** A claim that has a free slot starts within this time. */
const AT_ONCE_MS = 4;

export function prefetch(state: State): Check {
  const { clock, rules } = state;
  /** For each worker, how many commands in a row have started while a higher priority waited. */
  const overtaken = new Map<Process, number>();
  const waitedMs = ({ by, atMs }: Claimed): number =>
    by.faultAtMs() >= atMs || state.stalledAtMs >= atMs ? 0 : clock.monotonicMs() - atMs;
  const checkWait = (claim: Claimed): void => {
    const { seq, status, attempt, max_attempts } = claim.was;
    if (waitedMs(claim) <= AT_ONCE_MS) return;
    if (attempt + 1 >= max_attempts)
      state.fail("claimed ahead", `row ${seq} waits for a slot in its last attempt`);
    if (status === "delivering")
      state.fail("claimed ahead", `row ${seq} waits for a slot, although its runner had vanished`);
  };
  const checkLevel = ({ by }: Command, { was, atMs }: Claimed): void => {
    const own = unstarted(state, by).map((claim) => claim.was.seq);
    const higher = [...state.rows.values()].find(
      (row) =>
        HANDLED.includes(row.kind) &&
        levelOf(rules, row) < levelOf(rules, was) &&
        (own.includes(row.seq) ||
          (!isOver(row) &&
            isInPace(state, row) &&
            !waitsAsSuspect(state, row) &&
            rules.routes[row.kind]?.perDestination === undefined &&
            blockerOf(state, row, { at: clock.now(), house: "worker" }) === null)),
    );
    const count =
      higher === undefined || (by.faultAtMs() >= atMs - PAUSE_MS && by.faultAtMs() >= 0)
        ? 0
        : (overtaken.get(by) ?? 0) + 1;
    overtaken.set(by, count);
    // All slots may become free before the worker hears of the message.
    if (count > rules.concurrency)
      state.fail("behind prefetch", `row ${higher?.seq} waits behind ${count} lower claims`);
  };
  return {
    starts(command) {
      const { token, seq, by } = command;
      const claim = state.claims.get(token);
      if (claim === undefined) return;
      checkWait(claim);
      if (by.house === "worker") checkLevel(command, claim);
      if (waitedMs(claim) > AT_ONCE_MS && (claim.was.expires_at ?? Infinity) < clock.now())
        state.fail("claimed ahead", `row ${seq} started after its expiry`);
    },
    pulse() {
      for (const worker of state.runners.keys())
        if (worker.house === "worker" && worker.isAlive())
          unstarted(state, worker).forEach(checkWait);
    },
    commit({ moves }) {
      for (const { was, is } of moves) {
        const { was: before, command } = state.claims.get(was.lock_token ?? "") ?? {};
        const isUnsent = is.reason_code === "dispatch.pending.released" && command === null;
        if (!isUnsent || before?.status !== "pending") continue;
        const ahead = [...state.rows.values()].find(
          (row) =>
            row.status === "pending" &&
            row.kind === is.kind &&
            row.deliver_to === is.deliver_to &&
            row.next_attempt_at >= before.next_attempt_at &&
            row.next_attempt_at < is.next_attempt_at &&
            row.updated_at <= was.updated_at &&
            row.seq > is.seq,
        );
        if (ahead !== undefined)
          state.fail("place", `row ${is.seq} was given back, and is now behind row ${ahead.seq}`);
      }
    },
  };
}
