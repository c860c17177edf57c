/** From dist/release alone, by a user that no file of this machine knows, without Node. */
import { afterAll, describe, expect, test } from "bun:test";
import {
  chmodSync,
  chownSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { hostClock } from "../../src/platform/host.ts";

const UID = 54_321;

/** All that install.sh may need. */
const TOOLS =
  "sh cat chmod cp dirname gzip ldd mkdir mktemp mv readlink rm rmdir sed sha256sum tr uname".split(
    " ",
  );

/** What a new user can read: the release, and a few commands for each shell. */
const shells = mkdtempSync(join(tmpdir(), "outbox-shells-"));
chmodSync(shells, 0o755);
const RELEASE = join(shells, "release");
mkdirSync(RELEASE);
for (const name of [
  "install.sh",
  "SHA256SUMS",
  "outbox-linux-x64.gz",
  "outbox.1",
  "LICENSE",
  "THIRD-PARTY-LICENSES.txt",
])
  copyFileSync(join(import.meta.dir, "../../dist/release", name), join(RELEASE, name));
for (const shell of ["dash", "bash", "busybox"]) {
  const directory = join(shells, shell);
  mkdirSync(directory);
  const busybox = Bun.which("busybox") ?? "";
  if (shell === "busybox") Bun.spawnSync([busybox, "--install", "-s", directory]);
  else
    for (const name of [...TOOLS, "curl"])
      symlinkSync(Bun.which(name === "sh" ? shell : name) ?? "", join(directory, name));
}
afterAll(() => rmSync(shells, { recursive: true }));

class User implements Disposable {
  readonly home = mkdtempSync(join(tmpdir(), "outbox-user-"));
  readonly #path: string;

  constructor(shell: string) {
    this.#path = join(shells, shell);
    chownSync(this.home, UID, UID);
  }

  command(line: string): string[] {
    const path = `${join(this.home, ".local/bin")}:${this.#path}`;
    const user = ["--reuid", String(UID), "--regid", String(UID), "--clear-groups"];
    const env = ["env", "-i", `HOME=${this.home}`, `PATH=${path}`];
    return ["setpriv", ...user, ...env, join(this.#path, "sh"), "-c", line];
  }

  sh(line: string): { readonly code: number | null; readonly text: string } {
    const run = Bun.spawnSync(this.command(`exec 2>&1\n${line}`), { cwd: "/", stdin: "ignore" });
    return { code: run.exitCode, text: run.stdout.toString().replaceAll(this.home, "~") };
  }

  /** What its command was given, all together. */
  delivered(): string {
    const file = join(this.home, "delivered");
    return existsSync(file) ? readFileSync(file, "utf8") : "";
  }

  [Symbol.dispose](): void {
    rmSync(this.home, { recursive: true, force: true });
  }
}

const until = async (condition: () => boolean): Promise<void> => {
  while (!condition()) await hostClock.sleep(20);
};

describe.each(["dash", "bash", "busybox"])("with nothing but %s and a few tools", (shell) => {
  test("it installs, delivers a first message, updates under an active runner, and uninstalls", async () => {
    using user = new User(shell);
    expect(user.sh("command -v node").text).toBe("");
    const installed = user.sh(`sh ${RELEASE}/install.sh --from ${RELEASE}`);
    expect(installed).toEqual({
      code: 0,
      text: expect.stringMatching(/^Installed outbox \S+ to .*\nNext: outbox init\n$/) as string,
    });
    const settings = `dispatch: { notify_template: [sh, -c, 'cat >> "$HOME/delivered"'] }`;
    const file = join(user.home, "settings.yaml");
    writeFileSync(file, settings, { mode: 0o600 });
    chownSync(file, UID, UID);
    expect(user.sh("outbox init && mv ~/settings.yaml ~/.config/outbox/settings.yaml").code).toBe(
      0,
    );
    const enqueue = "outbox enqueue --kind build --to me --text";
    expect(user.sh(`${enqueue} first && outbox run --once`)).toEqual({
      code: 0,
      text: expect.stringMatching(/^[0-9a-f]{32}\n$/) as string,
    });
    expect(user.delivered()).toContain("first");

    const runner = Bun.spawn(user.command("exec outbox run"), {
      cwd: "/",
      stdio: ["ignore", "ignore", "ignore"],
    });
    expect(user.sh(`${enqueue} second`).code).toBe(0);
    await until(() => user.delivered().includes("second"));
    const updated = user.sh(`sh ${RELEASE}/install.sh --from ${RELEASE}`).text;
    expect(updated).toContain("replacing outbox");
    expect(updated).toContain(`kill ${runner.pid} `);
    expect(user.sh(`${enqueue} third`).code).toBe(0);
    await until(() => user.delivered().includes("third"));
    runner.kill("SIGTERM");
    expect(await runner.exited).toBe(0);

    expect(user.sh(`sh ${RELEASE}/install.sh --uninstall --everything`).code).toBe(0);
    const left = [...new Bun.Glob("**/*").scanSync({ cwd: user.home, dot: true })];
    expect(left).toEqual(["delivered"]);
  });
});

test.each(["dash", "busybox"])(
  "it installs from a URL with the download tool that %s has",
  async (shell) => {
    using server = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      fetch: ({ url }) => new Response(Bun.file(join(RELEASE, new URL(url).pathname))),
    });
    using user = new User(shell);
    const line = `sh ${RELEASE}/install.sh --from http://127.0.0.1:${server.port}`;
    const child = Bun.spawn(user.command(line), { cwd: "/", stdout: "pipe", stderr: "pipe" });
    const said = await child.stdout.text();
    expect({ code: await child.exited, stderr: await child.stderr.text() }).toEqual({
      code: 0,
      stderr: expect.any(String) as string,
    });
    expect(said).toContain("/.local/bin/outbox");
  },
);

test("a full disk leaves the old installation, and no other file", () => {
  using user = new User("dash");
  const bin = join(user.home, ".local/bin");
  mkdirSync(bin, { recursive: true });
  const mount = ["mount", "-t", "tmpfs", "-o", `size=120m,uid=${UID},mode=700`, "tmpfs", bin];
  expect(Bun.spawnSync(mount).exitCode).toBe(0);
  try {
    writeFileSync(join(bin, "outbox"), "#!/bin/sh\necho mine\n", { mode: 0o755 });
    const { code, text } = user.sh(`sh ${RELEASE}/install.sh --from ${RELEASE}`);
    expect({ code, text }).toEqual({
      code: 1,
      text: expect.stringContaining("160 MB") as string,
    });
    expect(readdirSync(bin)).toEqual(["outbox"]);
    expect(user.sh("outbox").text).toBe("mine\n");
  } finally {
    Bun.spawnSync(["umount", bin]);
  }
});
