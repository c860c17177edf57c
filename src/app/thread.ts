/**
 * Applies an operation to a SQLite file in a worker thread. A hold marks all its messages in one
 * statement. That takes seconds for 100,000, during which the dashboard could not respond.
 */
import { OutboxError } from "../core/errors.ts";
import { hostClock, hostEntropy, hostZone } from "../platform/host.ts";
import type { Context } from "./context.ts";
import type { Database } from "./databases.ts";
import { openOptions, withStore } from "./open.ts";
import { apply, type Operation, type ResultOf } from "./operations.ts";

interface Job extends Pick<Context, "cwd" | "uid" | "actor" | "fileLockTimeoutMs"> {
  readonly database: Database;
  readonly operation: Operation;
}

type Reply<T> = { readonly result: T } | Pick<OutboxError, "kind" | "message" | "hint">;

export function applyInThread<O extends Operation>(
  database: Database,
  operation: O,
  { cwd, uid, actor, fileLockTimeoutMs }: Context,
): Promise<ResultOf<O>> {
  const { promise, resolve, reject } = Promise.withResolvers<ResultOf<O>>();
  const thread = new Worker(new URL("./thread.ts", import.meta.url));
  thread.addEventListener("error", ({ message }) => reject(new Error(message)));
  thread.addEventListener("message", ({ data }: MessageEvent<Reply<ResultOf<O>>>) => {
    if ("result" in data) resolve(data.result);
    else reject(new OutboxError(data.kind, data.message, data.hint));
  });
  thread.postMessage({ database, operation, cwd, uid, actor, fileLockTimeoutMs } satisfies Job, []);
  return promise.finally(() => thread.terminate());
}

async function run({ database, operation, ...given }: Job): Promise<void> {
  const host = { env: {}, clock: hostClock, entropy: hostEntropy, zone: hostZone };
  const context = {
    ...given,
    ...host,
    allowSharedDir: database.allowSharedDir,
    warn: () => undefined,
  };
  try {
    const result = await withStore(openOptions(database, context), context, (store) =>
      apply(store, operation, context),
    );
    postMessage({ result });
  } catch (error) {
    const { kind, message, hint } =
      error instanceof OutboxError ? error : new OutboxError("bug", String(error));
    postMessage({ kind, message, hint });
  }
}

if (!Bun.isMainThread) addEventListener("message", ({ data }) => void run(data as Job));
