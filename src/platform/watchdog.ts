/**
 * Ends this process if a SQL statement never returns. In another user's database, their triggers
 * and views run inside our statements and may compute for ever. This thread then handles no signals
 * and no timers, so a second thread watches it. It measures processor time, so a process that waits
 * for a disk or was stopped does not count as busy.
 */
import { endProcess } from "./libc.ts";

const BEAT_MS = 500;
const EX_IOERR = 74;

interface Orders {
  /**
   * Shared by both threads. The guarded thread raises the number at `BEATS` as long as it makes
   * progress.
   */
  readonly shared: Int32Array;
  /** What to print before the process ends. */
  readonly words: string;
}
const BEATS = 0;
const LONGEST_S = 1;

let guarded: Int32Array | null = null;

/**
 * Starts to guard this thread. If called again, changes only the time limit.
 * @param words what to print before the process ends
 * @param longestS how many seconds of processor time may pass without a sign of progress
 * @returns a function that gives such a sign; the event loop also gives one every 500 ms
 */
export async function guard(words: string, longestS: number): Promise<() => void> {
  const isFirst = guarded === null;
  const shared = (guarded ??= new Int32Array(new SharedArrayBuffer(8)));
  Atomics.store(shared, LONGEST_S, longestS);
  const beat = (): void => void Atomics.add(shared, BEATS, 1);
  if (!isFirst) return beat;

  // This is not the Worker of node:worker_threads, which adds 190 kB to the executable.
  const watcher = new Worker(new URL("./watchdog.ts", import.meta.url));
  watcher.postMessage({ shared, words } satisfies Orders, []);
  setInterval(beat, BEAT_MS).unref();
  await new Promise((resolve, reject) => {
    watcher.addEventListener("message", resolve, { once: true });
    watcher.addEventListener("error", reject, { once: true });
  });
  watcher.unref();
  return beat;
}

function watch({ shared, words }: Orders): void {
  let seen = -1;
  let sinceS = 0;
  setInterval(() => {
    const { user, system } = process.cpuUsage();
    const nowS = (user + system) / 1e6;
    const beats = Atomics.load(shared, BEATS);
    if (beats !== seen) [seen, sinceS] = [beats, nowS];
    else if (nowS - sinceS >= Atomics.load(shared, LONGEST_S)) endProcess(words, EX_IOERR);
  }, BEAT_MS);
}

if (typeof Bun !== "undefined" && !Bun.isMainThread)
  addEventListener("message", ({ data }: MessageEvent<Orders>) => {
    // A guarded worker thread imports this module too, and gets other messages.
    if (!Object.hasOwn(data, "shared")) return;
    watch(data);
    postMessage("watching");
  });
