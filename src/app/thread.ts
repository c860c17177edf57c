/**
 * Runs slow work in a worker thread, because SQLite blocks the thread that calls it. A hold takes
 * seconds for 100,000 messages, and would freeze the dashboard. A scrape would pause deliveries.
 */
import { OutboxError } from "../core/errors.ts";
import { hostClock, hostEntropy, hostZone } from "../platform/host.ts";
import type { Context } from "./context.ts";
import type { Database } from "./databases.ts";
import { openOptions, withStore } from "./open.ts";
import { apply, type Operation, type ResultOf } from "./operations.ts";
import { scrape, type ScrapeOptions } from "./scrape.ts";

type Task = { readonly database: Database; readonly operation: Operation } | ScrapeOptions;

/** The parts of a context that can be sent to a thread. */
const COPIED = [
  "cwd",
  "uid",
  "config",
  "db",
  "source",
  "allowSharedDir",
  "actor",
  "fileLockTimeoutMs",
] as const;

interface Job extends Pick<Context, "env" | (typeof COPIED)[number]> {
  readonly task: Task;
}

type Reply<T> = { readonly result: T } | Pick<OutboxError, "kind" | "message" | "hint">;

export function applyInThread<O extends Operation>(
  database: Database,
  operation: O,
  context: Context,
): Promise<ResultOf<O>> {
  return inThread({ database, operation }, context);
}

export function scrapeInThread(options: ScrapeOptions, context: Context): Promise<string> {
  return inThread(options, context);
}

function inThread<T>(task: Task, context: Context): Promise<T> {
  const { promise, resolve, reject } = Promise.withResolvers<T>();
  const thread = new Worker(new URL("./thread.ts", import.meta.url));
  thread.addEventListener("error", ({ message }) => reject(new Error(message)));
  thread.addEventListener("message", ({ data }: MessageEvent<Reply<T>>) => {
    if ("result" in data) resolve(data.result);
    else reject(new OutboxError(data.kind, data.message, data.hint));
  });
  const copied = Object.fromEntries(COPIED.map((key) => [key, context[key]]));
  thread.postMessage({ ...copied, env: { ...context.env }, task }, []);
  return promise.finally(() => thread.terminate());
}

function perform(task: Task, context: Context): Promise<unknown> {
  if ("sources" in task) return scrape(context, task);
  return withStore(openOptions(task.database, context), context, (store) =>
    apply(store, task.operation, context),
  );
}

async function run({ task, ...given }: Job): Promise<void> {
  const host = { clock: hostClock, entropy: hostEntropy, zone: hostZone };
  try {
    postMessage({ result: await perform(task, { ...given, ...host, warn: () => undefined }) });
  } catch (error) {
    const { kind, message, hint } =
      error instanceof OutboxError ? error : new OutboxError("bug", String(error));
    postMessage({ kind, message, hint });
  }
}

if (!Bun.isMainThread) addEventListener("message", ({ data }) => void run(data as Job));
