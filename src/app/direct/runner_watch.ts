/**
 * Connects a runner to the event `runner_error`, and follows its settings. The code of the alerts
 * is loaded only if they ask for it. No method rejects, because an alert must not change how a
 * runner works or ends.
 */
import { errorText } from "../../core/format.ts";
import type { SourceState } from "../../runner/deps.ts";
import { type Loaded, runnerAlertsTo } from "../../settings/settings.ts";
import type { Store } from "../../store/store.ts";
import type { Context } from "../context.ts";
import type { Source } from "../database/databases.ts";
import type { RunnerObserver } from "../delivery/worker.ts";
import { remember } from "../state/last_valid.ts";
import type { RunnerAlerts, RunnerAlertsDeps } from "./runner_alerts.ts";
import { keepCopy, settingsForAlert } from "./settings_copy.ts";

/** How often a continuous runner is checked. */
const CHECK_EVERY_MS = 5_000;

interface RunnerWatchDeps extends RunnerAlertsDeps {
  /** Whether stderr is a terminal. */
  readonly isWatched: boolean;
}

export class RunnerWatch implements RunnerObserver {
  private readonly context: Context;
  private readonly deps: RunnerWatchDeps;
  /** The settings in force, if they ask for the alert. */
  private loaded: Loaded | null = null;
  private alerts: RunnerAlerts | undefined;
  /** The check that is under way. Sending an alert can take as long as the route's timeout. */
  private checking: Promise<void> | null = null;
  private nextCheckMs: number;

  constructor(context: Context, deps: RunnerWatchDeps) {
    this.context = context;
    this.deps = deps;
    this.nextCheckMs = context.clock.monotonicMs() + CHECK_EVERY_MS;
  }

  settingsApplied(loaded: Loaded): void {
    this.loaded = runnerAlertsTo(loaded.settings) === undefined ? null : loaded;
    remember(this.context, loaded);
    try {
      keepCopy(this.context, loaded);
    } catch (error) {
      // Cron would mail this warning after every run.
      const { once, isWatched, log } = this.deps;
      if (!once || isWatched) log("warn", errorText(error));
    }
  }

  opened(store: Store): Promise<void> {
    return this.withAlerts((alerts) => alerts.learnFrom(store));
  }

  heartbeat(sources: readonly Source[], states: readonly SourceState[]): void {
    const nowMs = this.context.clock.monotonicMs();
    if (this.loaded === null || this.checking !== null || nowMs < this.nextCheckMs) return;

    this.nextCheckMs = nowMs + CHECK_EVERY_MS;
    this.checking = this.check(sources, states).finally(() => (this.checking = null));
  }

  async ended(sources: readonly Source[], states: readonly SourceState[]): Promise<void> {
    await this.checking;
    await this.check(sources, states);
  }

  /** Call it with the error that has ended the runner. On a terminal, that may be a mere typo. */
  async failed(error: unknown): Promise<void> {
    await this.checking;
    if (this.deps.isWatched) return;
    await this.withAlerts((alerts, loaded) => alerts.reportError(loaded, error));
  }

  /** Call it if invalid settings keep the runner from starting. */
  async refusedSettings(): Promise<void> {
    const lastValid = await settingsForAlert(this.context).catch(() => null);
    if (lastValid === null || runnerAlertsTo(lastValid.settings) === undefined) return;

    this.loaded = lastValid;
    await this.withAlerts((alerts) => alerts.reportInvalidSettings(lastValid));
  }

  private check(sources: readonly Source[], states: readonly SourceState[]): Promise<void> {
    return this.withAlerts((alerts, loaded) => alerts.checkSources(loaded, sources, states));
  }

  /** Does nothing after a signal, because a shutdown may have stopped the database first. */
  private async withAlerts(
    work: (alerts: RunnerAlerts, loaded: Loaded) => Promise<void>,
  ): Promise<void> {
    const { context, deps, loaded } = this;
    if (loaded === null || deps.stop.aborted) return;

    try {
      const module = await import("./runner_alerts.ts");
      this.alerts ??= new module.RunnerAlerts(context, deps);
      await work(this.alerts, loaded);
    } catch (error) {
      deps.log("warn", `cannot raise the runner_error alert: ${errorText(error)}`);
    }
  }
}
