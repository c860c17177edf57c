/** Reads a text of any length in bounded memory, and shortens it until a message can hold it. */
import { cutMiddle } from "../../core/cut.ts";
import { textBody } from "../../core/envelope.ts";
import { bytesOf } from "../../core/text.ts";
import { refuseUtf16, unreadable } from "./input.ts";
import type { Io } from "./io.ts";

/** The largest body. It leaves 8 KiB of a command's argument for the rest of the envelope. */
const BODY_LIMIT = 122_880;

/** How much of each end is kept while reading, which is more than a message keeps of it. */
const END_BYTES = 65_536;

/** UTF-16 shows in the first words, whereas a log may have stray NULs anywhere. */
const SNIFFED_BYTES = 32;

export interface LongText {
  /** The whole text, or else its two ends, which together still exceed `BODY_LIMIT`. */
  readonly ends: string;
  /** The size of the whole input. */
  readonly bytes: number;
  readonly isBlank: boolean;
  /** False if U+FFFD may stand for invalid bytes. */
  readonly isUtf8: boolean;
}

export function givenText(text: string): LongText {
  const isUtf8 = !text.includes("\ufffd");
  // "$(cat FILE)" keeps the file's byte order mark.
  const ends = text.replace(/^\ufeff/, "");
  return { ends, bytes: bytesOf(text), isBlank: text.trim() === "", isUtf8 };
}

/** @throws OutboxError `data` if stdin is UTF-16; `permission`, `io` */
export function readLongText(io: Io): LongText {
  const { kept, bytes, hasText } = readEnds(io);
  refuseUtf16(kept.subarray(0, SNIFFED_BYTES), "-");

  const ends = new TextDecoder().decode(kept);
  const isBlank = kept.length === bytes ? ends.trim() === "" : !hasText;
  return { ends, bytes, isBlank, isUtf8: process.getBuiltinModule("node:buffer").isUtf8(kept) };
}

interface Ends {
  readonly kept: Buffer;
  readonly bytes: number;
  /** Whether there was more than white space, which may have been in the part that is not kept. */
  readonly hasText: boolean;
}

/** The buffer's first half keeps the start. Its second half is overwritten in a circle. */
function readEnds(io: Io): Ends {
  const buffer = Buffer.allocUnsafe(2 * END_BYTES);
  let bytes = 0;
  let at = 0;
  let hasText = false;
  try {
    for (let length; (length = io.readStdin(buffer, at)) > 0;) {
      hasText ||= /\S/.test(buffer.toString("latin1", at, at + length));
      bytes += length;
      at = at + length === buffer.length ? END_BYTES : at + length;
    }
  } catch (error) {
    throw unreadable("stdin", error);
  }

  if (bytes <= buffer.length) return { kept: buffer.subarray(0, bytes), bytes, hasText };
  const start = buffer.subarray(0, END_BYTES);
  const end = [buffer.subarray(at), buffer.subarray(END_BYTES, at)];
  return { kept: Buffer.concat([start, ...end]), bytes, hasText };
}

/** Cuts the middle of the text until it fits into a body, together with the title. */
export function fittedText(
  { ends, bytes }: LongText,
  title: string | undefined,
  payloadBytes: number,
): string {
  const frameBytes = bytesOf(textBody("", title));
  // However long a title is, it does not displace the text.
  const room = Math.min(
    payloadBytes - frameBytes,
    BODY_LIMIT - Math.min(frameBytes, BODY_LIMIT / 2),
  );
  const mark = `\n[… shortened from ${bytes} bytes …]\n`;

  // In JSON, a byte can take up to six, so the size shrinks by the share that is still too much.
  let text = ends;
  for (let size = bytesOf(ends); size > 0;) {
    const needed = bytesOf(textBody(text, title)) - frameBytes;
    if (needed <= room) break;
    size = Math.min(room, Math.floor((size * room) / needed));
    text = cutMiddle(ends, { size, unit: "bytes" }, mark);
  }
  return text;
}
