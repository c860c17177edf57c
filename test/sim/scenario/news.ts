/** Follows what each message has to tell. The replacement of an overdue one tells the same news. */
import type { Row } from "./journal.ts";
import { REVIVAL } from "./rules.ts";
import {
  isOver,
  isScheduled,
  replaceKeyOf,
  type State,
  type Transaction,
  withdrawnIn,
} from "./state.ts";

export interface News {
  /** When it was first due, and first sent without an acknowledgement, in epoch seconds. */
  since: number;
  sentAt: number | null;
  /** Whether a fallback copy has told it. */
  isTold: boolean;
  /** Whether that copy has expired, so that another may follow. */
  isLost?: boolean;
  /** Since when nothing has excused its lateness, on the monotonic clock. */
  stuckSinceMs: number;
  /** At how many pulses it was late without a copy. */
  missed: number;
}

export class NewsDesk {
  private readonly state: State;
  private readonly news = new Map<number, News>();
  private readonly dues = new Map<number, number>();
  /** The rows that each replacement took its key or its seat from, however indirectly. */
  private readonly heirs = new Map<number, readonly number[]>();
  /** The rows that have a copy of their own. They keep it when a predecessor arrives after all. */
  private readonly copied = new Set<number>();

  constructor(state: State) {
    this.state = state;
  }

  of({ seq }: Row): News {
    return this.news.get(seq) ?? this.begin(seq, this.dues.get(seq) ?? 0);
  }

  /** When the row itself was first due. */
  dueOf({ seq }: Row): number {
    return this.dues.get(seq) ?? 0;
  }

  tell(row: Row): void {
    this.copied.add(row.seq);
    Object.assign(this.of(row), { isTold: true, isLost: false });
  }

  /** The copy of a cancelled row has ended with it, and has told nobody. */
  untell(row: Row): void {
    this.copied.delete(row.seq);
    this.of(row).isTold = false;
  }

  hasSuccessor({ seq }: Row): boolean {
    return this.heirs.values().some((earlier) => earlier.includes(seq));
  }

  follows(row: Row, earlier: Row): boolean {
    return this.heirs.get(row.seq)?.includes(earlier.seq) === true;
  }

  commit(transaction: Transaction): void {
    const { entered, moves } = transaction;
    const { clock, rows } = this.state;
    for (const row of entered) {
      this.dues.set(row.seq, row.next_attempt_at);
      const key = replaceKeyOf(row);
      const last = [...rows.values()].findLast(
        (it) => key !== null && it.dedup_key === key && it.seq < row.seq,
      );
      if (last === undefined) continue;
      this.inherit(row, moves.find(({ is }) => is.seq === last.seq)?.was ?? last, row.created_at);
    }
    for (const { was, is } of withdrawnIn(transaction)) {
      const heir = rows.values().find(({ id }) => id === is.replaced_by);
      if (heir?.kind === REVIVAL || heir?.dedup_key === "b") this.inherit(heir, was, clock.now());
    }
    for (const { was, is } of moves) {
      const news = this.of(is);
      if (is.reason_code === "dispatch.pending.operator_retry") {
        const due = isOver(was) ? is.next_attempt_at : Math.min(this.dueOf(is), is.next_attempt_at);
        this.dues.set(is.seq, due);
        const { isTold, sentAt } = news;
        const fresh = this.begin(is.seq, isOver(was) ? due : Math.min(news.since, due));
        Object.assign(fresh, { isTold, sentAt: isOver(was) ? null : sentAt });
      } else if (is.status === "delivered" || is.status === "acked") {
        for (const [seq, other] of this.news)
          if (other === news && seq !== is.seq) this.news.delete(seq);
      } else if (
        is.reason_code.endsWith("transport_ok") &&
        is.updated_at < (news.sentAt ?? Infinity)
      ) {
        news.sentAt = is.updated_at;
        news.stuckSinceMs = clock.monotonicMs();
      }
    }
  }

  /** @param was a row as it was before `heir` replaced it */
  private inherit(heir: Row, was: Row, at: number): void {
    const { clock } = this.state;
    const earlier = [heir, was].flatMap(({ seq }) => this.heirs.get(seq) ?? []);
    this.heirs.set(heir.seq, [...earlier, was.seq]);
    const hasArrived = was.status === "delivered" || was.status === "acked";
    const news = this.of(was);
    const isOverdue = this.dueOf(was) <= at && !was.reason_code.endsWith("cancelled");
    if (hasArrived || !(isOverdue || news.isTold)) return;
    // A ping may replace several others, and may be older than they are.
    const own = this.news.get(heir.seq) ?? news;
    Object.assign(news, {
      since: Math.min(news.since, own.since),
      isTold: news.isTold || own.isTold,
    });
    this.news.set(heir.seq, news);
    // A dead letter is late at once. Its successor tells the news in its place.
    if (was.status === "dead_letter") news.since = -Infinity;
    if (isOver(was) || isScheduled(heir, clock.now())) news.stuckSinceMs = clock.monotonicMs();
  }

  private begin(seq: number, since: number): News {
    const stuckSinceMs = this.state.clock.monotonicMs();
    const news = { since, sentAt: null, isTold: this.copied.has(seq), stuckSinceMs, missed: 0 };
    this.news.set(seq, news);
    return news;
  }
}
