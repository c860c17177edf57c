/**
 * Works out each receiver's pause from its responses, by the rules of docs/reference/delivery.md,
 * and compares it with the stored one. `blockerOf` then holds claims to the stored pause.
 */
import { ROUTE_MARK } from "../../../src/core/circuit_key.ts";
import { closes } from "./circuits.ts";
import type { Command } from "./commands.ts";
import type { Row } from "./journal.ts";
import { receiverOf } from "./rules.ts";
import { backoffMs } from "./settings.ts";
import { type Check, isOver, type State, type Transaction } from "./state.ts";

/** Times are epoch seconds. */
interface Pause {
  readonly since: number;
  readonly until: number;
  /** How many messages the receiver has accepted since its end. */
  readonly accepted: number;
}

const FIRST_S = 1;
const ACCEPTED_TO_RESUME = 8;

/** The length of a pause without `Retry-After`. One that has worked is tried a little shorter. */
function ownPauseS(last: Pause | undefined, attempt: number): number {
  const lastS = last === undefined ? 0 : last.until - last.since;
  const nextS = last?.accepted === 0 ? 2 * lastS : 0.8 * Math.min(lastS, 10);
  return Math.min(Math.max(FIRST_S, nextS), backoffMs(attempt) / 1_000);
}

export function pauses(state: State): Check {
  const { clock, rows, rules, circuits } = state;
  const expected = new Map<string, Pause>();
  const storedEnd = (receiver: string): number | null =>
    circuits.get(receiver)?.throttled_until ?? null;

  /** Whether another message of its destination was certainly due before the transaction. */
  const hasBacklog = ({ deliver_to }: Row, { moves, entries }: Transaction, at: number): boolean =>
    [...rows.values()]
      .map((row) => moves.find(({ was }) => was.seq === row.seq)?.was ?? row)
      .some(
        (row) =>
          row.deliver_to === deliver_to &&
          row.reason_code === "dispatch.pending.enqueued" &&
          row.ordering_key === null &&
          row.next_attempt_at < at &&
          !entries.some((it) => it.what === "row" && it.was === null && it.is?.seq === row.seq),
      );

  const noteResponse = (claim: Row, command: Command, at: number, of: Transaction): void => {
    const receiver = receiverOf(rules, claim);
    const pause = expected.get(receiver);
    // Only an attempt that began after a pause says anything about that pause.
    const probed =
      pause !== undefined && pause.until <= claim.updated_at + 1e-4 ? pause : undefined;
    if (command.isRateLimited) {
      const askedS = (command.retryAfterMs ?? 0) / 1_000;
      const lastsS = askedS > 0 ? Math.max(askedS, FIRST_S) : ownPauseS(probed, claim.attempt);
      const until = Math.max(pause?.until ?? 0, at + lastsS);
      expected.set(receiver, { since: at, until, accepted: 0 });
    } else if (probed !== undefined) {
      const accepted = probed.accepted + 1;
      const isIdle = ![...rows.values()].some(
        (row) =>
          row.deliver_to === claim.deliver_to &&
          (!isOver(row) || (row.seq !== claim.seq && row.updated_at >= at)),
      );
      const mustEnd = command.outcome !== "ok" || accepted === ACCEPTED_TO_RESUME || isIdle;
      if (mustEnd || (storedEnd(receiver) === null && !hasBacklog(claim, of, at)))
        expected.delete(receiver);
      else expected.set(receiver, { ...probed, accepted });
    }
  };

  /** An operator may end a pause, and a runner restarts one after the clock was set back. */
  const noteOthers = ({ entries }: Transaction): void => {
    const audits = entries.flatMap(({ what, is }) => (what === "audit" ? (is ?? []) : []));
    const hasDeleted = audits.some(({ action }) => /purge|sweep/.test(action));
    for (const [receiver, pause] of expected) {
      const [to] = receiver.split(ROUTE_MARK);
      const since = circuits.get(receiver)?.throttled_at ?? Infinity;
      if (audits.some((audit) => closes(audit, to)) || (hasDeleted && !circuits.has(receiver)))
        expected.delete(receiver);
      else if (state.setBack && since < pause.since)
        expected.set(receiver, { ...pause, since, until: since + pause.until - pause.since });
    }
  };

  return {
    commit(transaction) {
      for (const { claim } of transaction.pass?.options.settle ?? []) {
        const { is, command } = state.claims.get(claim.lock_token ?? "") ?? {};
        const applied = transaction.moves.find(({ was }) => was.lock_token === claim.lock_token);
        const isHeard = applied !== undefined || rows.get(claim.seq)?.status === "acked";
        if (isHeard && is !== undefined && command != null)
          noteResponse(is, command, applied?.is.updated_at ?? clock.now(), transaction);
      }
      noteOthers(transaction);
      for (const receiver of new Set([...expected.keys(), ...circuits.keys()])) {
        const [should, is] = [expected.get(receiver)?.until ?? null, storedEnd(receiver)];
        const text = (end: number | null): string =>
          end === null ? "no pause" : `a pause that ends in ${(end - clock.now()).toFixed(3)} s`;
        if (Math.abs((should ?? 0) - (is ?? 0)) > 0.005)
          state.fail("pause", `${receiver} should have ${text(should)}, but has ${text(is)}`);
        // Rounding must not add up over a series of pauses.
        const pause = expected.get(receiver);
        if (pause !== undefined && is !== null) expected.set(receiver, { ...pause, until: is });
      }
    },
  };
}
