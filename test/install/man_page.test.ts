/** `npm run install:user` installs the executable if it runs, and the man page with it. */
import { expect, test } from "bun:test";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { scripts } from "../../package.json" with { type: "json" };
import { scratch } from "../support/basics.ts";

function install(env: Readonly<Record<string, string>>) {
  const { exitCode, stdout, stderr } = Bun.spawnSync(["sh", "-c", scripts["install:user"]], {
    cwd: join(import.meta.dir, "../.."),
    env: { PATH: process.env["PATH"], ...env },
  });
  return { code: exitCode, stdout: stdout.toString(), stderr: stderr.toString() };
}

test.each([0, 16])("install:user installs the page, and says if man misses it: %d", (manCode) => {
  using home = scratch();
  writeFileSync(home.file("man"), `#!/bin/sh\nexit ${manCode}`, { mode: 0o700 });
  const { stdout, ...rest } = install({
    HOME: home.path,
    PATH: `${home.path}:${process.env["PATH"]}`,
  });
  expect(rest).toEqual({ code: 0, stderr: "" });
  expect(stdout.includes("MANPATH")).toBe(manCode !== 0);
  expect(readFileSync(home.file(".local/share/man/man1/outbox.1"), "utf8")).toStartWith(
    ".TH OUTBOX 1",
  );
});

test("install:user still installs the executable if XDG_DATA_HOME cannot take the page", () => {
  using home = scratch();
  writeFileSync(home.file("data"), "");
  expect(install({ HOME: home.path, XDG_DATA_HOME: home.file("data") })).toMatchObject({
    code: 0,
    stderr: expect.stringContaining("cannot install the man page"),
  });
  expect(existsSync(home.file(".local/bin/outbox"))).toBe(true);
});

test("install:user names BUN_OPTIONS if the executable refuses them, and installs nothing", () => {
  using home = scratch();
  expect(install({ HOME: home.path, BUN_OPTIONS: "--install=fallback" })).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("unset BUN_OPTIONS"),
  });
  expect(existsSync(home.file(".local/bin/outbox"))).toBe(false);
});
