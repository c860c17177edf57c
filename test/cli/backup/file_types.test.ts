/** What `backup` and `restore` say about compressed files, archives, pipes and devices. */
import { expect, test } from "bun:test";
import { readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { brotliCompressSync, gzipSync } from "node:zlib";
import { backedUp, kindsIn, RESTORE } from "../../fixtures/restore.ts";

const after = (start: string) => (bytes: Buffer) =>
  Buffer.concat([Buffer.from(start, "hex"), bytes]);
const PACKERS: Readonly<Record<string, (bytes: Buffer) => Uint8Array>> = {
  "compressed with gzip; decompress": gzipSync,
  "compressed with zstd; decompress": Bun.zstdCompressSync,
  "compressed with xz; decompress": after("fd377a585a00"),
  "compressed with bzip2; decompress": after("425a6839"),
  "compressed with lz4; decompress": after("04224d18"),
  "a zip archive; extract": after("504b0304"),
  "a 7z archive; extract": after("377abcaf271c"),
  "a tar archive; extract": after(`${"0a".repeat(257)}7573746172`),
  "not a database.*compressed": (bytes) => brotliCompressSync(bytes.subarray(0, 9000)),
};

test.each(Object.entries(PACKERS))("restore says that a file is %s", async (words, pack) => {
  using place = await backedUp();
  writeFileSync(place.file("copy"), pack(readFileSync(place.file("copy"))));
  await place.runInProcess(RESTORE, { code: 65, stderr: new RegExp(words) });
  expect(kindsIn(place.database)).toBe("saved later");
});

// `stdout` is the test's own link, so that no fault can replace the one in /dev.
test.each([
  ["outbox backup stdout | cat", /it is a pipe.*back up to a file/],
  ["outbox backup /dev/fd/1 | cat", /it is a pipe.*back up to a file/],
  ["mkfifo fifo; outbox backup fifo", /it is a pipe.*back up to a file/],
  ["(rm gone; outbox backup stdout) > gone", /real path/],
  ["echo text > log; outbox backup stdout >> log", /not a backup/],
  ["outbox restore copy --db stdout | cat", /it is a pipe/],
  ["echo | outbox restore /dev/fd/0", /it is a pipe.*save the backup to a file/],
])("`%s` is refused without the advice to remove a file", async (line, words) => {
  using place = await backedUp();
  symlinkSync("/dev/fd/1", place.file("stdout"));
  const { stdout, stderr } = await place.sh(line);
  expect(stdout).toBe("");
  expect(stderr).toMatch(words);
  expect(stderr).not.toMatch(/move /);
});

test("a backup to stdout works if that is redirected to a file", async () => {
  using place = await backedUp();
  expect((await place.sh("umask 77; outbox backup /dev/fd/1 > file")).code).toBe(0);
  expect(kindsIn(place.file("file"))).toBe("saved later");
});
