/** No test is lost between `npm test` and `npm run test:slow`. */
import { expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { testFiles } from "../../../../scripts/suites/steps.ts";
import { groupOf, MUTATIONS, runsIn, SLOW } from "../../../../scripts/suites/test_groups.ts";

const ROOT = join(import.meta.dir, "../../../..");

test("every slow path exists, and a new file is quick", () => {
  expect([...SLOW, ...MUTATIONS].filter((path) => !existsSync(join(ROOT, "test", path)))).toEqual(
    [],
  );
  const files = ["test/cli/new.test.ts", "test/crash/new.test.ts", "test/system/new.test.ts"];
  expect(files.map(groupOf)).toEqual(["quick", "slow", "separate"]);
});

test.each([
  ["cli/backup/integrity", ["quick", "slow"]],
  ["planted_texts", ["quick"]],
  ["store/claim_paths", ["slow"]],
  ["store/planted/found", ["mutations"]],
])("%s runs in %j", (name, expected) => {
  const groups = ["quick", "slow", "mutations"] as const;
  expect(groups.filter((group) => runsIn(group, `test/${name}.test.ts`))).toEqual(expected);
});

test("no helper shortens a matrix, because its tests would never run whole", () => {
  const helpers = testFiles("test/**/*.ts").filter((file) => !file.endsWith(".test.ts"));
  const shortens = (file: string) => readFileSync(join(ROOT, file), "utf8").includes('/matrix.ts"');
  expect(helpers.filter(shortens)).toEqual([]);
});
