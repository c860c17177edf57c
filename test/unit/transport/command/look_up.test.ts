import { afterAll, describe, expect, test } from "bun:test";
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { find, lookUp } from "../../../../src/transport/command/look_up.ts";

const home = mkdtempSync(join(tmpdir(), "outbox-look-up-"));
afterAll(() => rmSync(home, { recursive: true }));
for (const directory of ["a", "b", "a/folder"]) mkdirSync(join(home, directory));
for (const [name, mode] of [
  ["a/plain", 0o644],
  ["b/plain", 0o755],
  ["a/tool", 0o755],
  ["b/tool", 0o755],
  ["a/text", 0o644],
] as const) {
  writeFileSync(join(home, name), "#!/bin/sh\n");
  chmodSync(join(home, name), mode);
}
symlinkSync(join(home, "a/tool"), join(home, "b/link"));
symlinkSync(join(home, "nowhere"), join(home, "b/dangling"));

const PATH = `${home}/a:${home}/b/`;
const at = (name: string): string => join(home, name);
const errorOf = (argv0: string, env: Record<string, string> = { PATH }): string | null => {
  const found = lookUp(argv0, env);
  return found.kind === "fault" ? found.error : null;
};

describe("lookUp()", () => {
  test.each([
    ["tool", "a/tool"],
    ["plain", "b/plain"],
    ["link", "b/link"],
  ])(
    "finds %s in the PATH of the given environment, and skips files that are not executable",
    (name, path) => {
      expect(lookUp(name, { PATH })).toEqual({ kind: "found", path: at(path) });
    },
  );
  test("takes a path with a slash as it is", () => {
    expect(lookUp(at("a/tool"), {})).toEqual({ kind: "found", path: at("a/tool") });
  });
  test("names the command and the PATH when nothing is found", () => {
    expect(errorOf("nope")).toContain(`"nope" not found in PATH (${PATH})`);
  });
  test("names the file that it found but may not execute", () => {
    expect(errorOf("text")).toContain(
      `(${PATH}); ${at("a/text")} is not executable by this user (EACCES)`,
    );
    expect(errorOf("folder")).toContain(`(${PATH}); ${at("a/folder")} is not a file`);
  });
  test.each([{}, { PATH: "" }])("uses and names a PATH of its own where none is set: %p", (env) => {
    expect(lookUp("sh", env).kind).toBe("found");
    expect(errorOf("nope", env)).toMatch(/"nope".*\(\/usr\/bin:\/bin,.*default/);
  });
  test("never searches the current directory, or paths relative to it", () => {
    const here = process.cwd();
    process.chdir(home);
    try {
      expect(lookUp("./a/tool", {}).kind).toBe("found"); // there, and could be executed
      expect(errorOf("tool", { PATH: "a" })).toContain("not found in PATH (a)");
      process.chdir("a");
      expect(errorOf("tool", { PATH: "::.:../a" })).toContain("not found in PATH (::.:../a)");
    } finally {
      process.chdir(here);
    }
  });
  test.each([
    ["a/nope", "does not exist (ENOENT)"],
    ["a/tool/x", "does not exist (ENOENT)"],
    ["b/dangling", "does not exist (ENOENT)"],
    ["a/text", "is not executable by this user (EACCES)"],
    ["a/folder", "is not a file"],
  ])("says why %s cannot be started: it %s", (name, why) => {
    expect(errorOf(at(name))).toBe(`${at(name)} ${why}`);
  });
  test.each([
    ["nope", "command nope not found in PATH", null],
    ["text", `${at("a/text")} is not executable`, at("a/text")],
    ["folder", `${at("a/folder")} is not a file`, null],
    [at("a/text"), `${at("a/text")} is not executable`, at("a/text")],
    [at("a/nope"), `${at("a/nope")} does not exist`, null],
  ])(
    "says in a few words why %s cannot be started, and which file a chmod would let start",
    (name, reason, locked) => {
      expect(find(name, { PATH })).toMatchObject({ reason, locked });
    },
  );
  test.each([
    ["#!/nowhere/sh\n", "(ENOENT): /nowhere/sh"],
    ["#! /nowhere/sh -e\n", "(ENOENT): /nowhere/sh"],
    ["#!/bin/sh\r\nexit 0\r\n", "(ENOENT): /bin/sh\\x0d"],
    ["echo hi\n", "#! line (ENOEXEC)"],
    ["", "#! line (ENOEXEC)"],
    ["#!/bin/sh\n", null],
    ["#!/usr/bin/env nowhere\n", null],
    ["\x7fELF\0", null],
  ])("detects from the beginning %j of a file whether it can start: %s", (text, why) => {
    const script = at("a/script");
    writeFileSync(script, text, { mode: 0o755 });
    const error = errorOf(script);
    if (why === null) expect(error).toBeNull();
    else for (const fact of [script, why]) expect(error).toContain(fact);
  });
  test.each(["", "a\0b", "/a\0b"])("refuses the name %p", (name) => {
    expect(errorOf(name)).not.toBeNull();
  });
});
