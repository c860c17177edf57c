/** No test is lost between `npm test` and `npm run test:slow`. */
import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { groupOf, SLOW } from "../../../scripts/test_groups.ts";

const ROOT = join(import.meta.dir, "../../..");

test("every slow path exists, and a new file is quick", () => {
  expect(SLOW.filter((path) => !existsSync(join(ROOT, "test", path)))).toEqual([]);
  const files = ["test/cli/new.test.ts", "test/crash/new.test.ts", "test/system/new.test.ts"];
  expect(files.map(groupOf)).toEqual(["quick", "slow", "separate"]);
});
