/** What GitHub runs is what anybody can run. */
import { expect, test } from "bun:test";
import { chmodSync, cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { scripts, version } from "../../../../package.json" with { type: "json" };
import { scratch } from "../../../fixtures/world.ts";

const ROOT = join(import.meta.dir, "../../../..");

interface Workflow {
  readonly jobs: Readonly<
    Record<string, { readonly steps: readonly { readonly uses?: string; readonly run?: string }[] }>
  >;
}

test.each(["check", "release"])(
  "the workflow %s calls scripts of this repository, and nothing else",
  (name) => {
    const text = readFileSync(join(ROOT, `.github/workflows/${name}.yaml`), "utf8");
    const { jobs } = Bun.YAML.parse(text) as Workflow;
    for (const { uses, run } of Object.values(jobs).flatMap(({ steps }) => steps)) {
      if (run === undefined) expect(uses).toStartWith("actions/checkout@");
      else if (run.startsWith("npm "))
        expect(scripts).toHaveProperty([run.split(" ").at(-1) ?? ""]);
      else
        expect({ run, there: existsSync(join(ROOT, run.replace(/^sh /, ""))) }).toEqual({
          run,
          there: true,
        });
    }
  },
);

test("a release is published at the tag of its version, if its files are whole", () => {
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
