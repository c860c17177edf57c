/** Checks that `revive` gives each of its seats one ping for the reset, and touches no other. */
import type { Row } from "./journal.ts";
import type { Process } from "./process.ts";
import { REVIVAL } from "./rules.ts";
import { type Check, isOver, isReplaced, type Revival, type State, withdrawnIn } from "./state.ts";

/** The seats that get a new ping, and the `seq` of the pings that are withdrawn. */
interface Effect {
  readonly pinged: string[];
  readonly withdrawn: number[];
}

const NOTHING: Effect = { pinged: [], withdrawn: [] };

export function revivals(state: State): Check {
  const { rows } = state;
  /** The ping that stands for each seat and reset, until it is withdrawn. */
  const holders = new Map<string, number>();
  const expected = new Map<Process, Effect>();

  const effectOf = ({ seats, resetAt, replaces }: Revival): Effect => {
    const effect: Effect = { pinged: [], withdrawn: [] };
    for (const seat of seats) {
      const holder = rows.get(holders.get(`${seat} ${resetAt}`) ?? 0);
      const others = [...rows.values()].filter(
        (row) => replaces && row !== holder && isWaitingPing(row, seat),
      );
      // A ping that never arrived cannot take the place of those that are withdrawn.
      const isLost = holder?.status === "expired" || holder?.status === "dead_letter";
      if (holder === undefined || (isLost && others.length > 0)) effect.pinged.push(seat);
      else if (holder.status !== "pending") continue;
      effect.withdrawn.push(...others.map(({ seq }) => seq));
    }
    return effect;
  };

  const compare = (by: Process, effect: Effect): void => {
    const [should, did] = [expected.get(by) ?? NOTHING, effect].map(
      ({ pinged, withdrawn }) =>
        `ping [${pinged.join()}] and withdraw [${withdrawn.toSorted((a, b) => a - b).join()}]`,
    );
    expected.delete(by);
    if (did !== should) state.fail("revival", `revive should ${should}, but did ${did}`);
  };

  return {
    begins(by) {
      const revival = state.revivals.get(by);
      if (revival !== undefined) expected.set(by, effectOf(revival));
    },
    commit(transaction) {
      const { by, entered } = transaction;
      const revival = state.revivals.get(by);
      if (revival === undefined) return;
      const withdrawn = withdrawnIn(transaction).map(({ is }) => is.seq);
      compare(by, { pinged: entered.map(({ deliver_to }) => deliver_to), withdrawn });
      for (const [key, seq] of holders) if (withdrawn.includes(seq)) holders.delete(key);
      const { resetAt, ttlS } = revival;
      for (const { seq, deliver_to, created_at, next_attempt_at, expires_at } of entered) {
        holders.set(`${deliver_to} ${resetAt}`, seq);
        const dueAt = Math.min(Math.max(resetAt, created_at), resetAt + ttlS);
        if (next_attempt_at !== dueAt || expires_at !== resetAt + ttlS)
          state.fail("revival", `row ${seq} is not due from its reset until the end of its ttl`);
      }
    },
    pulse() {
      // A transaction that changes nothing has no commit to check.
      for (const by of expected.keys()) compare(by, NOTHING);
    },
  };
}

function isWaitingPing(row: Row, seat: string): boolean {
  return row.kind === REVIVAL && row.deliver_to === seat && !isOver(row) && !isReplaced(row);
}
