/** Runs handlers with the same runner as `outbox run`. */
import { whenUnlocked } from "../app/operations.ts";
import { VERSION } from "../app/version.ts";
import type { Dispatch } from "../core/dispatch.ts";
import { parseDuration } from "../core/duration.ts";
import { invariant, OutboxError } from "../core/errors.ts";
import { hostClock, hostHolders } from "../platform/host.ts";
import { type Event, newCounters } from "../runner/events.ts";
import { runForever, runOnce } from "../runner/loop.ts";
import type { Plan } from "../runner/plan.ts";
import { runnersFor, workerPath } from "../store/runners.ts";
import type { Store } from "../store/store.ts";
import { type HandlerTransport, handlerTransport } from "../transport/handler.ts";
import type { DrainOptions, WorkCounts, Worker, WorkerEvent, WorkOptions } from "./api.ts";
import { boolean, checkOptions, signal } from "./arguments.ts";
import { type Backend, onDemand } from "./backend.ts";
import { HERE } from "./handle.ts";
import { callHandler, type HandledKind, handlerPlan, WORK_OPTIONS } from "./handler_plan.ts";
import { duration } from "./options.ts";

type Handled = ReadonlyMap<string, HandledKind>;

export function work(backend: Backend, handled: Handled, options: WorkOptions): Worker {
  checkOptions("work() options", options, WORK_OPTIONS);
  const runner = new HandlerRunner(backend, handled, options);
  const done = runner.run("forever");
  done.catch((cause: unknown) => {
    const error = new Error(`the outbox worker has stopped: ${String(cause)}`, { cause });
    runner.emit({ type: "error", error });
  });
  return {
    done,
    async stop(stopOptions = {}) {
      checkOptions("stop() options", stopOptions, { grace: duration() });
      runner.stop(parseDuration(stopOptions.grace ?? "10s"));
      return done;
    },
  };
}

/** Due times are rounded, so a message that was just enqueued may not be due for this long. */
const ROUNDING_MS = 3;

export async function drain(
  backend: Backend,
  handled: Handled,
  options: DrainOptions,
): Promise<WorkCounts> {
  checkOptions("drain() options", options, { ...WORK_OPTIONS, skip_waits: boolean, signal });
  const use = onDemand(() => backend.open("admin"));
  const total = newCounters();
  while (options.signal?.aborted !== true) {
    // Later delays are kept, or a handler that schedules its own next run would never end.
    const waits = total.attempted === 0 ? "all" : "retries";
    if (options.skip_waits === true)
      await whenUnlocked(HERE, () => use((store) => store.skipWaits([...handled.keys()], waits)));
    await hostClock.sleep(ROUNDING_MS);
    const counts = await drainOnce(new HandlerRunner(backend, handled, options), options.signal);
    for (const name of Object.keys(total) as (keyof WorkCounts)[]) total[name] += counts[name];
    if (options.skip_waits !== true || counts.attempted === 0) break;
  }
  return total;
}

function drainOnce(runner: HandlerRunner, abort: AbortSignal | undefined): Promise<WorkCounts> {
  const stop = (): void => runner.stop(0);
  if (abort?.aborted === true) stop();
  abort?.addEventListener("abort", stop);
  return runner.run("once").finally(() => abort?.removeEventListener("abort", stop));
}

/** How many workers this process has started. Each registers under its own name. */
let started = 0;

class HandlerRunner {
  private readonly backend: Backend;
  private readonly options: WorkOptions;
  private readonly kinds: readonly string[];
  private readonly transport: HandlerTransport;
  private readonly stopper = new AbortController();
  private readonly thrown = new WeakMap<Dispatch, unknown>();
  private plan: Plan;

  constructor(backend: Backend, handled: Handled, options: WorkOptions) {
    this.backend = backend;
    this.options = options;
    this.kinds = [...handled.keys()];
    this.transport = handlerTransport(
      (input) => {
        const kind = handled.get(input.dispatch.kind);
        invariant(kind !== undefined, "only kinds with a handler are claimed");
        return callHandler(kind, input, options.around);
      },
      hostClock,
      (error, dispatch) => this.thrown.set(dispatch, error),
    );
    this.plan = handlerPlan(handled, this.transport, options);
  }

