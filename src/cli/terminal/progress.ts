/**
 * A progress line on stderr, with the elapsed time. A second thread draws it, because no timer
 * fires while SQLite is working.
 */
import { formatDuration } from "../../core/duration.ts";
import { hostClock } from "../../platform/host.ts";
import { nonblocking } from "./descriptor.ts";

const DELAY_MS = 1_000;
const FRAME_MS = 200;
const MAX_TEXT_BYTES = 200;

const ERASE = "\r\u001b[K";
/** A line that wraps in a narrow window could not be erased. */
const NO_WRAP = "\u001b[?7l";
const WRAP = "\u001b[?7h";

const LOCK = 0;
const TEXT_BYTES = 1;
const IS_DRAWN = 2;

interface Shared {
  readonly state: Int32Array;
  readonly text: Uint8Array;
}

export class ProgressLine {
  private readonly encoder = new TextEncoder();
  private readonly write = terminalWriter();
  private readonly shared: Shared = {
    state: new Int32Array(new SharedArrayBuffer(12)),
    text: new Uint8Array(new SharedArrayBuffer(MAX_TEXT_BYTES)),
  };

  constructor() {
    const thread = new Worker(new URL("./progress.ts", import.meta.url));
    thread.postMessage(this.shared, []);
    thread.unref();
  }

  set(line: string): void {
    const { state, text } = this.shared;
    locked(state, () => void (state[TEXT_BYTES] = this.encoder.encodeInto(line, text).written));
  }

  /** @param print writes in place of the line, and returns whether the line may reappear */
  erase(print: () => boolean = () => false): void {
    const { state } = this.shared;
    locked(state, () => {
      if (Atomics.exchange(state, IS_DRAWN, 0) === 1) this.write(ERASE);
      if (!print()) state[TEXT_BYTES] = 0;
    });
  }
}

/**
 * Runs `work` under the lock that both threads share. The wait for the lock times out, so that a
 * stuck terminal cannot block the command.
 */
function locked(state: Int32Array, work: () => void): void {
  while (Atomics.exchange(state, LOCK, 1) === 1)
    if (Atomics.wait(state, LOCK, 1, DELAY_MS) === "timed-out") break;
  try {
    work();
  } finally {
    Atomics.store(state, LOCK, 0);
    Atomics.notify(state, LOCK);
  }
}

function terminalWriter(): (text: string) => void {
  let write: ReturnType<typeof nonblocking> | undefined;
  return (text) => {
    try {
      (write ??= nonblocking(2))(new TextEncoder().encode(text));
    } catch {
      // The terminal is closed, and the command continues without it.
    }
  };
}

function draw({ state, text }: Shared): void {
  const write = terminalWriter();
  const startMs = hostClock.monotonicMs();
  const frame = (): void => {
    const elapsedMs = hostClock.monotonicMs() - startMs;
    if (elapsedMs < DELAY_MS || state[TEXT_BYTES] === 0) return;
    const line = new TextDecoder().decode(text.slice(0, state[TEXT_BYTES]));
    write(`${ERASE}${NO_WRAP}${line} (${formatDuration(elapsedMs - (elapsedMs % 1_000))})${WRAP}`);
    state[IS_DRAWN] = 1;
  };
  setInterval(() => locked(state, frame), FRAME_MS);
}

if (!Bun.isMainThread) addEventListener("message", ({ data }: MessageEvent<Shared>) => draw(data));
