/**
 * Decompresses the start of a response. Some servers compress although requests ask them not to.
 */
import type { Transform } from "node:stream";

export interface Head {
  readonly bytes: Buffer;
  /** Whether the body continues after these bytes, or broke off. */
  readonly isPartial: boolean;
}

export const COMPRESSED = /^(?:(?:x-)?gzip|deflate|br)$/;

/** Stops soon after `limit` bytes, however far the data would expand. */
export async function decompress(head: Head, encoding: string, limit: number): Promise<Head> {
  const stream = decoderFor(encoding, head.bytes);
  const chunks: Buffer[] = [];
  let size = 0;
  const isPartial = await new Promise<boolean>((done) => {
    stream.on("data", (chunk: Buffer) => {
      chunks.push(chunk);
      size += chunk.length;
      if (size <= limit) return;
      stream.destroy();
      done(true);
    });
    stream.on("error", () => done(true)).on("end", () => done(head.isPartial));
    stream.end(head.bytes);
  });

  if (size > 0 || !isPartial) return { bytes: Buffer.concat(chunks), isPartial };
  // Nothing could be decoded. The body may be plain text with a wrong Content-Encoding.
  if (!/[\0-\x08\ufffd]/.test(head.bytes.toString())) return head;
  return { bytes: Buffer.from(`(invalid ${encoding} data)`), isPartial: false };
}

function decoderFor(encoding: string, [first = 0]: Buffer): Transform {
  const zlib = process.getBuiltinModule("node:zlib");
  if (encoding === "br") return zlib.createBrotliDecompress();
  // Some servers omit the zlib header, whose first byte names method 8.
  return encoding === "deflate" && first % 16 !== 8 ? zlib.createInflateRaw() : zlib.createUnzip();
}
