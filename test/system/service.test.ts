/**
 * What `outbox service` prints, given to the cron daemon and to the systemd of this machine.
 * `scripts/suites/system.ts` runs this; a crontab apart from that of the machine needs root.
 */
import { expect, test } from "bun:test";
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { faketime } from "../../scripts/suites/faketime.ts";
import { given, odd, textFor } from "../cli/odd.ts";
import { BINARY, ID } from "../support/home.ts";
import { until, type Workstation } from "../support/workstation.ts";

/**
 * Installs a table and starts the daemon, which sees crontabs and a /run of its own, a moment
 * before a minute begins.
 */
const CRON = `mount --make-rprivate /
mount --bind "$1/tables" /var/spool/cron/crontabs && mount --bind "$1/run" /run || exit 1
crontab "$1/table" || exit 1
export LD_PRELOAD=$2 FAKETIME="@2026-01-01 00:00:58"
exec cron -f`;

/** This BusyBox is linked statically, so the test waits for a real minute to begin. */
const BUSYBOX = `mount --bind "$1/run" /run || exit 1
busybox crontab -c "$1/tables" "$1/table" && exec busybox crond -f -c "$1/tables"`;

test.each([
  ["cron", CRON],
  ["BusyBox", BUSYBOX],
])(
  "%s delivers with the generated crontab line, and has no output to mail",
  async (_, script) => {
    using place = odd();
    const [, config, , db] = given(place);
    writeFileSync(
      config,
      'dispatch: { notify_template: [sh, -c, "outbox version >> $0", LOG] }\n'.replace(
        "LOG",
        place.file("log"),
      ),
      { mode: 0o600 },
    );
    await place.run(["enqueue", "--kind", "a", "--to", "b", "--db", db], { stdout: ID });
    // What a job prints would be mailed. Its shell says here what that is.
    writeFileSync(place.file("shell"), `#!/bin/sh\n/bin/sh "$@" > "${place.home}/mail" 2>&1\n`);
    chmodSync(place.file("shell"), 0o700);
    const line = await textFor(place, "cron");
    writeFileSync(place.file("table"), `MAILTO=""\nSHELL=${place.file("shell")}\n${line}`);
    for (const name of ["tables", "run"]) mkdirSync(place.file(name));
    const daemon = Bun.spawn(
      [
        "unshare",
        "--mount",
        "--pid",
        "--fork",
        "--kill-child",
        "/bin/sh",
        "-c",
        script,
        "sh",
        place.home,
        faketime() ?? "",
      ],
      { stdio: ["ignore", "inherit", "inherit"] },
    );
    try {
      await until(() => place.lines("log").length > 0 || daemon.exitCode !== null);
      expect(place.lines("log")).toHaveLength(1);
      await until(() => isDelivered(place, db));
      expect(readFileSync(place.file("mail"), "utf8")).toBe("");
    } finally {
      daemon.kill("SIGKILL");
      await daemon.exited;
    }
  },
  120_000,
);

/** Runs `--install` where the only other processes are those that `setup` starts. */
test.each([
  [true, ":"],
  [true, "cp /bin/sleep anacron; ./anacron 60 &"],
  [false, "cron"],
  [false, "busybox crond -c $PWD/tables"],
  [false, "cp /bin/sleep fcron; ./fcron 60 & until grep -q fcron /proc/$!/comm; do :; done"],
  [false, "mount -o remount,hidepid=2 /proc"],
  [false, "mount -t tmpfs none $generators && touch $generators/systemd-crontab-generator"],
])("--install warns of a missing daemon: %p after %j", (warns, setup) => {
  using place = odd();
  for (const name of ["tables", "run"]) mkdirSync(place.file(name));
  const script = `mount --bind tables /var/spool/cron/crontabs && mount --bind run /run || exit 1
generators=/lib/systemd/system-generators
${setup}
"$1" service cron --install`;
  const { stdout, stderr, exitCode } = Bun.spawnSync(
    ["unshare", "--pid", "--fork", "--mount-proc", "/bin/sh", "-c", script, "sh", BINARY],
    { cwd: place.home, env: place.env({ PATH: "/usr/sbin:/usr/bin:/sbin:/bin" }) },
  );
  expect([exitCode, stdout.toString()]).toEqual([0, "Added outbox to your crontab.\n"]);
  expect(stderr.toString()).toMatch(warns ? /^outbox: no cron daemon is running/ : /^$/);
});

function isDelivered(place: Workstation, db: string): boolean {
  const { stdout } = Bun.spawnSync(
    ["sqlite3", "-readonly", db, "SELECT status FROM dispatch_outbox"],
    { cwd: place.home },
  );
  return stdout.toString() === "delivered\n";
}

/** What systemd says of a unit, and how it reads it. */
function verified(
  place: Workstation,
  text: string,
): { readonly said: readonly string[]; readonly words: readonly string[] } {
  const unit = place.file("outbox.service");
  writeFileSync(unit, text);
  const verify = (level: string): string => {
    const { stdout, stderr } = Bun.spawnSync(
      ["systemd-analyze", "verify", "--user", "--man=no", unit],
      {
        env: { ...place.env(), XDG_RUNTIME_DIR: place.home, SYSTEMD_LOG_LEVEL: level },
      },
    );
    return stdout.toString() + stderr.toString();
  };
  const command = /^\s*Command Line: (.*)$/m.exec(verify("debug"))?.[1] ?? "";
  // It is shown as a shell would read it.
  const words = Bun.spawnSync(["/bin/sh", "-c", `printf '%s\\n' ${command}`]).stdout.toString();
  return { said: verify("info").split("\n").filter(Boolean), words: words.trimEnd().split("\n") };
}

test("systemd accepts the unit, and parses the intended values", async () => {
  using place = odd();
  const { said, words } = verified(place, await textFor(place, "systemd"));
  // Systemd before version 254 does not know the two that make the waits longer.
  expect(
    said.filter((line) => !/Unknown key '?(name )?'?Restart(Steps|MaxDelaySec)/.test(line)),
  ).toEqual([]);
  const program = join(given(place)[1], "../outbox");
  expect(words.slice(3).map((word) => word.replaceAll("$$", "$"))).toEqual([
    program,
    "run",
    ...given(place),
  ]);
});

test("systemd orders root's unit after the network, and so stops it first", async () => {
  using place = odd();
  const unit = place.file("outbox.service");
  writeFileSync(unit, await textFor(place, "systemd"));
  const { stdout, exitCode } = Bun.spawnSync(["systemd-analyze", "verify", "--man=no", unit], {
    env: place.env({ SYSTEMD_LOG_LEVEL: "debug" }),
  });
  expect(exitCode).toBe(0);
  expect(stdout.toString()).toMatch(/^\s*After: network\.target /m);
});

test("systemd reports an invalid unit", async () => {
  using place = odd();
  const { said } = verified(place, "[Service]\nExecStart=/no/such/program\n");
  expect(said.join("\n")).toContain("/no/such/program is not executable");
});
