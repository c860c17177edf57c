import { expect, spyOn, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { files } from "../../../../package.json" with { type: "json" };
import { compileOutbox } from "../../../../scripts/build/compile.ts";
import { wrongSignature } from "../../../../scripts/build/mach_o.ts";
import { Workstation } from "../../../support/workstation.ts";

const PAGE = 4_096;

/**
 * A program for macOS as small as can be: a segment, pages that count up, and room for a signature.
 */
function program(pages: number): Buffer {
  const end = pages * PAGE + 16; // what is signed need not end with a page
  const room = 20 + 40 + 32 * (pages + 1);
  const file = Buffer.alloc(end + room);
  for (let at = PAGE; at < end; at += 1) file[at] = at / PAGE;
  file.writeUInt32LE(0xfeedfacf, 0);
  file.writeUInt32LE(2, 16);
  for (const [at, word] of [0x19, 72].entries()) file.writeUInt32LE(word, 32 + 4 * at);
  for (const [at, word] of [0x1d, 16, end, room].entries()) file.writeUInt32LE(word, 104 + 4 * at);
  return file;
}

/** The same program with a signature, which has only the fields that the check reads. */
function signed(pages: number): Buffer {
  const file = program(pages);
  const end = pages * PAGE + 16;
  const index = [0xfade0cc0, file.length - end, 1, 0, 20];
  const directory = [0xfade0c02, file.length - end - 20, 0, 0, 40, 0, 0, pages + 1, end];
  for (const [at, word] of [...index, ...directory].entries())
    file.writeUInt32BE(word, end + 4 * at);
  file.set([32, 2, 0, Math.log2(PAGE)], end + 56);
  for (let page = 0; page <= pages; page += 1) {
    const bytes = file.subarray(page * PAGE, Math.min((page + 1) * PAGE, end));
    file.set(Bun.SHA256.hash(bytes), end + 60 + 32 * page);
  }
  return file;
}

test.each([1, 2, 7])("a program of %d pages is valid only with its signature", (pages) => {
  expect(wrongSignature(program(pages))).toBe("there is no signature");
  expect(wrongSignature(signed(pages))).toBeNull();
});

test("one changed byte is found in any page", () => {
  const made = signed(3);
  for (const at of [300, PAGE, 2 * PAGE + 5, 3 * PAGE + 15]) {
    const changed = Uint8Array.from(made);
    changed[at] = (changed[at] ?? 0) ^ 1;
    expect(wrongSignature(changed)).toMatch(/^1 of 4 pages/);
  }
});

test("a signature that covers only a part of the file is invalid", () => {
  const made = signed(3);
  const view = new DataView(made.buffer, made.byteOffset);
  const directory = 3 * PAGE + 16 + 20;
  view.setUint32(directory + 32, 2 * PAGE);
  expect(wrongSignature(made)).toBe(`it is about ${2 * PAGE} bytes of ${3 * PAGE + 16}`);
  expect(wrongSignature(Buffer.concat([signed(3), Buffer.from("x")]))).toBe(
    "the signature does not end the file",
  );
});

test("a file that is not a macOS program is refused", () => {
  expect(() => wrongSignature(new Uint8Array(64))).toThrow("no program for macOS");
});

/** Compiles on a Mac, with a stand-in for the bundler that makes this program. */
async function compiledOnMacOS(made: Buffer): Promise<Buffer> {
  using home = new Workstation();
  const outfile = home.file("outbox");
  const { platform } = process;
  const bundler = spyOn(Bun, "build").mockImplementation(async () => {
    writeFileSync(outfile, made);
    return { success: true, logs: [], outputs: [] };
  });
  Object.defineProperty(process, "platform", { value: "darwin" });
  try {
    await compileOutbox(outfile, { version: "1.0.0", commit: null });
  } finally {
    Object.defineProperty(process, "platform", { value: platform });
    bundler.mockRestore();
  }
  return readFileSync(outfile);
}

test("a build on macOS fails with a wrong signature, and keeps a valid one", async () => {
  await expect(compiledOnMacOS(program(3))).rejects.toThrow(
    /^macOS would kill .*: there is no signature$/,
  );
  expect(await compiledOnMacOS(signed(3))).toEqual(signed(3));
});

test("the npm package has the scripts that its build imports", () => {
  const scripts = files.filter((path) => /^scripts\/.*\.ts$/.test(path));
  const imported = scripts.flatMap((path) => {
    const source = readFileSync(join(import.meta.dir, "../../../..", path), "utf8");
    const names = [...source.matchAll(/from "(\..+\.ts)"/g)].map(([, name]) => name);
    return names.map((name) => join(dirname(path), name));
  });
  expect(scripts).toContainValues(imported);
});
