/** Watches the agents beside a runner, if its settings ask for that. */
import { type Settings, watchesAgents } from "../settings/settings.ts";
import type { Context } from "../app/context.ts";

/** The limits are in docs/reference/limits.md#agents. */
const EVERY_MS = 60_000;
/** Deliveries wait this long for the watcher's first look, so the same run sends a due ping. */
const HEAD_START_MS = 2_000;
/** SQLite blocks the thread while it waits for a lock. */
const BUSY_MS = 1_000;

interface WatcherOptions {
  readonly once: boolean;
  readonly stop: AbortSignal;
  readonly settings: () => Settings;
  readonly log: (level: "warn", text: string) => void;
}

export async function whileWatching<T>(
  context: Context,
  { once, stop, settings, log }: WatcherOptions,
  deliver: () => Promise<T>,
): Promise<T> {
  const isOn = (): boolean => watchesAgents(settings(), context.source);
  if (once && !isOn()) return deliver();

  const { clock } = context;
  const ended = new AbortController();
  const signal = AbortSignal.any([stop, ended.signal]);
  const look = async (): Promise<void> => {
    if (signal.aborted || !isOn()) return;
    const { watchAgents } = await import("./watch/watch.ts");
    const problem = await watchAgents({ ...context, fileLockTimeoutMs: BUSY_MS }, settings());
    if (problem !== null) log("warn", problem);
  };

  let looking = look();
  const timer = once ? undefined : setInterval(() => void (looking = looking.then(look)), EVERY_MS);
  try {
    if (isOn()) await Promise.race([looking, clock.sleep(HEAD_START_MS, signal)]);
    const result = await deliver();
    if (once) await Promise.race([looking, clock.sleep(EVERY_MS, signal)]);
    return result;
  } finally {
    clearInterval(timer);
    ended.abort();
  }
}
