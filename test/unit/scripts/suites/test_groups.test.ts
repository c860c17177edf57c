/** No test is lost between `npm test`, `test:slow` and `test:long`, and the first two share none. */
import { expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { testFiles } from "../../../../scripts/suites/steps.ts";
import {
  groupOf,
  hasLongCases,
  hasRareCases,
  MUTATIONS,
  SLOW,
} from "../../../../scripts/suites/test_groups.ts";
import { scratch } from "../../../support/basics.ts";

const ROOT = join(import.meta.dir, "../../../..");

test("every slow path exists, and a new file is quick", () => {
  expect([...SLOW, ...MUTATIONS].filter((path) => !existsSync(join(ROOT, "test", path)))).toEqual(
    [],
  );
  const files = ["test/cli/new.test.ts", "test/crash/new.test.ts", "test/system/new.test.ts"];
  expect(files.map(groupOf)).toEqual(["quick", "slow", "separate"]);
});

test.each([
  ["cli/backup/integrity", "quick", true, false],
  ["planted_texts", "quick", false, false],
  ["cli/status/withdrawn", "slow", false, true],
  ["store/open", "slow", false, false],
  ["store/planted/found", "mutations", false, false],
])("%s is %s; rare cases: %p, long cases: %p", (name, ...expected) => {
  const file = `test/${name}.test.ts`;
  expect([groupOf(file), hasRareCases(file), hasLongCases(file)]).toEqual(expected);
});

const textOf = (file: string): string => readFileSync(join(ROOT, file), "utf8");

test("no helper leaves tests to another suite, because that suite would never run them", () => {
  const helpers = testFiles("test/**/*.ts").filter((file) => !file.endsWith(".test.ts"));
  const shortening = helpers.filter((file) => /\/(?:matrix|long)\.ts"/.test(textOf(file)));
  // `test:long` names this one.
  expect(shortening).toEqual(["test/compatibility/outages/compare.ts"]);
});

test("test:long can run every file that leaves tests to it", () => {
  const files = testFiles("test/**/*.test.ts").filter(hasLongCases);
  expect(files.filter((file) => /^test\/(?:release|integrations|agents)\//.test(file))).toEqual([]);
});

test("no file with rare cases takes `test` from Bun, which both suites would run", () => {
  const files = testFiles("test/**/*.test.ts").filter(hasRareCases);
  const repeats = (file: string) => /test[^}]*\} from "bun:test"/.test(textOf(file));
  expect(files.filter(repeats)).toEqual([]);
});

/** Runs a file with tests of each sort, and returns the titles of those that have run. */
async function titlesWith(env: Record<string, string>): Promise<string> {
  using dir = scratch();
  const [matrix, long] = ["matrix", "long"].map((name) => join(ROOT, "test/support", name));
  const file = `
    import { ordinaryIf, rareTest, test, testMatrix } from "${matrix}";
    import { onceOnPostgres, sample, scaled } from "${long}";
    const says = (title) => [title, () => console.log(title)];
    test(...says("ordinary"));
    rareTest(...says("rare"));
    testMatrix(1, ["first", "second"])("%s", (row) => console.log(row));
    for (const round of ["yes", "no"]) ordinaryIf(round === "yes")(...says(round));
    for (const row of sample(1, ["a", "b"])) test(...says(row + scaled(20)));
    for (const engine of process.env.ENGINES?.split(",") ?? []) {
      const scenario = onceOnPostgres(engine);
      for (const n of [1, 2]) scenario(...says(engine + n));
    }`;
  await Bun.write(dir.file("a.test.ts"), file);
  const child = Bun.spawn([process.execPath, "test"], { cwd: dir.path, env, stderr: "ignore" });
  return (await child.stdout.text()).trim().split("\n").slice(1).join(" ");
}

test.each([
  [{ TEST_CASES: "ordinary" }, "ordinary first yes a2"],
  [{ TEST_CASES: "rare" }, "rare second no"],
  [
    { ENGINES: "sqlite,postgres" },
    "ordinary rare first second yes no a2 sqlite1 sqlite2 postgres1",
  ],
  [
    { ENGINES: "postgres", TEST_LONG: "1" },
    "ordinary rare first second yes no a20 b20 postgres1 postgres2",
  ],
])("with %j, these tests run: %s", async (env, titles) => {
  expect(await titlesWith(env)).toBe(titles);
});
