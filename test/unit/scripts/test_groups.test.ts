/** No test is lost between `npm test` and `npm run test:slow`, and CI counts both. */
import { expect, test } from "bun:test";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { groupOf, SLOW } from "../../../scripts/test_groups.ts";
import { scratch } from "../../fixtures/world.ts";

const ROOT = join(import.meta.dir, "../../..");

test("every slow path exists, and a new file is quick", () => {
  expect(SLOW.filter((path) => !existsSync(join(ROOT, "test", path)))).toEqual([]);
  const files = ["test/cli/new.test.ts", "test/crash/new.test.ts", "test/system/new.test.ts"];
  expect(files.map(groupOf)).toEqual(["quick", "slow", "separate"]);
});

const GOOD = 'echo "3 passed, 0 failed"';
const BAD = 'echo "2 passed, 1 failed"; echo "npm error"; exit 1';

test.each([
  [GOOD, GOOD, 0, "6 passed, 0 failed"],
  [BAD, GOOD, 1, "5 passed, 1 failed"],
  [GOOD, BAD, 1, "5 passed, 1 failed"],
  [GOOD, "exit 7", 7, "3 passed, 1 failed"],
])("CI runs both groups: %s; %s", (quick, slow, exitCode, lastLine) => {
  using bin = scratch();
  const npm = `#!/bin/sh\ncase "$*" in test) ${quick};; "run test:slow") ${slow};; esac\n`;
  writeFileSync(bin.file("npm"), npm, { mode: 0o700 });
  const run = Bun.spawnSync(["bash", join(ROOT, ".ci/run")], {
    env: { PATH: `${bin.path}:/usr/bin:/bin`, TMPDIR: bin.path },
  });
  expect([run.exitCode, run.stdout.toString().split("\n").at(-2)]).toEqual([exitCode, lastLine]);
});
