/**
 * Checks what the database tells people: which runners deliver, and in which minutes something
 * happened.
 */
import type { Database } from "bun:sqlite";
import { waitsAfterCrash } from "../../fixtures/store/suspects.ts";
import type { Entry } from "./journal.ts";
import type { Process } from "./process.ts";
import { COPY } from "./rules.ts";
import { isReplaced, type Pass, type State, type Transaction } from "./state.ts";
import { type Counters, newCounters } from "../../../src/runner/events.ts";

const MINUTE_S = 60;
/** How long the metrics must remember that something ended. */
const WEEK_S = 7 * 86_400;
/** A runner must have entered itself this long after its start, and after problem. */
const ENTERED_MS = 6_500;
/**
 * A runner may make this many commits in a row that move no row. In them it enters itself, stores
 * notices, and counts the claims of runners that vanished.
 */
const QUIET_COMMITS = 30;

interface Sample {
  readonly at: number;
  readonly total: number;
}

/** Moves that give an attempt back. They do not count as its end. */
const GIVEN_BACK = ["dispatch.pending.released", "dispatch.pending.config_fault"];

/**
 * When an attempt or a message ends, its minute must have a sample. Each sample has the counts from
 * before its minute, so the oldest may count only what ended more than a week ago.
 */
export class Samples {
  /** When each counted event of the last week happened, in epoch seconds. */
  private recent: readonly number[] = [];
  /** How many events were more than a week old when a later one was counted. */
  private old = 0;

  /** @returns what is wrong after the transaction with these entries; null if nothing is */
  check(db: Database, entries: readonly Entry[], now: number): string | null {
    const events = entries.reduce((sum, entry) => sum + eventsOf(entry), 0);
    if (events === 0) return null;
    this.add(events, now);
    const samples = db
      .query<Sample, []>(
        "SELECT at, delivered + failed + died + expired AS total FROM dispatch_samples ORDER BY at",
      )
      .all();
    const [first = now] = entries.flatMap((entry) =>
      entry.what === "row" && eventsOf(entry) > 0 ? (entry.is?.updated_at ?? []) : [],
    );
    const at = samples.at(-1)?.at ?? 0;
    if (at > first || first - at > MINUTE_S + 1)
      return "something ended, and its minute has no row";
    return (samples[0]?.total ?? 0) <= this.old
      ? null
      : "what happened first was noted as if it were older";
  }

  private add(events: number, now: number): void {
    // After the clock was set back, what happened later counts for the present minute.
    const recent = this.recent.filter((at) => at > now - WEEK_S).map((at) => Math.min(at, now));
    this.old += this.recent.length - recent.length;
    this.recent = [...recent, ...Array.from({ length: events }, () => now)];
  }
}

/** Counts what the samples count in one change: the end of an attempt, a dead letter, an expiry. */
function eventsOf(entry: Entry): number {
  if (entry.what !== "row" || entry.was === null) return 0;
  const { was, is } = entry;
  if (GIVEN_BACK.includes(is?.reason_code ?? "")) return 0;
  return [
    was.status === "delivering" && was.lock_token !== is?.lock_token,
    is?.status === "dead_letter" && was.status !== "dead_letter",
    is?.reason_code === "dispatch.expired.deadline",
  ].filter(Boolean).length;
}

/**
 * Every runner that lives and has no problem must have its entry.
 * @returns what is wrong; null if nothing is
 */
export function wrongRunners(db: Database, { clock, runners }: State): string | null {
  const isLongAgo = (ms: number): boolean => clock.monotonicMs() - ms > ENTERED_MS;
  const there = new Set(entered(db));
  for (const [runner, startedMs] of runners) {
    const { stop, settingsAtMs } = runner;
    const isSettled =
      runner.isAlive() &&
      runner.isNamed &&
      !stop.signal.aborted &&
      runner.mishaps.length === 0 &&
      [startedMs, settingsAtMs, runner.faultAtMs()].every(isLongAgo);
    if (isSettled && !there.has(runner.name))
      return `${runner.name} delivers, and is not among those who do`;
  }
  return null;
}

/**
 * A runner that ended by itself, without problem, must not have its entry any more.
 * @returns what is wrong; null if nothing is
 */
export function wrongEnd(db: Database, { clock }: State, process: Process): string | null {
  const hasProblem = clock.monotonicMs() - process.faultAtMs() <= ENTERED_MS;
  return hasProblem || !entered(db).includes(process.name)
    ? null
    : `${process.name} ended, and is still among those who deliver`;
}

/** Finds runners that commit again and again without work. Each commit wakes all other runners. */
export class QuietCommits {
  private readonly counts = new Map<Process, number>();

  /** @returns what is wrong with one more commit of this process */
  count(by: Process, hasMoved: boolean): string | null {
    // A move wakes the other runners, and each may look once in vain.
    for (const [other, quiet] of hasMoved ? this.counts : [])
      this.counts.set(other, Math.max(0, quiet - 1));
    const count = hasMoved ? 0 : (this.counts.get(by) ?? 0) + 1;
    this.counts.set(by, count);
    return count <= QUIET_COMMITS ? null : `${by.name} writes, and has nothing to do`;
  }
}

/** Compares the counters that a runner returns with what its transactions did. */
export class RunnerCounts {
  private readonly counts = new Map<Process, Counters>();

  /**
   * A success counts even if the consumer has acknowledged the message first. A claim that never
   * started is no attempt.
   */
  settles({ rows }: State, by: Process, { settle }: Pass["options"]): void {
    for (const { claim, outcome } of settle) {
      if (outcome.kind === "released") this.of(by).attempted -= 1;
      if (outcome.kind === "ok" && rows.get(claim.seq)?.status === "acked")
        this.of(by).delivered += 1;
    }
  }

  commit({ by, pass, moves }: Transaction): void {
    const own = this.of(by);
    for (const { was, is } of pass === null ? [] : moves) {
      const isSettled =
        is.status !== "delivering" &&
        pass?.options.settle.some(
          ({ claim }) =>
            claim.lock_token === was.lock_token ||
            (claim.seq === was.seq && was.status === "pending" && isReplaced(was)),
        );
      // The attempt before that backoff was another runner's.
      if (isSettled !== true && waitsAfterCrash(is)) continue;
      // The delivery of a replacement ends the waiting copy of its predecessor.
      if (isSettled !== true && is.kind === COPY && was.status === "pending" && isReplaced(is))
        continue;
      own.attempted += Number(isSettled !== true);
      own.delivered += Number(is.reason_code === "dispatch.delivered.transport_ok");
      own.dead_letter += Number(is.status === "dead_letter");
      own.expired += Number(is.reason_code === "dispatch.expired.deadline");
      own.retried += Number(is.reason_code === "dispatch.pending.retry_backoff" && !isReplaced(is));
    }
  }

  /** A runner may not learn of a commit after an error, and a worker takes back unused claims. */
  wrong(by: Process, counters: Counters): string | null {
    const [said, done] = [counters, this.of(by)].map((each) => JSON.stringify(each));
    const isExcused = by.faultAtMs() >= 0 || by.house === "worker";
    return isExcused || said === done ? null : `${by.name} counted ${said}, and did ${done}`;
  }

  private of(by: Process): Counters {
    const own = this.counts.get(by) ?? newCounters();
    this.counts.set(by, own);
    return own;
  }
}

function entered(db: Database): readonly string[] {
  return db
    .query<{ holder: string }, []>(
      "SELECT holder FROM dispatch_runners WHERE once = 0 AND ended_at IS NULL",
    )
    .all()
    .map(({ holder }) => holder);
}
