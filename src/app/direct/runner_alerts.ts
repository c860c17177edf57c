/**
 * The event `runner_error`: says directly that a runner cannot work, and later, in an ordinary
 * message, that it works again.
 *
 * A check has three results. If anything has failed, the outage goes on, and `runner_outage.ts`
 * decides whether an alert is due. If every database has answered, the outage ends. Otherwise
 * nothing is known yet, and nothing changes.
 */
import { ALERT_KIND } from "../../core/alert.ts";
import { errorMessage } from "../../core/format.ts";
import { commandIn } from "../../core/ref.ts";
import type { CheckedRequest } from "../../core/request.ts";
import {
  type OutageFacts,
  runnerErrorAlertOf,
  runnerRecoveryOf,
} from "../../core/runner_alerts.ts";
import { quoted } from "../../core/text.ts";
import { hostName } from "../../platform/host.ts";
import { orNull } from "../../platform/system.ts";
import type { SourceState } from "../../runner/deps.ts";
import type { Event } from "../../runner/events.ts";
import { notResponding } from "../../runner/errors.ts";
import { namedFile } from "../../settings/file.ts";
import type { AlertSettings } from "../../settings/lost_variables.ts";
import { attemptLimitFor, type Loaded, runnerAlertsTo } from "../../settings/settings.ts";
import type { Store } from "../../store/store.ts";
import type { Context } from "../context.ts";
import { type Source, sourceNamed, sourcesOf } from "../database/databases.ts";
import { diskProblemAt } from "../database/disk.ts";
import { openOptions, withStore } from "../database/open.ts";
import { SILENT_MS } from "../delivery/health.ts";
import { ReservedKind } from "./reserved_kind.ts";
import { RunnerOutage } from "./runner_outage.ts";
import type { Interrupts } from "./send.ts";
import { settingsPath } from "./settings_copy.ts";

/** SQLite blocks the thread while it waits for a lock, and the next check tries again. */
const BUSY_MS = 1_000;

export interface RunnerAlertsDeps extends Interrupts {
  /** Whether the runner is a drain. */
  readonly once: boolean;
  readonly log: (level: "info" | "warn", text: string) => void;
  /** Gets the events of the first attempt at the message of a recovery. */
  readonly onEvent: (event: Event, source: Pick<Source, "name" | "naming">) => void;
}

interface Failure extends Pick<OutageFacts, "causes"> {
  readonly command: string;
  /** The databases that have failed. */
  readonly sources: readonly Source[];
}

export class RunnerAlerts {
  private readonly context: Context;
  private readonly deps: RunnerAlertsDeps;
  private readonly outage: RunnerOutage;
  /** The line that was logged last, which a continuous runner does not repeat at each check. */
  private lastWarning = "";

  constructor(context: Context, deps: RunnerAlertsDeps) {
    this.context = { ...context, fileLockTimeoutMs: BUSY_MS, inform: undefined };
    this.deps = deps;
    this.outage = new RunnerOutage(context);
  }

  /** Notes what an alert needs to know of a database, for the time when that cannot be read. */
  learnFrom(store: Store): Promise<void> {
    return new ReservedKind(store.path, ALERT_KIND, this.context).learnFrom(store);
  }

  async checkSources(
    loaded: Loaded,
    sources: readonly Source[],
    states: readonly SourceState[],
  ): Promise<void> {
    const stateOf = ({ path }: Source): SourceState | undefined =>
      states.find((state) => state.path === path);
    const failed = sources.flatMap((source) => {
      const cause = causeOf(source, stateOf(source));
      return cause === null ? [] : [{ source, cause }];
    });

    if (failed.length > 0) {
      const causes = failed.map(({ cause }) => cause);
      const command = this.statusCommand(loaded);
      return this.fail(loaded, { causes, command, sources: failed.map(({ source }) => source) });
    }
    if (sources.every((source) => stateOf(source)?.outage.hasAnswered)) await this.recover(loaded);
  }

  /** The alert does not quote the mistake, because a broken line can hold a secret. */
  reportInvalidSettings(lastValid: AlertSettings): Promise<void> {
    const causes = [`the settings in ${settingsPath(this.context)} are invalid or unreadable`];
    // The reader's shell may have the variable, and `config check` then finds nothing.
    const names = lastValid.lostVariables.join(", ");
    if (names !== "") causes.push(`the runner's environment has no usable value for ${names}`);

    const command = `outbox config check${this.configFlag()}`;
    return this.fail(lastValid, { causes, command, sources: [] });
  }

