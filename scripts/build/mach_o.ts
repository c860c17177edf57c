/**
 * Checks and writes the signature inside a program for macOS. It holds a hash of each page of the
 * file. When macOS reads a page with a wrong hash, it kills the program without a message. Bun
 * signs only its programs for arm64, and leaves the signature of its own executable in those for
 * x64. So every build checks its program, and signs it again if the signature is wrong. The new
 * signature has no name ("ad hoc"). That is enough to start the program. After a download by a
 * browser, macOS still asks the user.
 *
 * The numbers are those of `mach-o/loader.h` and `kern/cs_blobs.h`.
 */
import { readFileSync, writeFileSync } from "node:fs";

const MAGIC_64 = 0xfeedfacf;
const [LC_SEGMENT_64, LC_CODE_SIGNATURE] = [0x19, 0x1d];
/** Signatures are big-endian. Everything else is little-endian. */
const [SUPERBLOB, CODE_DIRECTORY] = [0xfade0cc0, 0xfade0c02];
const [ADHOC, LINKER_SIGNED] = [0x2, 0x20000];
const [SHA256, SHA256_BYTES] = [2, 32];
const PAGE_BITS = 12;
const PAGE_BYTES = 2 ** PAGE_BITS;
const [HEADER_BYTES, SUPERBLOB_BYTES, DIRECTORY_BYTES] = [32, 20, 88];
/** The version of the format that has the fields written here. */
const DIRECTORY_VERSION = 0x20400;
const MAIN_BINARY = 1n;
/** A segment in memory fills whole pages. Those of arm64 are the largest. */
const SEGMENT_ALIGNMENT = 0x4000;

interface Segment {
  /** The position of its load command. */
  readonly at: number;
  readonly offset: number;
  readonly size: number;
}

interface Layout {
  readonly text: Segment;
  readonly linkEdit: Segment;
  /** The position of the signature's load command. */
  readonly signatureAt: number;
  /** The position of the signature. The signature covers all bytes before it. */
  readonly signed: number;
  readonly signatureSize: number;
}

/**
 * Signs the program in this file again, unless its signature is valid.
 * @throws Error if the file is no program for macOS, or if macOS would still kill it
 */
export function repairSignature(path: string): void {
  const program = readFileSync(path);
  if (wrongSignature(program) === null) return;

  const repaired = signed(program, "outbox");
  const wrong = wrongSignature(repaired);
  if (wrong !== null) throw new Error(`macOS would kill ${path}: ${wrong}`);
  writeFileSync(path, repaired);
}

/**
 * Returns what is wrong with the signature. Null if macOS can start this program.
 * @throws Error if the file is no program for macOS
 */
export function wrongSignature(file: Uint8Array): string | null {
  const view = viewOf(file);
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

/**
 * Returns the program with a new signature in place of its old one.
 * @param identifier the name of the program in the system's log
 */
export function signed(file: Uint8Array, identifier: string): Uint8Array<ArrayBuffer> {
  const layout = layoutOf(viewOf(file));
  const name = new TextEncoder().encode(`${identifier}\0`);
  const pages = Math.ceil(layout.signed / PAGE_BYTES);
  const length = DIRECTORY_BYTES + name.length + pages * SHA256_BYTES;
  const size = Math.ceil((SUPERBLOB_BYTES + length) / 16) * 16;
  const made = new Uint8Array(layout.signed + size);
  made.set(file.subarray(0, layout.signed));
  const view = viewOf(made);
  // The hashes cover these load commands, which hold the size of the signature. So they come first.
  view.setUint32(layout.signatureAt + 12, size, true);
  const linkEditSize = layout.signed + size - layout.linkEdit.offset;
  const inMemory = Math.ceil(linkEditSize / SEGMENT_ALIGNMENT) * SEGMENT_ALIGNMENT;
  view.setBigUint64(layout.linkEdit.at + 32, BigInt(inMemory), true);
  view.setBigUint64(layout.linkEdit.at + 48, BigInt(linkEditSize), true);

  const directory = layout.signed + SUPERBLOB_BYTES;
  // The index has one blob, of type 0, which begins after it.
  write(view, layout.signed, [SUPERBLOB, SUPERBLOB_BYTES + length, 1, 0, SUPERBLOB_BYTES]);
  write(view, directory, [
    CODE_DIRECTORY,
    length,
    DIRECTORY_VERSION,
    ADHOC | LINKER_SIGNED,
    DIRECTORY_BYTES + name.length, // position of the hashes
    DIRECTORY_BYTES, // position of the name
    0, // number of hashes for anything but pages
    pages,
    layout.signed,
  ]);
  made.set([SHA256_BYTES, SHA256, 0, PAGE_BITS], directory + 36);
  view.setBigUint64(directory + 64, BigInt(layout.text.offset));
  view.setBigUint64(directory + 72, BigInt(layout.text.size));
  view.setBigUint64(directory + 80, MAIN_BINARY);
  made.set(name, directory + DIRECTORY_BYTES);
  for (const [page, hash] of pageHashes(made.subarray(0, layout.signed), PAGE_BYTES).entries())
    made.set(hash, directory + DIRECTORY_BYTES + name.length + page * SHA256_BYTES);
  return made;
}

function layoutOf(view: DataView): Layout {
  if (view.getUint32(0, true) !== MAGIC_64) throw new Error("this is no program for macOS");
  const segments = new Map<string, Segment>();
  let signatureAt: number | null = null;
  let at = HEADER_BYTES;
  for (let left = view.getUint32(16, true); left > 0; left -= 1) {
    const command = view.getUint32(at, true);
    if (command === LC_SEGMENT_64) {
      const name = Buffer.from(view.buffer, view.byteOffset + at + 8, 16).toString("latin1");
      segments.set(name.replaceAll("\0", ""), {
        at,
        offset: Number(view.getBigUint64(at + 40, true)),
        size: Number(view.getBigUint64(at + 48, true)),
      });
    }
    if (command === LC_CODE_SIGNATURE) signatureAt = at;
    at += view.getUint32(at + 4, true);
  }
  const [text, linkEdit] = [segments.get("__TEXT"), segments.get("__LINKEDIT")];
  if (text === undefined || linkEdit === undefined || signatureAt === null)
    throw new Error("this program for macOS has no room for a signature");
  return {
    text,
    linkEdit,
    signatureAt,
    signed: view.getUint32(signatureAt + 8, true),
    signatureSize: view.getUint32(signatureAt + 12, true),
  };
}

function pageHashes(bytes: Uint8Array, pageBytes: number): Uint8Array[] {
  return Array.from({ length: Math.ceil(bytes.length / pageBytes) }, (_, page) =>
    new Bun.CryptoHasher("sha256")
      .update(bytes.subarray(page * pageBytes, (page + 1) * pageBytes))
      .digest(),
  );
}

function write(view: DataView, at: number, words: readonly number[]): void {
  for (const [index, word] of words.entries()) view.setUint32(at + 4 * index, word);
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}
