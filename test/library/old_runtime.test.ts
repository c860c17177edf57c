/** The library refuses to load on an old runtime. test/integrations runs the real ones. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { engines } from "../../package.json" with { type: "json" };
import { buildLibrary } from "../../scripts/build/library.ts";
import { scratch } from "../support/basics.ts";

const SOURCES = join(import.meta.dir, "../../src/index.ts");
/** The check alone loads much faster than the library. */
const CHECK = join(import.meta.dir, "../../src/library/runtime.ts");

/** Returns what a program that catches the error prints, after `disguise` has run in it. */
async function load(file: string, disguise: string): Promise<string> {
  const program = `${disguise};
    console.log(await import(${JSON.stringify(file)}).then(() => "loaded", String));`;
  const child = Bun.spawn([process.execPath, "-e", program]);
  const [output, code] = await Promise.all([child.stdout.text(), child.exited]);
  expect(code).toBe(0);
  return output.trim();
}

function loadOnBun(file: string, version: string): Promise<string> {
  return load(file, `Object.defineProperty(process.versions, "bun", { value: "${version}" })`);
}

test("the sources and the build refuse Bun 1.4, and name the fix", async () => {
  using directory = scratch();
  for (const library of [SOURCES, await buildLibrary(directory.path)])
    expect(await loadOnBun(library, "1.4.12")).toBe(
      `Error: outbox needs Bun ${engines.bun}, but this is 1.4.12; upgrade Bun, as with "bun upgrade"`,
    );
});

test.each([
  ["0.8.1", "refused"],
  ["1.4.6-canary.1", "refused"],
  ["1.5.0-canary.1", "loaded"],
  ["1.10.0", "loaded"],
  ["2.0.0", "loaded"],
])("on Bun %s, the library is %s", async (version, result) => {
  expect(await loadOnBun(CHECK, version)).toMatch(result === "loaded" ? /^loaded$/ : /upgrade Bun/);
});

test("a Node without Promise.withResolvers is refused with the fix", async () => {
  expect(await load(CHECK, "delete Promise.withResolvers")).toBe(
    `Error: outbox needs Node ${engines.node}, but this is ${process.version}; upgrade Node`,
  );
});
