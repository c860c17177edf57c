/** The bundle does not depend on the path of the checkout. */
import { expect, test } from "bun:test";
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { bundledPackages } from "../../../../scripts/release/licences.ts";
import { scratch } from "../../../support/basics.ts";

const root = join(import.meta.dir, "../../../..");

test("the program is the same wherever it is built", async () => {
  using elsewhere = scratch();
  const packages = (await bundledPackages()).map((name) => `node_modules/${name}`);
  for (const name of ["src", "bunfig.toml", "package.json", "tsconfig.json", ...packages])
    cpSync(join(root, name), elsewhere.file(name), { recursive: true });
  const build = (directory: string, out: string): readonly string[] => {
    const flags = ["--target=bun", "--format=esm", "--splitting", "--minify"];
    const command = [process.execPath, "build", "src/main.ts", ...flags, `--outdir=${out}`];
    expect(Bun.spawnSync(command, { cwd: directory }).exitCode).toBe(0);
    const sum = (name: string): string => `${name} ${Bun.hash(readFileSync(join(out, name)))}`;
    return [...new Bun.Glob("**").scanSync(out)].toSorted().map(sum);
  };
  expect(build(elsewhere.path, elsewhere.file("there"))).toEqual(
    build(root, elsewhere.file("here")),
  );
});
