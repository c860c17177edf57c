/** Reads a descriptor, and writes to stdout and stderr, blocking or without waiting for a reader. */
import { refusedCode } from "../../core/errors.ts";
import { libc, openPoll } from "../../platform/libc.ts";
import { DESCRIPTORS } from "../../platform/linux.ts";

/** The file descriptor of stdout or stderr. */
export type Standard = 1 | 2;

/**
 * Writes all bytes, and waits for the reader.
 * @throws the error of the system call
 */
export function writeAll(descriptor: Standard, bytes: Uint8Array): void {
  for (let at = 0; at < bytes.length;) {
    const count = write(descriptor, bytes.subarray(at));
    if (count === 0) Bun.sleepSync(2);
    at += count;
  }
}

/**
 * A pipe with room accepts at least this many bytes at once (PIPE_BUF). A line of at most this
 * length does not mix with lines of other writers.
 */
const PIECE_BYTES = process.platform === "linux" ? 4_096 : 512;

/**
 * Returns a function that writes without waiting. It writes the bytes that there is room for, and
 * returns their number. O_NONBLOCK on the descriptor would do the same, but would also affect other
 * programs on the same terminal or pipe.
 */
export function nonblocking(descriptor: Standard): (bytes: Uint8Array) => number {
  const poll = openPoll();
  const target = isTerminal(descriptor) ? reopened(descriptor) : descriptor;
  // If the C library's `poll` is unavailable, assume that there is room. The write may then block.
  const hasRoom = (): boolean => poll === null || poll(target);
  return (bytes) => {
    let at = 0;
    while (at < bytes.length && hasRoom()) {
      const count = write(target, bytes.subarray(at, at + PIECE_BYTES));
      if (count === 0) break;
      at += count;
    }
    return at;
  };
}

/** Like `nonblocking`, but writes to a file in one piece, because a file has no reader to wait for. */
export function bulkWriter(descriptor: Standard): (bytes: Uint8Array) => number {
  const stats = process.getBuiltinModule("node:fs").fstatSync(descriptor);
  const hasReader = stats.isFIFO() || stats.isSocket() || isTerminal(descriptor);
  return hasReader ? nonblocking(descriptor) : (bytes) => write(descriptor, bytes);
}

/**
 * Opens a terminal a second time, as non-blocking. Polling alone is not enough: if nobody reads the
 * other side, as when a connection hangs, the terminal still reports room, but a write of a hundred
 * bytes blocks (Linux 6.18).
 */
function reopened(descriptor: Standard): number {
  try {
    const { constants, openSync } = process.getBuiltinModule("node:fs");
    return openSync(
      `${DESCRIPTORS}/${descriptor}`,
      constants.O_WRONLY | constants.O_NOCTTY | constants.O_NONBLOCK,
    );
  } catch {
    return descriptor; // not Linux, or the terminal of another user
  }
}

/**
 * Whether this stream is a terminal. Avoids `process.stdout` if possible: it opens a Node stream,
 * which takes longer than a whole enqueue.
 */
export function isTerminal(descriptor: 0 | Standard): boolean {
  const { fstatSync, statSync } = process.getBuiltinModule("node:fs");
  const stats = fstatSync(descriptor);
  if (!stats.isCharacterDevice()) return false;
  // Scripts often discard the output, and need not load the C library for that.
  if (stats.rdev === statSync("/dev/null", { throwIfNoEntry: false })?.rdev) return false;
  return (
    libc()?.isTerminal(descriptor) ?? (descriptor === 1 ? process.stdout : process.stderr).isTTY
  );
}

/** Whether this process has a controlling terminal, even if none of its streams is one. */
export function hasTerminal(): boolean {
  const { closeSync, constants, openSync } = process.getBuiltinModule("node:fs");
  try {
    closeSync(openSync("/dev/tty", constants.O_RDWR | constants.O_NOCTTY | constants.O_NONBLOCK));
    return true;
  } catch {
    return false;
  }
}

/**
 * @returns the number of bytes written; 0 if a non-blocking descriptor has no room
 * @throws the error of the system call
 */
function write(descriptor: number, bytes: Uint8Array): number {
  try {
    return process.getBuiltinModule("node:fs").writeSync(descriptor, bytes);
  } catch (error) {
    if (refusedCode(error) !== "EAGAIN") throw error;
    return 0;
  }
}

const READ_BYTES = 65_536;

/** Reads a descriptor from its current offset to its end. */
export function* piecesOf(descriptor: number): Generator<Uint8Array> {
  for (;;) {
    const piece = new Uint8Array(READ_BYTES);
    const length = readSome(descriptor, piece);
    if (length === 0) return;
    yield piece.subarray(0, length);
  }
}

/** Waits for bytes if there are none yet: a pipe such as /dev/stdin may be non-blocking. */
export function readSome(descriptor: number, into: Uint8Array, offset = 0): number {
  const { readSync } = process.getBuiltinModule("node:fs");
  for (;;) {
    try {
      return readSync(descriptor, into, offset, into.length - offset, null);
    } catch (error) {
      if (refusedCode(error) !== "EAGAIN") throw error;
      Bun.sleepSync(2);
    }
  }
}
