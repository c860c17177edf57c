/** What GitHub runs is what anybody can run. */
import { expect, test } from "bun:test";
import { chmodSync, cpSync, existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { scripts, version } from "../../../../package.json" with { type: "json" };
import { commandsOf, jobsOf } from "../../../fixtures/workflows.ts";
import { scratch } from "../../../support/basics.ts";

const ROOT = join(import.meta.dir, "../../../..");

/** These prepare a machine, or carry files between jobs. */
const ACTIONS =
  /^(?:actions\/(?:checkout|setup-node|(?:up|down)load-artifact)|mamba-org\/setup-micromamba)@/;
const PREPARATIONS = ["chown -R root:root .", "brew install tmux", "sudo rm /usr/bin/ps"];

test.each(["check", "release"])(
  "the workflow %s prepares its machines, and otherwise calls only scripts of this repository",
  (name) => {
    const jobs = Object.values(jobsOf(name));
    for (const { uses } of jobs.flatMap(({ steps }) => steps ?? []))
      if (uses !== undefined) expect(uses).toMatch(ACTIONS);
    for (const run of jobs.flatMap(commandsOf).filter((line) => !PREPARATIONS.includes(line))) {
      const [program, ...words] = run.split(" ").filter((word) => word !== "run");
      if (program === "npm") expect(Object.keys(scripts)).toContainValues(words);
      else expect([run, existsSync(join(ROOT, run.replace(/^sh /, "")))]).toEqual([run, true]);
    }
  },
);

test("a release is published only after every suite, test:integrations, test:long and test:release", () => {
  const { publish, ...others } = jobsOf("release");
  expect(commandsOf(publish)).toEqual(["sh scripts/release/publish.sh"]);
  expect(publish?.needs).toEqual(Object.keys(others));
  expect(others["check"]?.uses).toBe("./.github/workflows/check.yaml");
  expect(commandsOf(others["integrations"]).at(-1)).toBe("npm run test:integrations");
  expect(commandsOf(others["long"]).at(-1)).toBe("npm run test:long");
  expect(commandsOf(others["build"]).slice(-2)).toEqual([
    "npm run release",
    "npm run test:release",
  ]);
});

test("a release is published at the tag of its version, if its files are intact", () => {
  using place = scratch();
  mkdirSync(place.file("scripts/release"), { recursive: true });
  mkdirSync(place.file("dist/release"), { recursive: true });
  cpSync(join(ROOT, "scripts/release/publish.sh"), place.file("scripts/release/publish.sh"));
  cpSync(join(ROOT, "package.json"), place.file("package.json"));
  writeFileSync(place.file("dist/release/a"), "a");
  const sum = new Bun.CryptoHasher("sha256").update("a").digest("hex");
  writeFileSync(place.file("dist/release/SHA256SUMS"), `${sum}  a\n`);
  writeFileSync(place.file("gh"), '#!/bin/sh\necho "$*"\n');
  chmodSync(place.file("gh"), 0o755);
  const publish = (tag: string): string => {
    const run = Bun.spawnSync(["sh", "scripts/release/publish.sh"], {
      cwd: place.path,
      env: { PATH: `${place.path}:/usr/bin:/bin`, GITHUB_REF_NAME: tag },
      stderr: "pipe",
    });
    return run.exitCode === 0 ? run.stdout.toString() : run.stderr.toString();
  };
  expect(publish(`v${version}`)).toBe(
    `release create v${version} --verify-tag --title outbox ${version} --notes-file dist/release/NOTES.md dist/release/SHA256SUMS dist/release/a\n`,
  );
  expect(publish("v0.0.1")).toContain("the tag is v0.0.1, and package.json says");
  writeFileSync(place.file("dist/release/a"), "b");
  expect(publish(`v${version}`)).toContain("did NOT match");
});
