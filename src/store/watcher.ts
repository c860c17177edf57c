/** Watches a database, so that an idle runner notices at once when another process writes to it. */
import { isAddress } from "../core/text.ts";
import { FileWatcher } from "./sqlite/watcher.ts";
import type { Credentials } from "./terms.ts";

/** What a runner needs to listen to a server. */
export interface ListenTerms {
  /** Called for each connection, because the password in the settings may change. */
  readonly credentials: () => Credentials;
  /** Called once, with a sentence for the log, if a pooler swallows the notifications. */
  readonly onDeaf?: (text: string) => void;
}

export interface Watcher {
  /**
   * Tells the watcher that the runner has opened the file. From then on, the file that is now at
   * this path is the right one.
   */
  opened(): void;
  /**
   * Says what happened to the file since `opened` or the last check. Also starts to watch a
   * directory that was replaced.
   */
  check(): "same" | "appeared" | "gone or replaced";
  close(): void;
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
  listen: ListenTerms | null = null,
): Watcher {
  if (!isAddress(path)) return new FileWatcher(path, onChange);
  const loaded = import("./postgres/watcher.ts").then(
    ({ ServerWatcher }) => new ServerWatcher(path, onChange, listen),
  );
  return {
    opened: () => void loaded.then((watcher) => watcher.opened()),
    check: () => "same",
    close: () => void loaded.then((watcher) => watcher.close()),
  };
}
