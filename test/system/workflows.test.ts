/** The files that run CI pass their linters. `scripts/suites/system.ts` runs this. */
import { expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

const ROOT = join(import.meta.dir, "../..");
const WORKFLOWS = readdirSync(join(ROOT, ".github/workflows")).map(
  (name) => `.github/workflows/${name}`,
);

function lint(command: string[], input = ""): { code: number; output: string } {
  const run = Bun.spawnSync(command, { cwd: ROOT, stdin: Buffer.from(input) });
  return { code: run.exitCode, output: run.stdout.toString() + run.stderr.toString() };
}

test.each(WORKFLOWS)("%s passes actionlint", (path) => {
  expect(lint(["actionlint", path])).toEqual({ code: 0, output: "" });
});

test("actionlint finds a misspelled job", () => {
  const text = readFileSync(join(ROOT, ".github/workflows/release.yaml"), "utf8");
  expect(lint(["actionlint", "-"], text.replace("needs: [check", "needs: [chek"))).toEqual({
    code: 1,
    output: expect.stringContaining('"chek"'),
  });
});

test("the shell scripts of CI pass ShellCheck", () => {
  const scripts = [
    ".ci/run",
    "scripts/run.sh",
    "scripts/suites/apt_install.sh",
    "scripts/suites/try_exec.sh",
  ];
  expect(lint(["shellcheck", "--norc", ...scripts])).toEqual({ code: 0, output: "" });
});
