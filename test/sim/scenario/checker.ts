/**
 * Checks the database after every transaction, at every start of a command and once a second. The
 * first mistake that it finds ends the scenario.
 */
import type { Database } from "bun:sqlite";
import { breaches } from "../../store/invariants.ts";
import type { VirtualClock } from "../time.ts";
import type { Command } from "./commands.ts";
import { type AuditRow, type Row, seenSince } from "./journal.ts";
import { wrongAlerts } from "./alerts.ts";
import { wrongEntry } from "./inbox.ts";
import { isMove, wrongMove } from "./moves.ts";
import type { Process } from "./process.ts";
import {
  type CheckName,
  isCaughtUp,
  isLive,
  isOver,
  newState,
  type Pass,
  replaceKeyOf,
  type State,
  type Transaction,
} from "./state.ts";
import { LEASE_S, RETENTION } from "./settings.ts";
import { QuietCommits, RunnerCounts, Samples, wrongEnd, wrongRunners } from "./reports.ts";
import { wrongWhole } from "./whole.ts";
import { mostAhead, REVIVAL, type Rules } from "./rules.ts";
import type { Counters } from "../../../src/runner/events.ts";
import { arrival } from "./arrival.ts";
import { catchUp } from "./catch_up.ts";
import { wrongCircuits } from "./circuits.ts";
import { wrongExtension } from "./claims.ts";
import { copies } from "./copies.ts";
import { neighbours } from "./neighbours.ts";
import { occurrences } from "./occurrences.ts";
import { order } from "./order.ts";
import { pace } from "./pace.ts";
import { pauses } from "./pauses.ts";
import { prefetch } from "./prefetch.ts";
import { revivals } from "./revivals.ts";
import { status } from "./status.ts";

export interface InvariantChecker {
  readonly state: State;
  begins(by: Process): void;
  checkDatabase(by: Process, when: "before" | "after"): void;
  /** Announces what a runner passes to its next transaction; null once that is over. */
  passes(by: Process, options: Pass["options"] | null): void;
  /** Called with the counters that a runner returns. */
  counted(by: Process, counters: Counters): void;
  starts(command: Command): void;
  /** Called before the wall clock is changed. */
  steps(seconds: number): void;
  /** Called once a second. */
  pulse(): void;
  /** Called when a process ended by itself. */
  ended(process: Process): void;
  /** Reports a mistake, whoever found it. */
  accuse(what: string): void;
  /** Rejects with the first mistake. */
  readonly breach: Promise<never>;
  readonly found: () => string | null;
}

/** A claim that is older must be renewed before its command starts. */
const STALE_MS = 1_050;
/** How long a runner may take to write an outcome, after its problem has ended. */
const WRITTEN_WITHIN_MS = 3_000;
/** How long a runner may take to renew its leases, after problem or a change of the clock. */
const RENEWED_WITHIN_MS = 1_600;

