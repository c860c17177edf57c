/** Checks that a late message gets its copy, and that no copy is early, needless or stale. */
import { originalOf } from "../../../src/core/fallback.ts";
import { NO_SUCCESSOR } from "../../../src/core/stored_text.ts";
import { attendedSinceMs, mayBeFaulty } from "./attendance.ts";
import { blockerOf, COOLDOWN, isHeld, isOpen, pauseEndOf, predecessors } from "./blockers.ts";
import type { Row } from "./journal.ts";
import { type News, NewsDesk } from "./news.ts";
import type { Process } from "./process.ts";
import { COPY } from "./rules.ts";
import { type Check, isOver, isScheduled, type State, withdrawnIn } from "./state.ts";

/** At how many pulses a late message may lack its copy. A runner searches once a second. */
const SOON = 3;
/** A runner notices a sleep that is longer than two of its intervals. */
const SLEEP_S = 11;

export function copies(state: State): Check {
  const { clock, rows, rules } = state;
  const desk = new NewsDesk(state);
  /** The original of each copy, and the copies that a newer one has made stale. */
  const originals = new Map<number, Row>();
  const stale = new Set<number>();
  /** The copies of replaced messages that an operator has brought back. Each stands for itself. */
  const apart = new Set<number>();
  let heldAtMs = 0;
  const afterOf = ({ kind }: Row): number | undefined => rules.routes[kind]?.fallback?.afterS;

  const checkTime = (row: Row, news: News, afterS: number, by: Process): void => {
    const now = Math.max(clock.now() + 0.002, state.latest);
    const what = `row ${row.seq} was copied`;
    if (news.since + afterS > now) state.fail("early copy", `${what} before it was late`);
    if (news.isTold && news.isLost !== true && desk.dueOf(row) + afterS > now)
      state.fail("needless copy", `${what}, although a copy has told of its predecessor`);
    const [first] = predecessors(state, row);
    if (first !== undefined && isScheduled(first, now))
      state.fail("copy behind a key", `${what} while row ${first.seq} of its key was scheduled`);
    if (row.ack_required === 1 && (news.sentAt ?? -Infinity) + afterS > now)
      state.fail("copy before an ack", `${what} before its consumer had time to answer`);
    const isBlocked =
      isOpen(state, row) ||
      pauseEndOf(state, row) !== null ||
      mayBeFaulty(state, row.kind) ||
      first !== undefined;
    const wokeMs = Math.max(by.startedMs, state.steppedS > SLEEP_S ? state.steppedAtMs : 0);
    const isUntried = row.reason_code === "dispatch.pending.enqueued";
    if (
      isUntried &&
      !isBlocked &&
      state.runners.has(by) &&
      clock.monotonicMs() - wokeMs < afterS * 1_000 - 1_100
    )
      state.fail("needless copy", `${what} before it had its own attempt`);
  };

  const checkFields = (copy: Row, row: Row): void => {
    const expected: Partial<Row> = {
      kind: COPY,
      deliver_to: rules.routes[row.kind]?.fallback?.to ?? row.deliver_to,
      correlation_id: row.correlation_id,
      ordering_key: null,
      ack_required: 0,
    };
    for (const [field, value] of Object.entries(copy))
      if (field in expected && value !== expected[field as keyof Row])
        state.fail("wrong copy", `the copy of row ${row.seq} has the ${field} ${String(value)}`);
  };

  const checkCopy = (copy: Row, id: string, by: Process): void => {
    const row = [...rows.values()].find((each) => each.id === id);
    const afterS = row && afterOf(row);
    if (row === undefined || afterS === undefined || (isOver(row) && row.status !== "dead_letter"))
      return state.fail("needless copy", `the original of row ${copy.seq} needs no copy`);
    checkFields(copy, row);
    const news = desk.of(row);
    // A runner that stood still between its search and its write acts on what it saw before.
    if (clock.monotonicMs() > Math.max(by.faultAtMs(), state.steppedAtMs) + 5) {
      if (isHeld(state, row, clock.now() + 0.002) && heldAtMs < clock.monotonicMs() - 5)
        state.fail("needless copy", `row ${row.seq} was copied while it was held`);
      if (!isOver(row)) checkTime(row, news, afterS, by);
    }
    const isApart = desk.hasSuccessor(row);
    for (const [seq, earlier] of originals) {
      if (earlier.id === id) state.fail("needless copy", `row ${row.seq} was copied twice`);
      if (!isApart && !apart.has(seq) && desk.follows(row, earlier)) stale.add(seq);
    }
    if (isApart) apart.add(copy.seq);
    originals.set(copy.seq, row);
    desk.tell(row);
  };

  const cancelled = (row: Row): void => {
    for (const [seq, original] of originals) {
      const copy = rows.get(seq);
      const isOwn = original.id === row.id;
      if (copy === undefined || !(isOwn || desk.follows(row, original))) continue;
      if (copy.replaced_by === NO_SUCCESSOR) {
        originals.delete(seq);
        desk.untell(row);
      } else if (isOwn && !isOver(copy))
        state.fail("stale copy", `row ${seq} is still waiting after its original was cancelled`);
    }
  };

  /** Whether the row is waiting for something that a copy is meant to get round. */
  const isStuck = (row: Row): boolean =>
    (!isOver(row) || row.status === "dead_letter") &&
    !isScheduled(row, clock.now()) &&
    (row.expires_at ?? Infinity) > clock.now() &&
    state.holds.size === 0 &&
    (isOver(row) ||
      predecessors(state, row).every(
        (it) =>
          it.reason_code.endsWith("retry_backoff") &&
          it.ack_required === 0 &&
          desk.dueOf(it) <= it.created_at,
      ));

  /** A scheduled predecessor of its key gets its own `after`, which may be longer. */
  const graceMs = (row: Row): number => {
    const all = Object.values(rules.routes).map(({ fallback }) => fallback?.afterS ?? 0);
    return isOver(row)
      ? 0
      : 1_000 * (row.ordering_key === null ? (afterOf(row) ?? 0) : Math.max(...all));
  };

  return {
    drained({ startedMs }) {
      for (const row of rows.values()) {
        if (afterOf(row) === undefined || desk.hasSuccessor(row) || !isStuck(row) || state.setBack)
          continue;
        const { isTold, stuckSinceMs } = desk.of(row);
        const isFailing =
          isOver(row) ||
          (row.reason_code.endsWith("retry_backoff") && row.next_attempt_at > clock.now()) ||
          blockerOf(state, row, { at: clock.now(), house: "office" }) === COOLDOWN;
        if (isFailing && !isTold && stuckSinceMs + graceMs(row) < startedMs)
          state.fail(
            "missing copy",
            `run --once left row ${row.seq}, which is late, without a copy`,
          );
      }
    },
    commit(transaction) {
      for (const { is } of [...transaction.moves, ...withdrawnIn(transaction)])
        if (is.reason_code.endsWith("cancelled") || is.replaced_by === NO_SUCCESSOR) cancelled(is);
      desk.commit(transaction);
      if (transaction.entries.some(({ what }) => what === "hold")) heldAtMs = clock.monotonicMs();
      for (const copy of transaction.entered) {
        const id = originalOf(copy);
        if (id !== null) checkCopy(copy, id, transaction.by);
      }
      for (const { is } of transaction.moves) {
        if (is.reason_code === "dispatch.pending.operator_retry") stale.delete(is.seq);
        const original = is.reason_code.endsWith("deadline") ? originals.get(is.seq) : undefined;
        if (original !== undefined) desk.of(original).isLost = true;
      }
      for (const { is } of transaction.claims)
        if (stale.has(is.seq))
          state.fail("stale copy", `row ${is.seq} was sent after a newer copy was made`);
    },
    pulse() {
      const nowMs = clock.monotonicMs();
      for (const row of rows.values()) {
        const afterS = afterOf(row);
        if (afterS === undefined || desk.hasSuccessor(row)) continue;
        const news = desk.of(row);
        if (!isStuck(row) || state.setBack) news.stuckSinceMs = nowMs + 1_000;
        const stuckMs = nowMs - Math.max(news.stuckSinceMs, attendedSinceMs(state, row.kind));
        const isLate = stuckMs > graceMs(row) && !news.isTold;
        // A running attempt may finish first.
        news.missed = isLate ? news.missed + Number(row.status !== "delivering") : 0;
        if (news.missed > SOON)
          state.fail("missing copy", `row ${row.seq} is late, and has no copy`);
      }
    },
  };
}
