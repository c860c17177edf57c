/** Chooses the engine for a file path or a connection URL, and loads only the part that is needed. */
import { isConnectionUrl } from "../core/text.ts";
import type { EnqueueStore, StoreDeps } from "./entry.ts";
import type { Inbox } from "./inbox.ts";
import type { Client } from "./postgres/connection/client.ts";
import type { PostgresDriver } from "./postgres/driver.ts";
import type { Purpose } from "./postgres/open.ts";
import { openSqliteEntry } from "./sqlite/entry.ts";
import { errorOf as errorOfFile } from "./sqlite/connection.ts";
import { FileWatcher } from "./sqlite/watcher.ts";
import type { Store } from "./store.ts";
import type { OpenOptions, ServerOptions } from "./options.ts";
import type { ListenOptions, Watcher } from "./watcher.ts";

/** Opens a database, and creates it if needed. To enqueue only, `openEntry` is faster. */
export async function openStore(options: OpenOptions, deps: StoreDeps): Promise<Store> {
  return isConnectionUrl(options.path)
    ? (await import("./postgres/engine.ts")).createStore(await openServer(options), deps)
    : (await import("./sqlite/engine.ts")).openSqlite(options, deps);
}

/** Opens a database for enqueuing. On a server, the schema of the previous release is enough. */
export async function openEntry(options: OpenOptions, deps: StoreDeps): Promise<EnqueueStore> {
  return isConnectionUrl(options.path)
    ? (await import("./postgres/entry.ts")).createEntry(await openServer(options, "enqueue"), deps)
    : openSqliteEntry(options, deps);
}

/** Opens a database for a consumer. */
export async function openInbox(options: OpenOptions, deps: StoreDeps): Promise<Inbox> {
  return isConnectionUrl(options.path)
    ? (await import("./postgres/inbox.ts")).createInbox(await openServer(options), deps)
    : (await import("./sqlite/inbox.ts")).openSqliteInbox(options, deps);
}

/** Creates a PostgreSQL client without checking the schema. It connects on first use. */
export async function postgresClient(
  options: ServerOptions & Pick<OpenOptions, "path" | "lockTimeoutMs">,
): Promise<Client> {
  const { Client } = await import("./postgres/connection/client.ts");
  return new Client({ ...options, url: options.path, driver: await driverOf(options) });
}

async function driverOf(options: ServerOptions | null): Promise<PostgresDriver> {
  return options?.postgresDriver ?? (await import("./postgres/drivers/bun.ts")).bunDriver;
}

async function openServer(options: OpenOptions, purpose: Purpose = "any"): Promise<Client> {
  const { openClient } = await import("./postgres/open.ts");
  return openClient(await postgresClient(options), options, purpose);
}

/** Returns the error to report. If damage to the file caused what looks like a bug, it says so. */
export async function errorOf(error: unknown, path: string): Promise<unknown> {
  return isConnectionUrl(path) ? error : errorOfFile(error, path);
}

/**
 * @param onChange called when another process may have written, possibly several times for one
 *   write
 * @param listen a server notifies only of work for runners. Without this, a watcher of a server
 *   reports a change four times a second.
 */
export function watchDatabase(
  path: string,
  onChange: () => void,
  listen: ListenOptions | null = null,
): Watcher {
  if (!isConnectionUrl(path)) return new FileWatcher(path, onChange);

  let server: { readonly isSwallowed: boolean } | null = null;
  const loaded = import("./postgres/watcher.ts").then(async ({ ServerWatcher }) => {
    const watcher = new ServerWatcher(await driverOf(listen), path, onChange, listen);
    server = watcher;
    return watcher;
  });
  return {
    isNotified: () => server?.isSwallowed !== true,
    opened: () => void loaded.then((watcher) => watcher.opened()),
    check: () => "same",
    close: () => void loaded.then((watcher) => watcher.close()),
  };
}
