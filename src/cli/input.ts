/**
 * Reads the file that a flag names; `-` is stdin. The size is limited. Text must be UTF-8, because
 * a replaced byte would change the message.
 */
import { isDenied, OutboxError, refusedCode, refusedWords } from "../core/errors.ts";
import { expanded, homeOf } from "../settings/file.ts";
import type { Io } from "./io.ts";

export interface InputLimit {
  readonly bytes: number;
  /** What the user can do if the input is larger. */
  readonly hint: string;
}

/**
 * Reads a whole text.
 * @throws OutboxError `data` if it is missing, too long or not UTF-8; `permission`, `io`
 */
export async function readText(io: Io, file: string, limitBytes: number): Promise<string> {
  const pieces: Uint8Array[] = [];
  const limit = { bytes: limitBytes, hint: "send less, or raise limits.payload" };
  for await (const piece of readPieces(io, file, limit)) pieces.push(piece);
  return utf8(joined(pieces), shownName(file));
}

/**
 * Calls `onLine` with each line that is not empty, without its line feed. Keeps only one line in
 * memory. Line numbers start at 1 and count empty lines too.
 * @throws OutboxError `data`, `permission`, `io`; also the errors of `onLine`, which end the
 * reading
 */
export async function readLines(
  io: Io,
  file: string,
  limit: InputLimit,
  onLine: (line: Uint8Array, number: number) => void,
): Promise<void> {
  let begun: Uint8Array[] = [];
  let number = 0;
  for await (const piece of readPieces(io, file, limit)) {
    let start = 0;
    for (let end = piece.indexOf(LINE_FEED); end !== -1; end = piece.indexOf(LINE_FEED, start)) {
      const rest = piece.subarray(start, end);
      number += 1;
      if (begun.length > 0 || rest.length > 0) onLine(joined([...begun, rest]), number);
      begun = [];
      start = end + 1;
      for (; piece[start] === LINE_FEED; start += 1) number += 1;
    }
    if (start < piece.length) begun.push(piece.subarray(start));
  }
  if (begun.length > 0) onLine(joined(begun), number + 1);
}
const LINE_FEED = 0x0a;

/** @throws OutboxError `data` when the bytes are not valid UTF-8 */
export function utf8(bytes: Uint8Array, what: string): string {
  try {
    // The byte order mark is kept. JSON does not allow one, so the parser must see it.
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    throw new OutboxError(
      "data",
      `${what} is not valid UTF-8`,
      "convert it first, for example with iconv",
    );
  }
}

/**
 * Makes a path absolute. Also expands `~`: the shell does not do so in `--db=~/a.db`, and cron does
 * not in its variables.
 * @throws OutboxError `data` if bytes of the path were replaced: two files could have the same path
 * then
 */
export function pathFrom(io: Pick<Io, "env" | "cwd">, path: string): string {
  const whole = expanded(path, { home: homeOf(io.env), directory: io.cwd });
  if (!whole.includes("\ufffd")) return whole;
  throw new OutboxError(
    "data",
    `the path ${whole} holds bytes that are not UTF-8, or U+FFFD, which stands for them`,
    "rename it, or reach it by a link with another name",
  );
}

function shownName(file: string): string {
  return file === "-" ? "stdin" : file;
}

async function* readPieces(
  io: Io,
  file: string,
  limit: InputLimit,
): AsyncGenerator<Uint8Array, void, undefined> {
  const path = file === "-" ? null : pathFrom(io, file);
  let bytes = 0;
  try {
    for await (const piece of path === null ? io.stdin() : piecesOfFile(path)) {
      bytes += piece.length;
      if (bytes > limit.bytes) break;
      yield piece;
    }
  } catch (error) {
    throw unreadable(shownName(file), error);
  }
  if (bytes > limit.bytes)
    throw new OutboxError(
      "data",
      `${shownName(file)} holds more than ${limit.bytes} bytes`,
      limit.hint,
    );
}

const PIECE_BYTES = 65_536;

/**
 * Reads a file, pipe or device, and waits for its bytes as `cat` does. Bun's own streams cannot
 * read devices (1.4.5). node:fs is loaded only here, because most messages come from no file.
 */
function* piecesOfFile(path: string): Generator<Uint8Array> {
  const { closeSync, openSync } = process.getBuiltinModule("node:fs");
  const descriptor = openSync(path, "r");
  try {
    for (;;) {
      const piece = new Uint8Array(PIECE_BYTES);
      const length = readSome(descriptor, piece);
      if (length === 0) return;
      yield piece.subarray(0, length);
    }
  } finally {
    closeSync(descriptor);
  }
}

/** Waits for bytes if there are none yet: a pipe such as /dev/stdin may be non-blocking. */
function readSome(descriptor: number, into: Uint8Array): number {
  for (;;) {
    try {
      return process.getBuiltinModule("node:fs").readSync(descriptor, into);
    } catch (error) {
      if (refusedCode(error) !== "EAGAIN") throw error;
      Bun.sleepSync(2);
    }
  }
}

function joined(pieces: readonly Uint8Array[]): Uint8Array {
  const [first] = pieces;
  if (pieces.length === 1 && first !== undefined) return first;
  const whole = new Uint8Array(pieces.reduce((sum, piece) => sum + piece.length, 0));
  let at = 0;
  for (const piece of pieces) {
    whole.set(piece, at);
    at += piece.length;
  }
  return whole;
}

/**
 * Returns the error for an input that cannot be read. A missing file is `data` and not `io`,
 * because another attempt would not help.
 */
function unreadable(what: string, error: unknown): OutboxError {
  const code = refusedCode(error);
  if (code === "ENOENT")
    return new OutboxError("data", `cannot read ${what}: there is no such file`, "check the path");
  const text = `cannot read ${what}: ${refusedWords(error)}`;
  if (["ENOTDIR", "ENAMETOOLONG", "ELOOP"].includes(code))
    return new OutboxError("data", text, "check the path", { cause: error });
  if (code === "EISDIR") return new OutboxError("data", text, "name a file", { cause: error });
  if (isDenied(error))
    return new OutboxError("permission", text, "check owner and mode", { cause: error });
  return new OutboxError("io", text, "", { cause: error });
}
