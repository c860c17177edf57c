import { expect, spyOn, test } from "bun:test";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { files } from "../../../../package.json" with { type: "json" };
import { compileOutbox } from "../../../../scripts/build/compile.ts";
import { signed, wrongSignature } from "../../../../scripts/build/mach_o.ts";
import { Workstation } from "../../../support/workstation.ts";

const PAGE = 4_096;

/** A program for macOS as small as can be: three load commands, and pages that count up. */
function program(pages: number): Uint8Array {
  const end = pages * PAGE + 16; // what is signed need not end with a page
  const file = new Uint8Array(end + 64);
  for (let at = PAGE; at < end; at += 1) file[at] = at / PAGE;
  const view = new DataView(file.buffer);
  const u32 = (at: number, value: number): void => view.setUint32(at, value, true);
  u32(0, 0xfeedfacf);
  u32(16, 3);
  const segment = (at: number, name: string, offset: number, size: number): void => {
    u32(at, 0x19);
    u32(at + 4, 72);
    file.set(Buffer.from(name), at + 8);
    view.setBigUint64(at + 40, BigInt(offset), true);
    view.setBigUint64(at + 48, BigInt(size), true);
  };
  segment(32, "__TEXT", 0, PAGE);
  segment(104, "__LINKEDIT", PAGE, file.length - PAGE);
  u32(176, 0x1d);
  u32(180, 16);
  u32(184, end);
  u32(188, 64);
  return file;
}

test("an unsigned program gets a valid signature, whatever its length", () => {
  for (const pages of [1, 2, 7]) {
    const file = program(pages);
    expect(wrongSignature(file)).toBe("there is no signature");
    const made = signed(file, "outbox");
    expect(wrongSignature(made)).toBeNull();
    expect(wrongSignature(signed(made, "outbox"))).toBeNull();
    expect(signed(made, "outbox")).toEqual(made);
  }
});

test("one changed byte is found in any page", () => {
  const made = signed(program(3), "outbox");
  for (const at of [300, PAGE, 2 * PAGE + 5, 3 * PAGE + 15]) {
    const changed = Uint8Array.from(made);
    changed[at] = (changed[at] ?? 0) ^ 1;
    expect(wrongSignature(changed)).toMatch(/^1 of 4 pages/);
  }
});

test("a signature that covers only a part of the file is invalid", () => {
  const made = signed(program(3), "outbox");
  const view = new DataView(made.buffer, made.byteOffset);
  const directory = 3 * PAGE + 16 + 20;
  view.setUint32(directory + 32, 2 * PAGE);
  expect(wrongSignature(made)).toBe(`it is about ${2 * PAGE} bytes of ${3 * PAGE + 16}`);
  expect(wrongSignature(Buffer.concat([signed(program(3), "outbox"), Buffer.from("x")]))).toBe(
    "the signature does not end the file",
  );
});

test("a file that is not a macOS program is refused", () => {
  expect(() => wrongSignature(new Uint8Array(64))).toThrow("no program for macOS");
});

/** Compiles on a Mac, with a stand-in for the bundler that makes this program. */
async function compiledOnMacOS(made: Uint8Array): Promise<{ bytes: Uint8Array; mode: number }> {
  using home = new Workstation();
  const outfile = home.file("outbox");
  const { platform } = process;
  const bundler = spyOn(Bun, "build").mockImplementation(async () => {
    writeFileSync(outfile, made, { mode: 0o700 });
    return { success: true, logs: [], outputs: [] };
  });
  Object.defineProperty(process, "platform", { value: "darwin" });
  try {
    await compileOutbox(outfile, { version: "1.0.0", commit: null });
  } finally {
    Object.defineProperty(process, "platform", { value: platform });
    bundler.mockRestore();
  }
  return { bytes: new Uint8Array(readFileSync(outfile)), mode: statSync(outfile).mode & 0o777 };
}

test("a build on macOS repairs a wrong signature, and keeps a valid one", async () => {
  const repaired = await compiledOnMacOS(program(3));
  expect([wrongSignature(repaired.bytes), repaired.mode]).toEqual([null, 0o700]);

  const valid = signed(program(3), "a.out");
  expect((await compiledOnMacOS(valid)).bytes).toEqual(valid);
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
