/** Recognises compressed files and archives by their first bytes. */
import { readSync } from "node:fs";

/** The patterns match hexadecimal digits. */
const COMPRESSORS: Readonly<Record<string, RegExp>> = {
  gzip: /^1f8b/,
  compress: /^1f9d/,
  bzip2: /^425a68/,
  xz: /^fd377a585a00/,
  lzma: /^5d0000/,
  lzip: /^4c5a4950/,
  lzop: /^894c5a4f/,
  lz4: /^(?:04224d18|02214c18)/,
  zstd: /^(?:28b52ffd|502a4d18)/,
};
const ARCHIVES: Readonly<Record<string, RegExp>> = {
  zip: /^504b0304/,
  "7z": /^377abcaf271c/,
  rar: /^526172211a07/,
  tar: /^.{514}7573746172/,
};

/** Says how a file is packed, in words that follow "it is". Null if the format is unknown. */
export function packingOf(file: number): { readonly what: string; readonly fix: string } | null {
  const start = Buffer.alloc(512);
  readSync(file, start, 0, start.length, 0);
  const [archive, compressor] = [ARCHIVES, COMPRESSORS].map((formats) =>
    Object.keys(formats).find((name) => formats[name]?.test(start.toString("hex"))),
  );
  if (archive) return { what: `a ${archive} archive`, fix: "extract the backup first" };
  return compressor ? { what: `compressed with ${compressor}`, fix: "decompress it first" } : null;
}
