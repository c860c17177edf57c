/** Checks that claiming ahead, and giving a claim back, does no harm to a message. */
import { unstarted } from "./attendance.ts";
import type { Check, Claimed, State } from "./state.ts";

/** A claim that has a free slot starts within this time. */
const AT_ONCE_MS = 50;

export function prefetch(state: State): Check {
  const { clock } = state;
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
  return {
    starts({ token, seq }) {
      const claim = state.claims.get(token);
      if (claim === undefined) return;
      checkWait(claim);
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
        const before = state.claims.get(was.lock_token ?? "")?.was;
        if (is.reason_code !== "dispatch.pending.released" || before?.status !== "pending")
          continue;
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
