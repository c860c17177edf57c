/** Stores the evidence by which `status` judges a runner: its signs of life and its faults. */
import { uptimeOf } from "../../core/clock.ts";
import type { OutboxError } from "../../core/errors.ts";
import { isConnectionUrl } from "../../core/text.ts";
import { CRON_TICK_S, type RunnerReport } from "../../diagnostics/deliverer.ts";
import { REPORT_TOPIC } from "../../store/runners.ts";
import type { Store } from "../../store/store.ts";
import type { SourceDeps, SourceSpec } from "../deps.ts";
import { asOutboxError } from "../errors.ts";
import { failure, isWorthReporting, needsFix } from "./maintenance.ts";
import { NO_ROUTE, type Plan } from "../plan.ts";

const SIGN_EVERY_S = 60;
/** How often to rewrite an unchanged report, because a server deletes a notice after a week. */
const REPEAT_S = 86_400;
/** The gap between runs is rounded to this, so that cron's jitter does not change the report. */
const GAP_STEP_S = 15;
/** The pause after a failed write. It doubles with each failure, up to `SIGN_EVERY_S`. */
const FIRST_PAUSE_MS = 500;

/** The failed writes since the last success. Its times are on the monotonic clock. */
interface Failures {
  readonly sinceMs: number;
  readonly pauseMs: number;
  readonly retryAtMs: number;
  readonly isLogged: boolean;
}

interface Source extends Pick<SourceSpec, "name"> {
  readonly deps: SourceDeps;
  /** Has the next pass check whether the database still works. */
  doubt(): void;
}

export class Reports {
  private failures: Failures | null = null;
  /** The latest report in the open database, without its times, and when it was stored. */
  private last: { readonly text: string; readonly at: number } | null = null;
  /** Whether the latest check found that no sign of life is needed. */
  private isIdle = true;
  private readonly source: Source;
  private readonly deps: SourceDeps;

  constructor(source: Source) {
    this.source = source;
    this.deps = source.deps;
  }

  opened(): void {
    this.last = null;
  }

  dueInMs(): number {
    if (this.isIdle) return Infinity;
    const dueInMs = this.failures ? this.pauseLeftMs() : (SIGN_EVERY_S - this.ageS()) * 1_000;
    return Math.max(1_000, dueInMs);
  }

  /** Writes if the report has changed, and once a minute while a message or schedule waits. */
  async update(store: Store, plan: Plan): Promise<void> {
    const { clock, program, holder, notices, drainSinceMs, settings } = this.deps;
    if (program === null || this.pauseLeftMs() > 0) return;

    const isOnce = drainSinceMs !== null;
    const hasRoutes = plan.defaultRoute !== null || plan.routes.size > 0;
    const faults = hasRoutes ? notices.routeFaults() : [{ route: null, error: NO_ROUTE }];
    const has_schedules = plan.schedules?.byPath.get(store.path)?.some(({ paused }) => !paused);
    const file = plan.settingsFile ?? null;
    const facts = { ...program, file, settings, faults, has_schedules };
    const text = JSON.stringify(facts);

    // On PostgreSQL, the server records the signs of life of a continuous runner.
    const writesSigns = isOnce || !isConnectionUrl(store.path);
    const hasChanged = this.last?.text !== text;
    const needsRepeat = (): boolean => !writesSigns && this.ageS() >= REPEAT_S;
    const isNews = hasChanged || this.failures !== null || needsRepeat();
    if (!isNews && this.ageS() < SIGN_EVERY_S) return;

    // An unchanged report is rewritten as a sign of life only if a message or schedule is waiting.
    // Where the server records the signs of life, it is rewritten only if it lists faults.
    this.isIdle =
      !isNews && (writesSigns ? !has_schedules && (await isEmpty(store)) : !faults.length);
    if (this.isIdle) return;

    // For its first 30 seconds (half of `SIGN_EVERY_S`), `run --once` leaves the time out, because
    // its registration has one. The next run then has the same report, and nothing new to write.
    const isShortDrain = isOnce && clock.monotonicMs() - drainSinceMs < SIGN_EVERY_S * 500;
    const isDated = writesSigns && !isShortDrain;
    const uptime = writesSigns ? uptimeOf(clock) : null;
    const once = isOnce ? (await store.runners()).once : null;
    const gap_s = Math.round((once?.gap_s ?? 0) / GAP_STEP_S) * GAP_STEP_S;
    const report: RunnerReport = {
      ...facts,
      ...(gap_s > CRON_TICK_S && { gap_s }),
      ...(once?.history && { history: once.history }),
      ...(isDated && { at: await store.now() }),
      ...(uptime && { boot: uptime.boot, slept_s: Math.round(uptime.sleptS / 5) * 5 }),
    };

    try {
      await store.beginNotice(REPORT_TOPIC + (isOnce ? "once" : holder), JSON.stringify(report));
    } catch (error) {
      return this.failed(asOutboxError(error)); // not rethrown, so the connection stays open
    }
    this.last = { text, at: clock.now() };
    this.succeeded();
  }

  /** Logs without `Notices`, which would write to the table that has just refused the report. */
  private failed(cause: OutboxError): void {
    const { source, deps, failures: before } = this;
    const nowMs = deps.clock.monotonicMs();
    const sinceMs = before?.sinceMs ?? nowMs;
    const pauseMs = before ? Math.min(2 * before.pauseMs, SIGN_EVERY_S * 1_000) : FIRST_PAUSE_MS;
    const wasLogged = before?.isLogged === true;
    const isLogged = wasLogged || isWorthReporting(cause, nowMs - sinceMs);
    this.failures = { sinceMs, pauseMs, retryAtMs: nowMs + pauseMs, isLogged };

    if (!needsFix(cause)) source.doubt();
    if (isLogged && !wasLogged) {
      const error = failure("cannot store the runner's report", cause);
      deps.onEvent({ kind: "task failed", source: source.name, task: "report", error });
    }
  }

  private succeeded(): void {
    const { source, deps } = this;
    if (this.failures?.isLogged === true)
      deps.onEvent({ kind: "task recovered", source: source.name, task: "report", subject: "" });
    this.failures = null;
  }

  private pauseLeftMs(): number {
    return this.failures === null ? 0 : this.failures.retryAtMs - this.deps.clock.monotonicMs();
  }

  private ageS(): number {
    return Math.abs(this.deps.clock.now() - (this.last?.at ?? 0));
  }
}

async function isEmpty(store: Store): Promise<boolean> {
  return (await store.metrics()).depth === 0;
}