export function createChecker(
  db: Database,
  clock: VirtualClock,
  { rules, only }: { readonly rules: Rules; readonly only: CheckName | undefined },
  askStatus: Parameters<typeof status>[1],
): InvariantChecker {
  const state = newState(clock, rules, (name, what) => {
    if ((only ?? name) === name) accuse(`${name}: ${what}`);
  });
  const counts = new RunnerCounts();
  // `pace` comes last, because the others ask it what was allowed before the transaction.
  const features = [pauses, arrival, order, prefetch, occurrences, revivals, catchUp, copies].map(
    (of) => of(state),
  );
  features.push(neighbours(state), status(state, askStatus), pace(state));
  const verdict = Promise.withResolvers<never>();
  verdict.promise.catch(() => {});
  let found: string | null = null;
  let last = 0;
  const passes = new Map<Process, Pass | null>();
  const wroteAtMs = new Map<Process, number>();
  const quiet = new QuietCommits();
  const samples = new Samples();
  /** When each receiver last failed, in epoch seconds. */
  const failedAt = new Map<string, number>();

  const accuse = (what: string): void => {
    found ??= `${(clock.monotonicMs() / 1_000).toFixed(3)} s: ${what}`;
    verdict.reject(new Error(found));
  };
  const check = (what: string | null, about: string): void => {
    if (what !== null) accuse(`${about}: ${what}`);
  };

  /** The rows whose key `keep_while_unfinished` has taken. An operator may still retry them. */
  const formerHolders = new Set<number>();
  const mayGiveUpKey = (row: Row): boolean =>
    row.dedup_key === "b" &&
    (isOver(row) || (row.status === "pending" && (row.expires_at ?? Infinity) <= clock.now()));

  const enter = (row: Row): void => {
    const twin = [...state.rows.values()].find(
      ({ seq, dedup_key }) =>
        dedup_key !== null &&
        dedup_key === row.dedup_key &&
        replaceKeyOf(row) === null &&
        !formerHolders.has(seq),
    );
    if (twin !== undefined && mayGiveUpKey(twin)) formerHolders.add(twin.seq);
    // `revivals` knows when a ping may take the key of another.
    else if (twin !== undefined && row.kind !== REVIVAL)
      accuse(`row ${row.seq} has the dedup key of row ${twin.seq}`);
    if (row.status !== "pending" || row.attempt !== 0)
      accuse(`row ${row.seq} entered as ${row.status}, attempt ${row.attempt}`);
    state.tallies.set(row.seq, { moves: 1, claims: 0, starts: 0 });
  };
  const move = (was: Row, is: Row, { by, moves, claims }: Transaction): void => {
    const tally = state.tallies.get(is.seq) ?? { moves: 0, claims: 0, starts: 0 };
    if (isCaughtUp(was, is)) {
      tally.backoffUntil = Math.max(tally.backoffUntil ?? 0, was.next_attempt_at);
      return;
    }
    if (!isMove(was, is)) {
      if (was.replaced_by !== is.replaced_by && was.next_attempt_at === is.next_attempt_at) return;
      if (was.spare_lease_s !== null && is.spare_lease_s === null)
        return check(wrongExtension(state, was, is, by), `the lease of row ${is.seq} was extended`);
      // After the wall clock was changed, any process may adjust `next_attempt_at` to the end of
      // the lease by the machine's clock. Only the holder may make the lease longer.
      const machine = clock.machine();
      const restS = (is.lease_ends_s ?? 0) - (machine?.s ?? 0);
      const isAligned =
        is.lease_boot === machine?.boot &&
        was.lease_ends_s === is.lease_ends_s &&
        Math.abs(is.next_attempt_at - clock.now() - restS) < 1;
      if (!by.tokens.has(was.lock_token ?? "") && !isAligned)
        accuse(`row ${is.seq}: ${by.name} renewed a claim that is not its own`);
      if (isAligned) return;
      const claim = state.claims.get(was.lock_token ?? "");
      if (claim !== undefined) claim.renewedAtMs = clock.monotonicMs();
      return;
    }
    moves.push({ was, is });
    tally.moves += 1;
    if (was.status === "delivering") state.attempts += 1;
    const { command = null } = state.claims.get(was.lock_token ?? "") ?? {};
    // An attempt that was given back, or that failed in a catch-up, is not counted.
    if (is.status === "pending" && was.status === "delivering" && is.attempt < was.attempt) {
      tally.claims -= 1;
      if (command !== null) tally.starts -= 1;
    }
    if (is.status === "delivering") tally.claims += 1;
    tally.askedUntil = is.updated_at + (command?.retryAfterMs ?? -Infinity) / 1_000;
    if (is.reason_code === "dispatch.pending.operator_retry")
      Object.assign(tally, { claims: 0, starts: 0, wasRetried: true });
    check(
      wrongMove(state, was, is, by),
      `row ${is.seq} went from ${was.status} to ${is.status} (${is.reason_code})`,
    );
    if (is.status !== "delivering") return;
    claims.push({ was, is });
    if (was.attempt === 0) tally.backoffUntil = 0;
    state.claimed += 1;
    state.claims.set(is.lock_token ?? "", {
      by,
      atMs: clock.monotonicMs(),
      was,
      is,
      earlyS: Math.max(0, (tally.backoffUntil ?? 0) - is.updated_at),
      renewedAtMs: null,
      command: null,
    });
    by.tokens.add(is.lock_token ?? "");
  };
  /**
   * Checks deleted rows. Each needs an audit row in the same transaction. A swept row must have
   * passed its retention, and a live row may be purged only by force.
   */
  const leave = (rows: readonly Row[], forgotten: number, audits: readonly AuditRow[]): void => {
    const swept = audits.some(({ action }) => action === "dispatch.sweep");
    if (forgotten > 0 && !swept) accuse("an inbox forgot a success without an audit row");
    for (const row of rows) {
      if (row.status === "delivering") state.attempts += 1;
      const purge = audits.find(
        ({ action, target_id }) => action === "dispatch.purge" && (target_id ?? row.id) === row.id,
      );
      if (purge === undefined && !swept)
        accuse(`row ${row.seq} (${row.status}) is gone without an audit row`);
      if (
        purge !== undefined &&
        isLive(row, clock.now()) &&
        !purge.details.includes('"forced":true')
      )
        accuse(`row ${row.seq} was purged while it was live`);
      const keptS =
        row.status === "delivered" || row.status === "acked" || row.reason_code.endsWith("replaced")
          ? RETENTION.deliveredS
          : RETENTION.deadLetterS;
      if (purge === undefined && (!isOver(row) || row.updated_at + keptS > clock.now() + 0.001))
        accuse(`row ${row.seq} (${row.status}) was swept too early`);
    }
  };

  return {
    state,
    accuse,
    breach: verdict.promise,
    found: () => found,
    passes(by, options) {
      passes.set(by, options && { options, atMs: clock.monotonicMs() });
      if (options !== null) counts.settles(state, by, options);
    },
    counted(by, counters) {
      const wrong = counts.wrong(by, counters);
      if (wrong !== null) state.fail("counters", wrong);
      const isDisturbed =
        state.runners.has(by) ||
        by.stop.signal.aborted ||
        by.formerHouses.size > 0 ||
        Math.max(by.faultAtMs(), state.steppedAtMs, state.stalledAtMs, state.refusedAtMs) >=
          by.startedMs ||
        // Another process may have written since its last look.
        [...wroteAtMs].some(([other, ms]) => other !== by && ms > clock.monotonicMs() - 10);
      if (!isDisturbed && by.isNamed) for (const feature of features) feature.drained?.(by);
    },
    begins(by) {
      for (const feature of features) feature.begins?.(by);
    },
    checkDatabase(by, when) {
      const seen = seenSince(db, last);
      if (when === "before" && seen.entries.length > 0)
        accuse(`${by.name} wrote outside of a transaction`);
      if (db.inTransaction) accuse("a transaction was left open");
      last = seen.last;
      if (when === "after") check(quiet.count(by, seen.entries.length > 0), "the tables");
      const { entries } = seen;
      const pass = passes.get(by) ?? null;
      const transaction: Transaction = { by, pass, entries, entered: [], moves: [], claims: [] };

      if (entries.length === 0) return;
      wroteAtMs.set(by, clock.monotonicMs());
      const touched = new Set<number>();
      let forgotten = 0;
      const left: Row[] = [];
      const audits: AuditRow[] = [];

      for (const entry of seen.entries) {
        if (entry.what === "audit" && entry.is !== null) audits.push(entry.is);
        if (entry.what === "audit" && entry.is === null) accuse("an audit row was deleted");
        if (entry.what === "hold" && entry.is === null) state.holds.delete(entry.was?.id ?? 0);
        if (entry.what === "hold" && entry.is !== null) state.holds.set(entry.is.id, entry.is);
        if (entry.what === "circuit" && entry.is === null)
          state.circuits.delete(entry.was?.deliver_to ?? "");
        if (entry.what === "circuit" && entry.is !== null)
          state.circuits.set(entry.is.deliver_to, entry.is);
        if (entry.what === "inbox" && entry.was !== null && entry.was.done_at !== null)
          forgotten += 1;
        if (entry.what === "inbox")
          check(wrongEntry(state, entry.was, entry.is, by), "an entry of the inbox");
        if (entry.what !== "row") continue;
        const { was, is } = entry;
        if (was === null && is !== null) {
          enter(is);
          transaction.entered.push(is);
        }
        if (was !== null && is !== null) move(was, is, transaction);
        if (was !== null && is === null) left.push(was);
        if (is === null) state.rows.delete(was?.seq ?? 0);
        else state.rows.set(is.seq, is);
        if (is !== null) touched.add(is.seq);
      }
      leave(left, forgotten, audits);
      check(wrongCircuits(state, transaction, failedAt), "the circuits");
      check(wrongAlerts(state, entries, by), "alerts");
      check(wrongWhole(db, state, touched), "the tables");
      check(samples.check(db, seen.entries, clock.now()), "the minutes");
      for (const { what, deliver_to, seq } of breaches(db, clock.now()))
        // Live claims are counted by the time of their moves. After the clock was set back, the
        // count may be too low, which keeps no message waiting.
        if (what !== "flight is not between" || !state.setBack)
          accuse(`cache of ${deliver_to}, row ${seq}: ${what}`);
      counts.commit(transaction);
      for (const feature of features) feature.commit?.(transaction);
    },
    starts(command) {
      const { seq, token, by, startedMs } = command;
      const claim = state.claims.get(token);
      const row = state.rows.get(seq);
      const tally = state.tallies.get(seq);
      if (db.inTransaction) accuse(`the command of row ${seq} started in an open transaction`);
      if (claim === undefined) return accuse(`the command of row ${seq} started without a claim`);
      if (claim.command !== null) accuse(`two commands of row ${seq} started under one claim`);
      if (claim.by !== by)
        accuse(`the command of row ${seq} started under the claim of ${claim.by.name}`);
      if (row?.status === "delivering" && row.lock_token !== token)
        accuse(`the command of row ${seq} started after its claim was lost`);
      const ahead = by.house === "worker" && !by.isProgram ? mostAhead(rules) : 0;
      // A claim that has waited for a slot needs half of its lease.
      const staleMs = ahead > 0 ? (LEASE_S * 1_000) / 2 + 50 : STALE_MS;
      if (startedMs - claim.atMs > staleMs && claim.renewedAtMs === null)
        accuse(
          `the command of row ${seq} started long after its claim, and nobody asked whether it was lost`,
        );
      const own = state.commands.filter((other) => other.by === by);
      const unwritten = own.filter(
        (other) =>
          other.endedMs === null ||
          (state.rows.get(other.seq)?.lock_token === other.token && startedMs >= other.endedMs),
      );
      const running = own.filter(({ endedMs }) => endedMs === null).length;
      if (running >= rules.concurrency || unwritten.length >= rules.concurrency + ahead)
        accuse(
          `a command started although its runner had ${unwritten.length} that run or are not written`,
        );
      for (const feature of features) feature.starts?.(command);
      claim.command = command;
      state.commands.push(command);
      if (tally === undefined || row === undefined) return;
      tally.starts += 1;
      if (tally.starts > row.max_attempts)
        accuse(`row ${seq} was sent ${tally.starts} times, ${row.max_attempts} are allowed`);
    },
    steps: (seconds) => {
      state.latest = Math.max(state.latest, clock.now());
      // A runner sees only the sum of changes that come close together.
      const isClose = state.steppedAtMs > clock.monotonicMs() - 1_100;
      state.steppedS = seconds + (isClose ? state.steppedS : 0);
      state.setBack ||= seconds < 0;
      state.steppedAtMs = clock.monotonicMs();
    },
    ended(process) {
      check(wrongEnd(db, state, process), "the runners");
      for (const { seq, token, by, endedMs } of state.commands) {
        if (by !== process || state.rows.get(seq)?.lock_token !== token) continue;
        if (endedMs === null) accuse(`${by.name} ended while the command of row ${seq} runs`);
        else if (clock.monotonicMs() - by.faultAtMs() > WRITTEN_WITHIN_MS)
          accuse(`${by.name} ended, and did not write what became of row ${seq}`);
      }
    },
    pulse() {
      const nowMs = clock.monotonicMs();
      for (const feature of features) feature.pulse?.();
      check(wrongRunners(db, state), "the runners");
      for (const { seq, token, by, startedMs, ownTimeMs, endedMs } of state.commands) {
        if (!by.isAlive() || by.mishaps.length > 0) continue;
        const row = state.rows.get(seq);
        if (
          endedMs !== null &&
          row?.lock_token === token &&
          nowMs - Math.max(endedMs, by.faultAtMs()) > WRITTEN_WITHIN_MS
        )
          accuse(`${by.name} knows what became of row ${seq}, and does not write it`);
        if (endedMs !== null || nowMs - startedMs >= ownTimeMs) continue;
        if (
          nowMs - Math.max(state.steppedAtMs, state.stalledAtMs, by.faultAtMs()) <
          RENEWED_WITHIN_MS
        )
          continue;
        if (row?.lock_token === token && row.next_attempt_at <= clock.now())
          accuse(`the lease of row ${seq} ran out while its command runs`);
      }
    },
  };
}
