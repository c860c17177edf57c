/**
 * Runs scripts/release/install.sh in a home of its own. `npm run test:release` tries the files in
 * dist/release with each shell, a full disk and other machines.
 */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Newcomer, standIn, writeRelease } from "../fixtures/release.ts";
import { BINARY } from "../support/home.ts";
import { until } from "../support/workstation.ts";

/** The tests write and read the whole program several times, which is slow on a busy disk. */
setDefaultTimeout(180_000);

const BROUGHT = [
  ".local/bin/outbox",
  ".local/share/doc/outbox/LICENSE",
  ".local/share/doc/outbox/THIRD-PARTY-LICENSES.txt",
  ".local/share/man/man1/outbox.1",
];

test("installs without root or Node, delivers, is updated under an active runner, and is uninstalled", async () => {
  using me = new Newcomer();
  writeRelease(me.folder, readFileSync(BINARY));
  expect(me.install("--from downloads")).toEqual({
    code: 0,
    stderr: "",
    stdout: expect.stringMatching(/~\/\.local\/bin\/outbox\n[^]*PATH=[^]*outbox init\n$/) as string,
  });
  expect(me.files()).toEqual(BROUGHT);

  const env = { PATH: `${join(me.home, ".local/bin")}:/usr/bin:/bin` };
  const settings = join(me.home, ".config/outbox/settings.yaml");
  mkdirSync(join(settings, ".."), { recursive: true, mode: 0o700 });
  const template = "[sh, -c, 'cat >> \"$HOME/delivered\"']";
  writeFileSync(settings, `dispatch: { notify_template: ${template} }\n`, { mode: 0o600 });
  const enqueue = "outbox enqueue --kind build --to me --text";
  expect(me.sh(`${enqueue} first && outbox run --once`, env).code).toBe(0);
  expect(me.read("delivered")).toContain("first");

  const child = Bun.spawn([me.program, "run"], {
    cwd: me.home,
    env: me.env(env),
    stdio: ["ignore", "ignore", "ignore"],
  });
  try {
    expect(me.sh(`${enqueue} second`, env).code).toBe(0);
    await until(() => me.read("delivered")?.includes("second") === true);
    const updated = me.install("--from downloads", env);
    expect(updated.stdout).toMatch(/replacing outbox \d/);
    expect(updated.stdout).not.toContain("migrated");
    expect(updated.stdout).toMatch(new RegExp(`kill ${child.pid}\\b|systemctl`));
    expect(me.sh(`${enqueue} third`, env).code).toBe(0);
    await until(() => me.read("delivered")?.includes("third") === true);
    writeRelease(me.folder, standIn("99.0.0", 99));
    const newer = me.install("--from downloads", env).stdout;
    expect(newer).toContain("migrated");
    expect(newer).toMatch(new RegExp(`kill ${child.pid}\\b|systemctl`));
    expect(me.install("--uninstall --everything", env).stderr).toMatch(
      new RegExp(`runner.* kill ${child.pid}\n$`),
    );
  } finally {
    child.kill("SIGTERM");
  }
  expect(await child.exited).toBe(0);

  const gone = me.install("--uninstall");
  expect(gone.stdout).toContain("Kept ~/.local/state/outbox\n");
  expect(me.files()).toEqual([
    ".config/outbox/settings.yaml",
    expect.stringContaining(".local/state/outbox/last-valid-defaults/"),
    ".local/state/outbox/outbox.db",
    "delivered",
  ]);
  expect(me.install("--uninstall --everything").code).toBe(0);
  expect(me.files()).toEqual(["delivered"]);
});

