/** Each text of a release, read by the tool that it is for. */
import { expect, test } from "bun:test";
import { chmodSync, cpSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { version } from "../../package.json" with { type: "json" };
import { hostClock } from "../../src/platform/host.ts";
import { scratch } from "../support/basics.ts";

const RELEASE = join(import.meta.dir, "../../dist/release");
const sums = new Map(
  readFileSync(join(RELEASE, "SHA256SUMS"), "utf8")
    .trimEnd()
    .split("\n")
    .map((line) => [line.slice(66), line.slice(0, 64)]),
);

function run(
  command: readonly string[],
  cwd = RELEASE,
): { readonly code: number; readonly text: string } {
  const child = Bun.spawnSync([...command], { cwd, stdin: "ignore", stderr: "pipe" });
  return { code: child.exitCode, text: child.stdout.toString() + child.stderr.toString() };
}

test("dpkg installs the Debian package and removes it", () => {
  using root = scratch();
  mkdirSync(root.file("var/lib/dpkg/updates"), { recursive: true });
  mkdirSync(root.file("var/lib/dpkg/info"));
  writeFileSync(root.file("var/lib/dpkg/status"), "");
  // It needs nothing but the C library, which an empty system does not have.
  const dpkg = ["dpkg", `--root=${root.path}`, "--force-depends"];
  expect(run([...dpkg, "--install", `outbox_${version}_amd64.deb`]).code).toBe(0);
  expect(run([root.file("usr/bin/outbox"), "version"]).text).toBe(`outbox ${version}\n`);
  expect(run([...dpkg, "--verify", "outbox"])).toEqual({ code: 0, text: "" });
  expect(run([...dpkg, "--remove", "outbox"]).code).toBe(0);
  expect(() => statSync(root.file("usr"))).toThrow("ENOENT");
});

test("the formula gives each machine its own file, and is sound Ruby", () => {
  const { code, text } = run(["ruby", "-w", join(import.meta.dir, "formula.rb"), "outbox.rb"]);
  const file = (where: string, name: string): string => `${where} ${name} ${sums.get(name)}\n`;
  expect({ code, text }).toEqual({
    code: 0,
    text:
      file("macos-x64", "outbox-macos-x64.gz") +
      file("macos-arm64", "outbox-macos-arm64.gz") +
      file("linux-x64", "outbox-linux-x64.gz") +
      file("linux-arm64", "outbox-linux-arm64.gz") +
      file("manual", "outbox.1"),
  });
});

test("man has no warning about the manual except for long lines", () => {
  expect(run(["mandoc", "-T", "lint", "-W", "warning", "outbox.1"])).toEqual({ code: 0, text: "" });
});

/** The lines of a RUN of the container file, for a shell. */
function step(name: string): string {
  const steps = readFileSync(join(RELEASE, "Containerfile"), "utf8").split(/\n(?=[A-Z]+ )/);
  return steps.find((each) => each.startsWith(`RUN ${name}`))?.slice(4) ?? "";
}

test("the container file unpacks an archive with the right checksum, and refuses any other", () => {
  using root = scratch();
  for (const name of ["outbox-linux-x64.gz", "outbox-linux-arm64.gz"])
    cpSync(join(RELEASE, name), root.file(name));
  // `/` of the image is a directory here.
  const script = step("case")
    .replaceAll('"/$file"', '"$file"')
    .replaceAll("  /$file", "  $file")
    .replaceAll("/outbox", "./outbox");
  const build = (): number =>
    run(["env", "TARGETARCH=amd64", "dash", "-ec", script], root.path).code;
  expect(build()).toBe(0);
  expect(run([root.file("outbox"), "version"]).text).toBe(`outbox ${version}\n`);
  writeFileSync(root.file("outbox-linux-x64.gz"), "x");
  expect(build()).not.toBe(0);
});

/** What is left of a program by this name: one letter for each process, Z for one that has ended. */
function statesOf(name: string): string {
  return run(["ps", "-C", name, "-o", "stat="]).text.replaceAll(/(.).*\n/g, "$1");
}

test.each([
  ["tini, as in the container, waits for what a command leaves behind", ["tini", "--"], ""],
  ["without it that stays as a zombie", [], "Z"],
])("%s", async (_, first, left) => {
  using home = scratch();
  chmodSync(home.path, 0o700);
  const name = `left-${process.pid}-${first.length}`;
  cpSync("/bin/sleep", home.file(name));
  const template = `[sh, -c, '${home.file(name)} 600 & exit 0']`;
  writeFileSync(home.file("a.yaml"), `dispatch: { notify_template: ${template} }\n`, {
    mode: 0o600,
  });
  const program = home.file("outbox");
  writeFileSync(program, Bun.gunzipSync(readFileSync(join(RELEASE, "outbox-linux-x64.gz"))), {
    mode: 0o755,
  });
  const args = ["--config", home.file("a.yaml"), "--db", home.file("a.db")];
  expect(run([program, "enqueue", ...args, "--kind", "a", "--to", "b"]).code).toBe(0);
  const namespace = ["unshare", "--pid", "--kill-child", "--fork", "--mount-proc"];
  const runner = Bun.spawn([...namespace, ...first, program, "run", ...args], {
    stdio: ["ignore", "ignore", "pipe"],
  });
  const log = runner.stderr.getReader();
  expect(Buffer.from((await log.read()).value ?? []).toString()).toContain("delivered");
  while (statesOf(name) !== "S") await hostClock.sleep(20);

  expect(run(["pkill", "--exact", name]).code).toBe(0);
  while (statesOf(name) !== left) await hostClock.sleep(20);
  runner.kill("SIGKILL");
  await runner.exited;
});

test.each(["outbox", "outbox-library"])("Bun and Node import the released %s package", (name) => {
  using project = scratch();
  writeFileSync(project.file("package.json"), '{ "name": "shop", "type": "module" }');
  const archive = join(RELEASE, `${name}-${version}.tgz`);
  expect(statSync(archive).size).toBeLessThan(name === "outbox" ? 3_000_000 : 2_000_000);
  expect(run([process.execPath, "add", archive], project.path).code).toBe(0);
  writeFileSync(
    project.file("a.mjs"),
    'import { OutboxClient } from "outbox";\nconsole.log(typeof OutboxClient);\n',
  );
  expect(run([process.execPath, "a.mjs"], project.path).text).toBe("function\n");
  expect(run(["node", "a.mjs"], project.path).text).toBe("function\n");
});