  async run(mode: "once" | "forever"): Promise<WorkCounts> {
    const { backend } = this;
    const holders = await hostHolders();
    const isWorker = mode === "forever";
    const naming = { source: null, flags: "" };
    const sources = [{ name: "default", path: backend.path, naming, open: () => this.open() }];
    if (isWorker) started += 1;
    const { counters, problem } = await (isWorker ? runForever : runOnce)({
      ...holders,
      holder: isWorker && started > 1 ? `${holders.own} #${started}` : holders.own,
      // A drain that registered itself would hide the schedule of `run --once`.
      program: isWorker ? { version: VERSION, path: workerPath(this.kinds) } : null,
      clock: hostClock,
      sources: () => sources,
      plan: () => this.plan,
      watch: (_, onChange) => backend.watch(onChange),
      onEvent: (event) => this.emit(publicEvent(event, this.thrown)),
      stop: this.stopper.signal,
      now: new AbortController().signal,
      settings: "library",
      isWatched: true,
    });
    if (problem !== null) throw problem;
    return counters;
  }

  stop(graceMs: number): void {
    this.plan = { ...this.plan, shutdownGraceMs: graceMs };
    this.stopper.abort();
  }

  /** A listener that throws or rejects does not disturb the worker. */
  emit(event: WorkerEvent | null): void {
    const { on_event: listener } = this.options;
    if (event === null) return;
    if (listener !== undefined) (async () => listener(event))().catch(warn);
    else if (event.type === "error") warn(event.error);
  }

  private async open(): Promise<Store> {
    const store = await this.backend.open("worker");
    try {
      await store.reserveKinds(this.kinds);
    } catch (error) {
      await store.close();
      throw error;
    }
    return {
      ...store,
      // Other kinds belong to other runners, so they are not a fault of this one.
      dueKinds: async () => [],
      sweep: async (retention, isAlive) => {
        const isLeftToOthers = this.options.retention === undefined && (await isShared(store));
        return store.sweep(isLeftToOthers ? KEEP_FOREVER : retention, isAlive);
      },
      settleAndClaim: async (options) => {
        const claim = options.claim && { ...options.claim, forHandlers: true };
        const result = await store.settleAndClaim({ ...options, claim });
        for (const [index, { lockToken }] of options.renew.entries())
          if (result.renewed[index] === false) this.transport.leaseLost(lockToken);
        return result;
      },
    };
  }
}

const KEEP_FOREVER = { deliveredS: 0, deadLetterS: 0, inboxS: 0 };

/** Whether `outbox run` has used this database. Its settings may keep messages for longer. */
async function isShared(store: Store): Promise<boolean> {
  const { running, ended, once } = runnersFor(null, await store.runners());
  if (running.length > 0 || ended !== null || once !== null) return true;
  // The counters outlast the records of runners. The empty kind stands for all beyond the 100th.
  const own = ["", ...(await store.handlerKinds())];
  return (await store.metrics()).attempts.some(({ kind }) => !own.includes(kind));
}

function warn(error: unknown): void {
  const hint = error instanceof OutboxError && error.hint !== "" ? `; ${error.hint}` : "";
  process.emitWarning(`${String(error)}${hint}`, "OutboxWarning");
}

function publicEvent(event: Event, thrown: WeakMap<Dispatch, unknown>): WorkerEvent | null {
  if (event.kind === "outage" || event.kind === "outcome refused")
    return { type: "error", error: event.error };
  if (!("dispatch" in event)) return null;
  const { dispatch } = event;
  const about = { dispatch, error: thrown.get(dispatch) };
  if (event.kind === "ended")
    return { type: dispatch.status === "expired" ? "expired" : "dead_letter", ...about };
  if (event.kind === "outcome lost" || event.result === "lost") return { type: "lost", ...about };
  const { outcome, move, result } = event;
  if (outcome.kind === "released") return null;
  if (outcome.kind === "ok" || result === "acked") return { type: "delivered", ...about };
  return {
    type: move.to === "dead_letter" || move.to === "expired" ? move.to : "retried",
    ...about,
  };
}
