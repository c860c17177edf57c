/**
 * Deletes one database's old messages and inbox entries while the runner is idle. A sweep deletes
 * one batch in each call of `run`.
 *
 * The database may refuse a batch because of one message, or an application's trigger may keep
 * messages without an error. The sweep then lists the old messages and deletes them by `seq`, in
 * small groups, so that it can skip and report those that cannot be deleted.
 */
import type { OutboxError } from "../../core/errors.ts";
import { refOf } from "../../core/ref.ts";
import type { Swept } from "../../store/delivery.ts";
import type { Store } from "../../store/store.ts";
import { rememberMadeUp } from "../../store/unseen.ts";
import type { SourceDeps } from "../deps.ts";
import {
  failure,
  needsFix,
  type TaskProgress,
  type Stage,
  type Task,
  type TaskContext,
  writeInParts,
} from "./maintenance.ts";
import type { Plan } from "../plan.ts";
import { periodsFor } from "./retention_settings.ts";

/** How long after a sweep the next one begins. */
const AGAIN_MS = 60_000;
/** How many messages one batch deletes by `seq`. */
const NAMED_AT_ONCE = 64;
/** A sweep that has met refused messages ends after this time, so that cron runs do not pile up. */
const LONGEST_MS = 20_000;
const KEEP_FOREVER = { deliveredS: 0, deadLetterS: 0, inboxS: 0 };

export class Retention implements Task {
  readonly name = "retention";

  private readonly deps: SourceDeps;
  /** When the next sweep begins, on the monotonic clock. */
  private dueAtMs = 0;
  /** Dead letters that the current sweep has deleted. */
  private deadLetters = 0;
  /** The messages still to be tried in a sweep that deletes by `seq`; null in an ordinary sweep. */
  private left: number[] | null = null;
  private endsAtMs = 0;
  /**
   * The first two messages that could not be deleted, which is enough to say "and others". An exact
   * count would change the notice at every sweep.
   */
  private refused: (readonly [seq: number, OutboxError])[] = [];
  private hasReportedUnknown = false;

  constructor(deps: SourceDeps) {
    this.deps = deps;
  }

  isDue(_: Plan, stage: Stage): boolean {
    return stage === "idle" && this.deps.clock.monotonicMs() >= this.dueAtMs;
  }

  dueInMs(): number {
    return Infinity;
  }

  rest(): void {
    this.dueAtMs = this.deps.clock.monotonicMs() + AGAIN_MS;
    this.left = null;
    this.refused = [];
  }

  async run(store: Store, plan: Plan, { source }: TaskContext): Promise<TaskProgress> {
    const known = await periodsFor(store, plan);
    if (known === null && !this.hasReportedUnknown) {
      this.hasReportedUnknown = true;
      this.deps.onEvent({ kind: "retention unknown", source: source.name });
    }

    const retention = known ?? KEEP_FOREVER;
    const sweep = async (only?: readonly number[]): Promise<Swept> => {
      const swept = await store.sweep(retention, this.deps.isAlive, only);
      this.deadLetters += swept.deadLetters;
      return swept;
    };

    const { clock } = this.deps;
    // A later delivery can make up for a loss (a dead letter or an expired message). That is
    // recorded before the sweep deletes the delivery. If the database refuses the record, the loss
    // may be reported again, which is no reason to keep old messages.
    await rememberMadeUp(store, retention.deliveredS).catch((error: unknown) => {
      if (!needsFix(error)) throw error;
    });

    if (this.refused.length > 0 && clock.monotonicMs() >= this.endsAtMs) this.left = [];
    if (this.left !== null && this.left.length > 0) {
      const refused = await writeInParts(this.left.splice(0, NAMED_AT_ONCE), async (seqs) => {
        while ((await sweep(seqs)).more);
      });
      this.refused = [...this.refused, ...refused].slice(0, 2);
      return { hasMore: true };
    }

    // `left` is null or empty here. An empty list ends a sweep by `seq`, and deletes inbox entries.
    const swept = await sweep(this.left ?? undefined).catch((error: unknown) => {
      if (this.left !== null || !needsFix(error)) throw error;
      return null;
    });
    if (swept?.more === true) return { hasMore: true };

    if (swept === null || (swept.mayHaveKept === true && known !== null && this.left === null)) {
      this.left = inTurn(await store.pastRetention(retention), clock.now());
      this.endsAtMs = clock.monotonicMs() + LONGEST_MS;
      return { hasMore: true };
    }

    const [first, second] = this.refused;
    this.rest();
    this.reportDeleted(source.name);
    if (first === undefined) return { hasMore: false, isFixed: () => known !== null };
    const which = `message ${refOf(first[0], source.naming)}${second ? " and others" : ""}`;
    const error = failure(`retention cannot delete ${which}`, first[1]);
    return { hasMore: false, failures: new Map([["", error]]) };
  }

  /** Warns of the dead letters that were deleted since the last call. */
  reportDeleted(source: string): void {
    const { deadLetters } = this;
    this.deadLetters = 0;
    if (deadLetters > 0) this.deps.onEvent({ kind: "swept", source, deadLetters });
  }
}

/**
 * Orders the messages to delete. The oldest batch comes first, so that the notice keeps naming the
 * same message. The rest begin at an offset that varies with `now`, so that sweeps that are cut
 * short by `LONGEST_MS` still reach every message in the end.
 */
function inTurn(seqs: readonly number[], now: number): number[] {
  const others = seqs.toSorted((one, other) => one - other);
  const first = others.splice(0, NAMED_AT_ONCE);
  const at = Math.floor(((now * Math.SQRT2) % 1) * others.length);
  return [...first, ...others.slice(at), ...others.slice(0, at)];
}
