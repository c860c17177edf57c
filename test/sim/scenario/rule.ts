/** Computes from the simulated world what is lost, what is late, and whether a runner is ready. */
import { attendedSinceMs } from "./attendance.ts";
import type { Row } from "./journal.ts";
import type { Process } from "./process.ts";
import { HANDLED, REVIVAL } from "./rules.ts";
import { RETENTION } from "./settings.ts";
import { isLive, isOver, isScheduled, type State, type Transaction, withdrawnIn } from "./state.ts";

const LATE_S = 300;

export class Rule {
  private readonly state: State;
  /** By row: when it or its predecessor was first due, and when it was first claimed. */
  private readonly dueAt = new Map<number, number>();
  private readonly triedAt = new Map<number, number>();
  /** When each process last began a transaction. */
  private readonly heardAt = new Map<Process, number>();

  /**
   * The losses whose delivery has been deleted, by `nameOf`. True if `status` must remember it: a
   * purge, or a loss that is newer than the runners' last look, may be forgotten.
   */
  private readonly madeUp = new Map<string, boolean>();

  constructor(state: State) {
    this.state = state;
  }

  hears(by: Process): void {
    this.heardAt.set(by, this.state.clock.now());
  }

  commit(transaction: Transaction): void {
    const { dueAt } = this;
    this.remember(transaction);
    for (const row of transaction.entered) dueAt.set(row.seq, row.next_attempt_at);
    for (const { was, is } of withdrawnIn(transaction)) {
      const heir = transaction.entered.find(({ id }) => id === is.replaced_by);
      if (heir === undefined || isScheduled(was, heir.created_at)) continue;
      if (!isFirstAttempt(was) || was.ack_required === 1)
        dueAt.set(heir.seq, Math.min(this.dueOf(heir), this.dueOf(was)));
    }
    for (const { was, is } of transaction.moves) {
      if (is.status === "delivering")
        this.triedAt.set(is.seq, Math.min(is.updated_at, this.triedAt.get(is.seq) ?? Infinity));
      if (!is.reason_code.endsWith("operator_retry")) continue;
      const since = Math.min(is.updated_at, isOver(was) ? Infinity : this.dueOf(was));
      dueAt.set(is.seq, isScheduled(is, is.updated_at) ? is.next_attempt_at : since);
    }
  }

  /** @param how whether `status` must report them, or may */
  lost(how: "must" | "may"): Row[] {
    const arrived = [...this.state.rows.values()].filter(hasArrived);
    return this.undelivered()
      .filter((row) => !arrived.some((other) => this.makesUp(other, row)))
      .filter((row) =>
        how === "must" ? !this.madeUp.has(nameOf(row)) : !this.madeUp.get(nameOf(row)),
      );
  }

  /** No scenario's cron is slow enough to earn more than five minutes. */
  late(): Row[] {
    const now = this.state.clock.now();
    return [...this.state.rows.values()]
      .filter((row) => !isOver(row) && !isScheduled(row, now) && !this.isPastDeadline(row))
      .filter((row) => !isFirstAttempt(row) && now - this.dueOf(row) > LATE_S);
  }

  /** The waiting rows for which no runner has shown a sign of life. */
  unserved(): Row[] {
    const { clock, runners, drains, rows } = this.state;
    const heard = [...this.heardAt]
      .filter(
        ([by, at]) =>
          clock.now() - at <= LATE_S && (drains.has(by) || (runners.has(by) && by.isAlive())),
      )
      .map(([by]) => by.house === "worker");
    const sending = [...rows.values()].filter((row) => isLive(row, clock.now()));
    const isUnderWay = ({ kind }: Row): boolean =>
      HANDLED.includes(kind) && sending.some((it) => it.kind === kind);
    return this.waiting().filter(
      (row) => !heard.includes(HANDLED.includes(row.kind)) && !isUnderWay(row),
    );
  }

  /** Whether no runner has had a fault, and all that waits has one that has had time to say so. */
  isServed(): boolean {
    const { state } = this;
    const kinds = [
      ...this.waiting().map(({ kind }) => kind),
      ...(state.rules.schedule ? ["ping"] : []),
    ];
    const isSound = state.refusedAtMs < 0 && state.brokenUntilMs.size === 0;
    return (
      isSound &&
      kinds.every((kind) => attendedSinceMs(state, kind) < state.clock.monotonicMs() - 1_500)
    );
  }

  private undelivered(): Row[] {
    return [...this.state.rows.values()].filter(
      (row) => /dead_letter|deadline/.test(row.reason_code) || this.isPastDeadline(row),
    );
  }

  private remember({ entries }: Transaction): void {
    const isSweep = entries.some((it) => it.what === "audit" && it.is?.action === "dispatch.sweep");
    const lookedAt = this.state.clock.now() - RETENTION.deliveredS / 2;
    for (const { what, was, is } of entries) {
      if (what !== "row" || was === null || is !== null || !hasArrived(was)) continue;
      for (const row of this.undelivered().filter((each) => this.makesUp(was, each))) {
        const isKnown = isSweep && isOver(row) && row.updated_at < lookedAt;
        this.madeUp.set(nameOf(row), isKnown || this.madeUp.get(nameOf(row)) === true);
      }
    }
  }

  private waiting(): Row[] {
    return [...this.state.rows.values()].filter(({ status }) => status === "pending");
  }

  private dueOf({ seq }: Row): number {
    return this.dueAt.get(seq) ?? 0;
  }

  private isPastDeadline({ status, expires_at }: Row): boolean {
    return status === "pending" && (expires_at ?? Infinity) <= this.state.clock.now();
  }

  private makesUp(other: Row, row: Row): boolean {
    if (other.dedup_key === `fallback-of:${row.id}` || row.dedup_key === `fallback-of:${other.id}`)
      return true;
    const isSameNews =
      (row.dedup_key !== null && row.dedup_key === other.dedup_key) ||
      (scheduleOf(row) !== undefined && scheduleOf(row) === scheduleOf(other)) ||
      (row.kind === REVIVAL && other.kind === REVIVAL && row.deliver_to === other.deliver_to);
    const lostAt = isOver(row) ? row.updated_at : (row.expires_at ?? 0);
    const since = (row.attempt > 0 ? this.triedAt.get(row.seq) : row.expires_at) ?? lostAt;
    return (
      isSameNews && (other.seq > row.seq ? other.updated_at >= since : other.updated_at > lostAt)
    );
  }
}

function hasArrived({ status }: Row): boolean {
  return status === "delivered" || status === "acked";
}

/** A fallback copy has the schedule of its original, although its kind may differ. */
function scheduleOf({ schedule_run_id }: Row): string | undefined {
  return schedule_run_id?.split("@")[0];
}

function nameOf({ seq, updated_at }: Row): string {
  return `${seq} ${updated_at}`;
}

function isFirstAttempt({ status, attempt }: Row): boolean {
  return status === "delivering" && attempt === 1;
}
