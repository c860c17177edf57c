/**
 * Checks the signature inside a program for macOS. It holds a hash of each page of the file. When
 * macOS reads a page with a wrong hash, it kills the program without a message, so every build
 * checks the signature that Bun has written. That signature has no name ("ad hoc"), which is enough
 * to start the program. After a download by a browser, macOS still asks the user.
 *
 * The numbers are those of `mach-o/loader.h` and `kern/cs_blobs.h`.
 */
import { readFileSync } from "node:fs";

const MAGIC_64 = 0xfeedfacf;
const LC_CODE_SIGNATURE = 0x1d;
/** Signatures are big-endian. Everything else is little-endian. */
const [SUPERBLOB, CODE_DIRECTORY] = [0xfade0cc0, 0xfade0c02];
const [SHA256, SHA256_BYTES] = [2, 32];
const HEADER_BYTES = 32;

interface Layout {
  /** The position of the signature. The signature covers all bytes before it. */
  readonly signed: number;
  readonly signatureSize: number;
}

/** @throws Error if the file is no program for macOS, or if macOS would kill it */
export function checkSignature(path: string): void {
  const wrong = wrongSignature(readFileSync(path));
  if (wrong !== null) throw new Error(`macOS would kill ${path}: ${wrong}`);
}

/**
 * Returns what is wrong with the signature. Null if macOS can start this program.
 * @throws Error if the file is no program for macOS
 */
export function wrongSignature(file: Uint8Array): string | null {
  const view = new DataView(file.buffer, file.byteOffset, file.length);
  const { signed, signatureSize } = layoutOf(view);
  if (signed + signatureSize !== file.length) return "the signature does not end the file";
  if (view.getUint32(signed) !== SUPERBLOB) return "there is no signature";
  const count = view.getUint32(signed + 8);
  const blobs = Array.from(
    { length: count },
    (_, at) => signed + view.getUint32(signed + 16 + 8 * at),
  );
  const directory = blobs.find((at) => view.getUint32(at) === CODE_DIRECTORY);
  if (directory === undefined) return "the signature has no hashes";
  const hashes = directory + view.getUint32(directory + 16);
  const pages = view.getUint32(directory + 28);
  const limit = view.getUint32(directory + 32);
  if (view.getUint8(directory + 37) !== SHA256) return "the hashes are not SHA-256";
  if (limit !== signed) return `it is about ${limit} bytes of ${signed}`;
  const pageBytes = 2 ** view.getUint8(directory + 39);
  if (pages !== Math.ceil(limit / pageBytes)) return `it has ${pages} hashes`;
  const wrong = pageHashes(file.subarray(0, limit), pageBytes).filter((hash, page) => {
    const at = hashes + page * SHA256_BYTES;
    return Buffer.compare(hash, file.subarray(at, at + SHA256_BYTES)) !== 0;
  });
  return wrong.length === 0 ? null : `${wrong.length} of ${pages} pages have another hash`;
}

function layoutOf(view: DataView): Layout {
  if (view.getUint32(0, true) !== MAGIC_64) throw new Error("this is no program for macOS");
  let at = HEADER_BYTES;
  for (let left = view.getUint32(16, true); left > 0; left -= 1) {
    if (view.getUint32(at, true) === LC_CODE_SIGNATURE)
      return { signed: view.getUint32(at + 8, true), signatureSize: view.getUint32(at + 12, true) };
    at += view.getUint32(at + 4, true);
  }
  throw new Error("this program for macOS has no room for a signature");
}

function pageHashes(bytes: Uint8Array, pageBytes: number): Uint8Array[] {
  return Array.from({ length: Math.ceil(bytes.length / pageBytes) }, (_, page) =>
    new Bun.CryptoHasher("sha256")
      .update(bytes.subarray(page * pageBytes, (page + 1) * pageBytes))
      .digest(),
  );
}
