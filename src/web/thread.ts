/**
 * Runs slow work in a worker thread, because SQLite blocks the thread that calls it. A hold takes
 * seconds for 100,000 messages, and would freeze the dashboard. A scrape would pause deliveries.
 */
import { OutboxError } from "../core/errors.ts";
import { hostClock, hostEntropy, hostZone } from "../platform/host.ts";
import { type Context, PLACE_FLAGS } from "../app/context.ts";
import type { DatabaseLocation } from "../app/database/databases.ts";
import { inDatabase } from "../app/database/open.ts";
import { apply, type Operation, type ResultOf } from "../app/operator/operations.ts";
import { scrape, type ScrapeOptions } from "./scrape.ts";

type Task = { readonly database: DatabaseLocation; readonly operation: Operation } | ScrapeOptions;

/** The parts of a context that can be sent to a thread. */
const COPIED = [
  "cwd",
  "uid",
  ...PLACE_FLAGS,
  "allowSharedDir",
  "allowNetworkFs",
  "actor",
  "fileLockTimeoutMs",
] as const;

interface Job extends Pick<Context, "env" | (typeof COPIED)[number]> {
  readonly task: Task;
}

type Reply = { readonly result: unknown } | Pick<OutboxError, "kind" | "message" | "hint">;

export async function applyInThread<O extends Operation>(
  database: DatabaseLocation,
  operation: O,
  context: Context,
): Promise<ResultOf<O>> {
  const thread = new Thread();
  return thread.run<ResultOf<O>>({ database, operation }, context).finally(() => thread.stop());
}

/**
 * Returns a function that reads the Prometheus page. Concurrent calls share one read. The thread
 * is reused, because Bun does not release all the memory of a terminated one.
 */
export function createScraper(context: Context): (options: ScrapeOptions) => Promise<string> {
  const thread = new Thread();
  let reading: Promise<string> | null = null;
  return (options) =>
    (reading ??= thread.run<string>(options, context).finally(() => (reading = null)));
}

/** Runs one task at a time. Starts on first use, and again after a crash. */
class Thread {
  private worker: Worker | null = null;
  private onReply: ((reply: Reply) => void) | null = null;

  async run<T>(task: Task, context: Context): Promise<T> {
    const { promise, resolve } = Promise.withResolvers<Reply>();
    this.onReply = resolve;
    this.worker ??= this.start();
    const copied = Object.fromEntries(COPIED.map((key) => [key, context[key]]));
    this.worker.postMessage({ ...copied, env: { ...context.env }, task }, []);
    const reply = await promise;
    if ("result" in reply) return reply.result as T;
    throw new OutboxError(reply.kind, reply.message, reply.hint);
  }

  stop(): void {
    this.worker?.terminate();
    this.worker = null;
  }

  private start(): Worker {
    const worker = new Worker(new URL("./thread.ts", import.meta.url));
    worker.addEventListener("message", ({ data }: MessageEvent<Reply>) => this.onReply?.(data));
    worker.addEventListener("error", ({ message }) => {
      this.stop();
      this.onReply?.({ kind: "bug", message, hint: "please report this bug" });
    });
    return worker;
  }
}

async function run({ task, ...given }: Job): Promise<void> {
  const host = { clock: hostClock, entropy: hostEntropy, zone: hostZone };
  const context = { ...given, ...host, warn: () => undefined };
  try {
    const result = await ("sources" in task
      ? scrape(context, task)
      : inDatabase(task.database, context, (store) => apply(store, task.operation, context)));
    postMessage({ result });
  } catch (error) {
    const { kind, message, hint } =
      error instanceof OutboxError ? error : new OutboxError("bug", String(error));
    postMessage({ kind, message, hint });
  }
}

if (!Bun.isMainThread) addEventListener("message", ({ data }) => void run(data as Job));