describe("an update keeps the installed program", () => {
  /** Makes a user who has version 1, and version 2 in `downloads`. */
  function owner(): Newcomer {
    const me = new Newcomer();
    writeRelease(me.folder, standIn("1.0.0"));
    expect(me.install("--from downloads").code).toBe(0);
    writeRelease(me.folder, standIn("2.0.0"));
    return me;
  }

  test.each([
    [
      "when a file has another checksum",
      (me: Newcomer) => appendFileSync(join(me.folder, "outbox-linux-x64.gz"), "x"),
      "--from downloads",
      /checksum.* outbox-\S+ .*~\/downloads/,
    ],
    [
      "when the disk is full",
      (me: Newcomer) => writeRelease(me.folder, `${standIn("2.0.0")}#${" ".repeat(9_000_000)}`),
      "--from downloads",
      /unpack.*~\/\.local\/bin.*space/,
    ],
    [
      "when the new one does not start",
      (me: Newcomer) => writeRelease(me.folder, "#!/bin/sh\necho 'no libstdc++'; exit 127\n"),
      "--from downloads",
      /: no libstdc\+\+; /,
    ],
    [
      "when a file is missing",
      (me: Newcomer) => me.sh("rm downloads/outbox.1"),
      "--from downloads",
      /copy outbox\.1 .*~\/downloads/,
    ],
    [
      "without a network",
      () => undefined,
      "--from http://127.0.0.1:8000/releases",
      /SHA256SUMS.*network/,
    ],
    [
      "when others could change what is fetched",
      () => undefined,
      "--from http://releases.invalid",
      /http:\/\/releases\.invalid.*https/,
    ],
    [
      "when a host name only starts with localhost",
      () => undefined,
      "--from http://localhost.invalid",
      /insecure/,
    ],
    [
      "when localhost is the URL's user name",
      () => undefined,
      "--from http://localhost:1@releases.invalid",
      /insecure/,
    ],
    ["when nobody has said where releases lie", () => undefined, "", /release.*--from/],
  ] as const)("%s", (_, prepare, args, said) => {
    using me = owner();
    prepare(me);
    // A curl that always fails keeps these cases off the network.
    expect(
      me.sh("mkdir bin && printf '#!/bin/sh\\nexit 7\\n' > bin/curl && chmod +x bin/curl").code,
    ).toBe(0);
    const before = me.files();
    // The limit of 4 MB (8,000 blocks) for each file has the same effect on gzip as a full disk.
    const { code, stderr } = me.sh(`ulimit -f 8000; PATH="$HOME/bin:$PATH" sh '${SCRIPT}' ${args}`);
    expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringMatching(said) as string });
    expect(me.files()).toEqual(before);
    expect(me.sh(".local/bin/outbox version").stdout).toBe("outbox 1.0.0\n");
  });

  test("unless the download is intact", () => {
    using me = owner();
    expect(me.install("--from downloads").code).toBe(0);
    expect(me.sh(".local/bin/outbox version").stdout).toBe("outbox 2.0.0\n");
    expect(me.files()).toEqual(BROUGHT);
  });
});

const SCRIPT = join(import.meta.dir, "../../scripts/release/install.sh");

test("the name of a home may have blanks, quotes and backslashes", () => {
  using me = new Newcomer();
  writeRelease(me.folder, standIn("1.0.0"));
  const home = `${me.home}/a\\tb "c" $d 'e`;
  mkdirSync(home);
  const { code, stdout } = me.install("--from downloads", { HOME: home });
  expect(code).toBe(0);
  expect(existsSync(join(home, ".local/bin/outbox"))).toBeTrue();
  // The line that it prints is one that a shell can read.
  const [line = ""] = /^ {2}PATH=.*/m.exec(stdout) ?? [];
  expect(me.sh(`${line.replace("'~", `'${me.home}`)}; outbox version`).stdout).toBe(
    "outbox 1.0.0\n",
  );
  expect(me.install("--uninstall", { HOME: home }).code).toBe(0);
  expect(existsSync(join(home, ".local/bin/outbox"))).toBeFalse();
});

test("what a killed installation left is removed by the next one", () => {
  using me = new Newcomer();
  writeRelease(me.folder, standIn("1.0.0"));
  const left = join(me.home, ".local/bin/.outbox-99999999-abcdef");
  mkdirSync(left, { recursive: true });
  expect(me.install("--from downloads").code).toBe(0);
  expect(existsSync(left)).toBeFalse();
});

test("uninstalling points out the line in the crontab", () => {
  using me = new Newcomer();
  writeRelease(me.folder, standIn("1.0.0"));
  me.install("--from downloads");
  me.sh(`mkdir bin; echo "echo '* * * * * $HOME/.local/bin/outbox run --once'" > bin/crontab`);
  me.sh("chmod +x bin/crontab");
  const env = { PATH: `${me.home}/bin:/usr/bin:/bin` };
  expect(me.install("--uninstall", env).stdout).toContain("crontab -e\n");
});

test("uninstalling succeeds if nothing is installed, and removes a symlink but not its target", () => {
  using me = new Newcomer();
  expect(me.install("--uninstall")).toEqual({
    code: 1,
    stdout: "",
    stderr: expect.stringMatching(/not installed.*~\/\.local\/bin.*--to/) as string,
  });
  me.sh("mkdir -p disk .local/state; echo kept > disk/file; ln -s ~/disk .local/state/outbox");
  expect(me.install("--uninstall --everything").stdout).toMatch(
    /~\/\.local\/state\/outbox .*symlink.*~\/disk\n/,
  );
  expect(me.files()).toEqual(["disk/file"]);
});

test("an older version is installed with a warning about the databases that it refuses", () => {
  using me = new Newcomer();
  writeRelease(me.folder, standIn("2.0.0", 8));
  expect(me.install("--from downloads").stdout).not.toContain("downgrade");
  writeRelease(me.folder, standIn("1.0.0", 7));
  expect(me.install("--from downloads").stdout).toContain("downgrade");
});

test("it installs for one user, and says so under sudo", () => {
  using me = new Newcomer();
  expect(me.install("--from downloads", { SUDO_USER: "me" })).toEqual({
    code: 1,
    stdout: "",
    stderr: expect.stringContaining("without sudo") as string,
  });
});

test.each(["--frobnicate", "--from", "--everything"])("%s alone is refused", (args) => {
  using me = new Newcomer();
  expect(me.install(args).code).toBe(2);
  expect(me.files()).toEqual([]);
});
