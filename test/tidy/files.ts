/** Applies rules to the files of the repository. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { complaints, type Rule } from "./rules.ts";

const root = join(import.meta.dir, "../..");

/** Every file of ours that is text, by its path from the root. */
export const FILES: ReadonlyMap<string, string> = new Map(
  [
    ...new Bun.Glob("**/*.{ts,tsx,css,html,js,mjs,sh,sql,md,json,toml,yaml}").scanSync({
      cwd: root,
      dot: true,
    }),
    ".ci/run",
    ".npmrc",
    "LICENSE",
  ]
    .filter((path) => !/^(dist|coverage|\.git)\/|\bnode_modules\//.test(path))
    .map((path) => [path, readFileSync(join(root, path), "utf8")]),
);

/** Declares the tests that each rule holds, and that it can fail. */
export function testRules(rules: readonly Rule[]): void {
  // These only compute, one of them for many seconds. A time limit would just test the machine.
  test.each(rules)(
    "$says",
    (rule) => {
      expect([...FILES].flatMap(([path, text]) => complaints(rule, path, text))).toEqual([]);
    },
    Infinity,
  );

  test.each(rules)("a file that breaks the rule is caught: $says", (rule) => {
    for (const [path, text] of rule.bad)
      expect({ text, caught: complaints(rule, path, text).length > 0 }).toEqual({
        text,
        caught: true,
      });
    for (const [path, text] of rule.good ?? []) expect(complaints(rule, path, text)).toEqual([]);
  });
}