  /** Reports an error that has ended the runner, such as a `--source` that the settings lack. */
  reportError(loaded: Loaded, error: unknown): Promise<void> {
    const causes = [errorMessage(error)];
    return this.fail(loaded, { causes, command: this.statusCommand(loaded), sources: [] });
  }

  private async fail(loaded: Loaded, { causes, command, sources }: Failure): Promise<void> {
    const { context, outage, deps } = this;
    if (!outage.noteFailure()) return;

    const database = this.firstSource(loaded);
    const message = {
      request: runnerErrorAlertOf({ ...this.factsOf(loaded), causes, command }),
      database,
      alsoHeldIn: sources.filter(({ path }) => path !== database.path),
      marks: outage.marks,
      waitS: outage.waitS,
    };
    const { sendDirectly } = await import("./send.ts");
    const result = await sendDirectly(context, loaded, message, deps);

    if (result.is === "failed") this.warn(`cannot send the runner_error alert: ${result.why}`);
    if (result.is !== "sent") return;
    outage.noteAlert();
    this.lastWarning = "";
    deps.log("info", "sent the runner_error alert directly");
  }

  /** The outage ends only when its recovery is stored, which also proves that writing works. */
  private async recover(loaded: Loaded): Promise<void> {
    const { outage } = this;
    if (outage.beganAt === undefined) return;
    if (outage.alertCount === 0) return outage.end();

    const facts = { ...this.factsOf(loaded), command: this.statusCommand(loaded) };
    const request = runnerRecoveryOf(facts, `${outage.marks.id}:${outage.beganAt}`);
    const send = await this.storeRecovery(loaded, request).catch(errorMessage);
    if (typeof send === "string")
      return this.fail(loaded, { causes: [send], command: facts.command, sources: [] });

    outage.end();
    await send?.();
  }

  /**
   * A continuous runner finds the message by itself. A drain has ended by now, and the next one may
   * be an hour away, so this returns a function that makes the first attempt.
   */
  private async storeRecovery(
    loaded: Loaded,
    request: CheckedRequest,
  ): Promise<(() => Promise<unknown>) | null> {
    const { context, deps } = this;
    if (!deps.once) {
      const options = openOptions(this.firstSource(loaded), context);
      await withStore(options, context, (store) => store.enqueue([request]));
      return null;
    }

    const { enqueueNow } = await import("../enqueue/enqueue_now.ts");
    const { send, source } = await enqueueNow(context, { ...loaded, wrong: null }, request);
    return send && (() => send({ ...deps, onEvent: (event) => deps.onEvent(event, source) }));
  }

  private factsOf({ settings }: Loaded): Omit<OutageFacts, "causes" | "command"> {
    const { clock, zone } = this.context;
    const now = clock.now();
    return {
      to: runnerAlertsTo(settings) ?? "",
      ...attemptLimitFor(settings, ALERT_KIND),
      host: hostName(),
      beganAt: this.outage.beganAt ?? now,
      now,
      zone,
    };
  }

  /** If the flags select no database, as when their source is gone, the default one stands in. */
  private firstSource({ settings }: Loaded): Source {
    const { context } = this;
    const [source] = orNull(() => sourcesOf(context, settings)) ?? [];
    return source ?? sourceNamed(context, settings, "default");
  }

  /** The reader's shell lacks the runner's variables, so the command has flags in their place. */
  private statusCommand({ settings }: Loaded): string {
    const { context } = this;
    const withFlag = { ...context, config: namedFile(context)?.path };
    const [source] = orNull(() => sourcesOf(withFlag, settings)) ?? [];
    if (source === undefined) return `outbox status${this.configFlag()}`;
    return commandIn("status", source.naming);
  }

  private configFlag(): string {
    const named = namedFile(this.context);
    return named === null ? "" : ` --config ${quoted(named.path)}`;
  }

  private warn(text: string): void {
    if (text !== this.lastWarning) this.deps.log("warn", text);
    this.lastWarning = text;
  }
}

/** Returns why a database cannot be used; null if nothing is known to be wrong. */
function causeOf({ path }: Source, state: SourceState | undefined): string | null {
  const failure = state?.failure ?? null;
  if (failure !== null) return failure.message;
  if ((state?.unansweredMs ?? 0) >= SILENT_MS) return notResponding(path).message;

  // An idle runner writes nothing, so it would not notice that others can no longer enqueue.
  const disk = diskProblemAt(path, true);
  if (disk?.is === "full") return `database ${path}: the disk is full`;
  return disk?.is === "read-only" ? `database ${path}: the file system is read-only` : null;
}
