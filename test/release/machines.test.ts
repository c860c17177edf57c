/** The programs for other machines do the main job, as far as this one can be another. */
import { afterAll, expect, test } from "bun:test";
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { version } from "../../package.json" with { type: "json" };
import { fileOf, TARGETS } from "../../scripts/release/targets.ts";
import { wrongSignature } from "../../scripts/build/mach_o.ts";

const RELEASE = join(import.meta.dir, "../../dist/release");
const place = mkdtempSync(join(tmpdir(), "outbox-machines-"));
afterAll(() => rmSync(place, { recursive: true }));

function unpacked(name: string): Uint8Array {
  return Bun.gunzipSync(readFileSync(join(RELEASE, `outbox-${name}.gz`)));
}

/** The libraries that a program for musl finds at Alpine, made of those of this machine. */
function muslLibraries(): string {
  const directory = join(place, "musl");
  mkdirSync(directory);
  const shim = join(directory, "ld-linux-x86-64.so.2");
  const source = join(import.meta.dir, "musl.c");
  const run = (...command: readonly string[]): void =>
    expect(Bun.spawnSync([...command]).exitCode).toBe(0);
  run("gcc", "-shared", "-fPIC", "-nostdlib", "-o", shim, source);
  for (const name of ["libstdc++.so.6", "libgcc_s.so.1"])
    run("cp", "-L", `/usr/lib/x86_64-linux-gnu/${name}`, directory);
  return directory;
}

test.each([
  ["linux-x64", "on a processor of 2008", () => ["qemu-x86_64", "-cpu", "Nehalem"]],
  ["linux-x64-musl", "under musl's loader", () => ["env", `LD_LIBRARY_PATH=${muslLibraries()}`]],
  ["linux-arm64", "emulated", () => ["qemu-aarch64", "-L", "/usr/aarch64-linux-gnu"]],
] as const)("%s delivers a message, %s", async (name, _, emulator) => {
  const program = join(place, name);
  writeFileSync(program, unpacked(name), { mode: 0o755 });
  const home = mkdtempSync(join(place, "home-"));
  mkdirSync(join(home, ".config/outbox"), { recursive: true, mode: 0o700 });
  const settings = `dispatch: { notify_template: [sh, -c, 'cat >> "$HOME/delivered"'] }`;
  writeFileSync(join(home, ".config/outbox/settings.yaml"), settings, { mode: 0o600 });
  chmodSync(place, 0o700);
  const command = [...emulator(), program];
  const outbox = (...args: readonly string[]): string => {
    const run = Bun.spawnSync([...command, ...args], {
      cwd: home,
      env: { HOME: home, PATH: "/usr/bin:/bin" },
      stdin: "ignore",
      stderr: "pipe",
    });
    expect({ args, code: run.exitCode, stderr: run.stderr.toString() }).toEqual({
      args,
      code: 0,
      stderr: "",
    });
    return run.stdout.toString();
  };
  expect(JSON.parse(outbox("version", "--json"))).toMatchObject({ version });
  const enqueue = ["enqueue", "--kind", "build", "--to", "me", "--text"];
  outbox(...enqueue, "first");
  expect(JSON.parse(outbox("run", "--once", "--json"))).toMatchObject({ delivered: 1 });

  // A commit of another process wakes a runner that stays.
  const runner = Bun.spawn([...command, "run"], {
    cwd: home,
    env: { HOME: home, PATH: "/usr/bin:/bin" },
    stdio: ["ignore", "ignore", "pipe"],
  });
  outbox(...enqueue, "second");
  const log = runner.stderr.getReader();
  expect(Buffer.from((await log.read()).value ?? []).toString()).toContain("delivered");
  runner.kill("SIGTERM");
  expect(await runner.exited).toBe(0);
  expect(readFileSync(join(home, "delivered"), "utf8")).toMatch(/first[^]*second/);
});

test.each(TARGETS.filter(({ system }) => system === "macos").map(({ name }) => name))(
  "%s has a signature that macOS accepts",
  (name) => {
    expect(wrongSignature(unpacked(name))).toBeNull();
  },
);

test("every file is what SHA256SUMS says", () => {
  const run = Bun.spawnSync(["sha256sum", "--check", "--strict", "SHA256SUMS"], { cwd: RELEASE });
  expect(run.exitCode).toBe(0);
  for (const target of TARGETS) expect(run.stdout.toString()).toContain(`${fileOf(target)}: OK`);
});
