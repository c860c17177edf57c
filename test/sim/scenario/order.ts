/** Checks which of the messages that may start a runner claims: priorities, turns and age. */
import { isKeptApart } from "../../fixtures/store/suspects.ts";
import { blockerOf, isOpen } from "./blockers.ts";
import type { Row } from "./journal.ts";
import { isInPace } from "./pace.ts";
import { houseOf, levelOf, perDestinationOf } from "./rules.ts";
import { type Check, isLive, isOver, type State, type Transaction } from "./state.ts";

/** How often one destination may be served while another waits. Equal times allow a second turn. */
const TURNS = 2;

/** Whether the runner could take this row: it can send the kind, and is not sending the row. */
export function isOffered({ pass }: Transaction, row: Row): boolean {
  if (pass?.options.claim == null) return false;
  const { claim, dueBy } = pass.options;
  const isKindTaken = claim.kinds.has(row.kind)
    ? claim.kinds.get(row.kind) !== null
    : row.kind === "fax" && claim.defaultLeaseS !== null;
  return (
    isKindTaken && !claim.inFlight.includes(row.seq) && row.next_attempt_at <= (dueBy ?? Infinity)
  );
}

/** Whether the row waits for an open circuit whose probes alternate. */
export function takesTurnsInProbing(state: State, row: Row): boolean {
  const { rules } = state;
  const limit =
    rules.routes[row.kind]?.perDestination ?? perDestinationOf(rules, houseOf(row.kind));
  return limit > 1 && isOpen(state, row);
}

export function order(state: State): Check {
  const { rules, rows, clock } = state;
  /** For each waiting row, how often each other destination was served since its own was. */
  const passed = new Map<number, Map<string, number>>();

  /** Returns the rows that could have started if the transaction had not made these claims. */
  const passedOver = (transaction: Transaction, undone: readonly Row[]): Row[] => {
    const at = Math.min(clock.now(), transaction.pass?.options.dueBy ?? Infinity);
    const claims = transaction.claims.map(({ was }) => was);
    const kept = claims.filter((claim) => !undone.includes(claim));
    const all = [...rows.values()].filter((it) => !undone.some(({ seq }) => seq === it.seq));
    const holder = transaction.pass?.options.holder;
    const own = [...rows.values()].filter((it) => it.holder === holder && isLive(it, clock.now()));
    return all.filter((row) => {
      if (isOver(row) || !isOffered(transaction, row) || isKeptApart(row, own)) return false;
      const others = all.filter((other) => other !== row);
      // A drain leaves a cooldown that ends after its start to the next run.
      const isFree = (time: number): boolean =>
        blockerOf(state, row, { at: time, house: houseOf(row.kind) }, others) === null;
      return isFree(clock.now()) && isFree(at) && isInPace(state, row, kept);
    });
  };

  const checkAge = (claim: Row, waiting: readonly Row[]): void => {
    const older = waiting.find(
      (row) =>
        row.deliver_to === claim.deliver_to &&
        (row.next_attempt_at - claim.next_attempt_at || row.seq - claim.seq) < 0,
    );
    if (older !== undefined)
      state.fail("age", `row ${claim.seq} went before row ${older.seq} of its destination`);
  };

  const countTurn = (to: string, row: Row): void => {
    const counts = passed.get(row.seq) ?? new Map<string, number>();
    passed.set(row.seq, counts.set(to, (counts.get(to) ?? 0) + 1));
    if ((counts.get(to) ?? 0) > TURNS)
      state.fail("turns", `${to} was served again and again while row ${row.seq} waited`);
  };

  const isIdle = ({ deliver_to }: Row): boolean =>
    ![...rows.values()].some((it) => it.deliver_to === deliver_to && isLive(it, clock.now()));

  return {
    commit(transaction) {
      const claims = transaction.claims.map(({ was }) => was);
      for (const seq of passed.keys())
        if (claims.some(({ deliver_to }) => deliver_to === rows.get(seq)?.deliver_to))
          passed.delete(seq);
      // In a slow transaction, each claim has another time.
      if (transaction.pass === null || transaction.pass.atMs < state.stalledAtMs) return;
      // Every other probe goes to the newest untried message, whatever its priority and its age.
      const ordered = claims.filter((it) => it.attempt > 0 || !takesTurnsInProbing(state, it));
      const levels = Map.groupBy(ordered, (claim) => levelOf(rules, claim));
      for (const [level, own] of levels) {
        const lower = ordered.filter((claim) => levelOf(rules, claim) >= level);
        const higher = passedOver(transaction, lower).find((row) => levelOf(rules, row) < level);
        if (higher !== undefined)
          state.fail("priority", `row ${own[0]?.seq} went before row ${higher.seq}`);
        const peers = (undone: readonly Row[]): Row[] =>
          passedOver(transaction, undone).filter((row) => levelOf(rules, row) === level);
        const last = own.toSorted((a, b) => b.next_attempt_at - a.next_attempt_at || b.seq - a.seq);
        for (const [to, [claim]] of Map.groupBy(last, ({ deliver_to }) => deliver_to)) {
          if (claim === undefined) continue;
          const waiting = peers([claim]);
          checkAge(claim, waiting);
          if (rules.concurrency > 1 && !state.setBack)
            for (const row of waiting.filter(isIdle)) countTurn(to, row);
        }
      }
    },
  };
}
