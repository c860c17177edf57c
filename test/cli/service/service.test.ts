/**
 * Reads the output of `outbox service` as cron, systemd and launchd do. The paths have every
 * character that is special to one of them. test/system/service.test.ts uses the real cron and
 * systemd.
 */
import { describe, expect } from "bun:test";
import { runCommandLine } from "../../../src/cli/command_line.ts";
import { quoted } from "../../../src/core/text.ts";
import { existsSync } from "node:fs";
import { join } from "node:path";
import {
  crontab,
  launchdPlist,
  type Service,
  systemdUnit,
} from "../../../src/cli/screens/service_units.ts";
import { BINARY, ID, TestHome } from "../../support/home.ts";
import { given, ODD, odd, textFor } from "../odd.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { ioIn } from "../../support/in_process.ts";
import { TERMINAL, Workstation } from "../../support/workstation.ts";

/** How each cron reads `%`, `#` and backslashes. cronie keeps `\\` as it is. */
const CRONS: Readonly<Record<string, (command: string) => string>> = {
  "Debian's": (command) => upToPercent(command).replaceAll(/\\([\\%])/g, "$1"),
  cronie: (command) =>
    upToPercent(command).replaceAll(/\\([\\%])/g, (both, one) => (one === "%" ? "%" : both)),
  "BusyBox's": (command) => command.replace(/#.*/, ""),
};

function upToPercent(command: string): string {
  return /^(?:[^\\%]|\\[\s\S])*/.exec(command)?.[0] ?? "";
}

describe("the line for cron", () => {
  test.each(Object.keys(CRONS))("delivers, as %s cron reads it", async (name) => {
    using place = odd();
    const [, config, , db] = given(place);
    await Bun.write(config, 'dispatch: { notify_template: [sh, -c, "outbox version >> log"] }\n');
    await place.run(["enqueue", "--kind", "a", "--to", "b", "--db", db], { stdout: ID });
    const [comment, line = "", ...more] = (await textFor(place, "cron")).split("\n");
    expect([comment, line.slice(0, 10), more]).toEqual([
      expect.stringMatching(/^# /) as string,
      "* * * * * ",
      [""],
    ]);
    const command = CRONS[name]?.(line.slice(10)) ?? "";
    const cron = Bun.spawnSync(["/bin/sh", "-c", command], {
      cwd: "/",
      env: { HOME: place.home, PATH: "/usr/bin:/bin", LOGNAME: "me", SHELL: "/bin/sh" },
    });
    expect([cron.exitCode, cron.stdout.toString(), cron.stderr.toString()]).toEqual([0, "", ""]);
    expect(place.lines("log")).toHaveLength(1);
  });

  rareTest.each(["é", "語", "📦"])("fits cron's limit in bytes with %s in PATH", async (letter) => {
    using place = new TestHome();
    const directories = Array.from({ length: 12 }, (_, n) => `/${n}${letter.repeat(50)}`);
    const env = { PATH: `${directories.join(":")}:/bin` };
    const text = await place.run(["service", "cron"], { stdout: /./, stderr: /PATH/ }, { env });
    const command = text.trimEnd().split("* * * * * ")[1] ?? "";
    expect(Buffer.byteLength(command)).toBeWithin(790, 999);
  });

  test("warns if it is too long even with the shortest PATH", async () => {
    using place = new TestHome();
    const args = ["service", "cron", "--ping", `https://ping.example/${"é".repeat(500)}`];
    await place.run(args, { stdout: /./, stderr: /998 bytes/ }, { env: { PATH: "/bin" } });
  });

  test("requests the URL of --ping after a successful run, and only then", async () => {
    using place = new Workstation();
    await Bun.write(place.file("bin/curl"), '#!/bin/sh\nprintf "%s\\n" "$@" >> "$HOME/asked"\n');
    Bun.spawnSync(["chmod", "+x", place.file("bin/curl")]);
    const url = "https://ping.example/a%20b?c='$d'&e";
    const env = { PATH: `${place.file("bin")}:/usr/bin:/bin` };
    const text = await place.run(["service", "cron", "--ping", url], { stdout: /./ }, { env });
    const command = CRONS["cronie"]?.(text.split("\n* * * * * ")[1] ?? "") ?? "";
    const cron = (): number | null =>
      Bun.spawnSync(["/bin/sh", "-c", command], { env: { HOME: place.home } }).exitCode;
    place.settings({ dispatch: { notify_template: ["/bin/true"] } });
    await place.enqueue({});
    expect([cron(), place.lines("asked")]).toEqual([
      0,
      ["-fs", "-m", "10", "-o", "/dev/null", url],
    ]);
    place.settings({ dispatch: { notify_template: ["no-such-command"] } });
    await place.enqueue({});
    expect([cron(), place.lines("asked").length]).toEqual([78, 6]);
  });
});

/** Splits the command line of a unit into words. */
function systemdWords(line: string): readonly string[] {
  const words = line.match(/"(?:[^"\\]|\\.)*"|[^ "]+/g) ?? [];
  return words.map((word) =>
    word
      .replace(/^"(.*)"$/, "$1")
      .replaceAll(/\\(?:x(..)|(.))/g, (_, hex?: string, plain?: string) =>
        hex === undefined ? (plain ?? "") : String.fromCharCode(Number.parseInt(hex, 16)),
      )
      .replaceAll("%%", "%"),
  );
}

test("the systemd unit starts this program with these files, through a shell if its path needs one", async () => {
  using place = odd();
  const unit = await textFor(place, "systemd");
  const words = systemdWords(/^ExecStart=(.*)$/m.exec(unit)?.[1] ?? "");
  expect(words.map((word) => word.replaceAll("$$", "$"))).toEqual([
    "/bin/sh",
    "-c",
    'exec "$0" "$@"',
    join(place.home, ODD, "outbox"),
    "run",
    ...given(place),
  ]);
  expect(systemdWords(/^Environment=(.*)$/m.exec(unit)?.[1] ?? "")).toEqual([
    `PATH=${join(place.home, ODD)}:/usr/bin`,
  ]);
});

test("the launchd property list has the same arguments", async () => {
  using place = odd();
  const list = await textFor(place, "launchd");
  const words = [...list.matchAll(/<string>(.*)<\/string>/g)].map((match) =>
    (match[1] ?? "").replaceAll(/&#(\d+);/g, (_, code: string) =>
      String.fromCharCode(Number(code)),
    ),
  );
  expect(words.slice(1, 7)).toEqual([join(place.home, ODD, "outbox"), "run", ...given(place)]);
});

test("the service gets the settings and database of this shell, unless a flag names others", async () => {
  using place = new TestHome();
  const env = { OUTBOX_DB: "x.db", OUTBOX_CONFIG: "", XDG_STATE_HOME: "/srv/state" };
  const line = async (...flags: readonly string[]): Promise<string> =>
    (await place.run(["service", "cron", ...flags], { stdout: /./ }, { env })).split("\n")[1] ?? "";
  const start = `* * * * * PATH=/usr/bin:/bin HOME=${place.home} `;
  expect(await line()).toBe(
    `${start}XDG_STATE_HOME=/srv/state OUTBOX_DB=${place.home}/x.db ${quoted(BINARY)} run --once`,
  );
  expect(await line("--db", "y.db", "--allow-shared-dir")).toBe(
    `${start}${quoted(BINARY)} run --once --db ${place.home}/y.db --allow-shared-dir`,
  );
  expect(await line("--source", "shop")).toBe(
    `${start}XDG_STATE_HOME=/srv/state ${quoted(BINARY)} run --once --source shop`,
  );
});

test("the runner is started again after every exit code, for ever", () => {
  const unit = systemdUnit(SERVICE).split("\n");
  expect(unit).toContainValues(["Restart=always", "StartLimitIntervalSec=0"]);
  expect(unit.join("\n")).not.toMatch(/^(RestartPreventExitStatus|SuccessExitStatus)=/m);
  expect(launchdPlist(SERVICE)).toContain("<key>KeepAlive</key>\n  <true/>\n");
});

/** Returns what `service systemd` prints on a terminal for the user with this ID. */
async function systemdFor(uid: number): Promise<{ stdout: string; stderr: string }> {
  using place = new TestHome();
  const written = { stdout: "", stderr: "" };
  const env = place.env({ USER: "other", LOGNAME: "other" });
  const io = ioIn({ cwd: place.home, env, terminal: TERMINAL }, written);
  expect(await runCommandLine(["service", "systemd"], { ...io, uid })).toBe(0);
  return written;
}

test("root's unit stops before the network does, which a user's unit cannot name", async () => {
  expect((await systemdFor(0)).stdout).toMatch(/^\[Unit\]\n(?:.+\n)*After=network\.target\n/m);
  expect((await systemdFor(54_321)).stdout).not.toContain("network.target");
});

test.each([
  ["name", 1, "daemon"],
  ["number, if /etc/passwd has no name", 54_321, "54321"],
])("lingering is enabled with sudo and the user's %s", async (_, uid, user) => {
  expect((await systemdFor(uid)).stderr).toEndWith(` sudo loginctl enable-linger ${user}\n`);
});

rareTest("the stop timeout comes from the settings, even if they have other mistakes", async () => {
  using place = new Workstation();
  const stop = async (): Promise<string | undefined> =>
    /^TimeoutStopSec=(.*)$/m.exec(await place.run(["service", "systemd"], { stdout: /./ }))?.[1];
  expect(await stop()).toBe("30");
  place.settings({ run: { shutdown_grace: "5m" }, dispach: {} });
  expect(await stop()).toBe("320");
  place.settingsText("");
  expect(await stop()).toBe("30");
});

const SERVICE: Service = {
  program: "/home/me/.local/bin/outbox",
  flags: [],
  env: { PATH: "/usr/bin" },
  home: "/home/me",
  isRoot: false,
  stopS: 30,
};

test("where PATH is too long for cron, its last directories are left out and named", () => {
  const many = Array.from({ length: 60 }, (_, at) => `/mnt/c/Program Files/${at}`);
  const PATH = ["/home/me/bin", "/usr/bin", "/bin", ...many].join(":");
  const { text, left } = crontab({ ...SERVICE, env: { PATH } }, null);
  const [, , command = ""] = /^(\* ){5}(.*)$/m.exec(text) ?? [];
  expect(command.length).toBeWithin(950, 999);
  expect(command).toStartWith("PATH='/home/me/bin:/usr/bin:/bin:/mnt/c/Program Files/0:");
  expect(left.length).toBeGreaterThan(10);
  expect(left).toEqual(many.slice(-left.length));
});

test("a value that the format cannot represent is refused, but a systemd unit accepts it", () => {
  const program = "/home/me/a\nb\u0007/outbox";
  expect(() => crontab({ ...SERVICE, program }, null)).toThrow("line break");
  expect(() => launchdPlist({ ...SERVICE, program })).toThrow("property list");
  expect(systemdUnit({ ...SERVICE, program })).toContain(
    'ExecStart=/bin/sh -c "exec \\"$$0\\" \\"$$@\\"" "/home/me/a\\x0ab\\x07/outbox" run\n',
  );
});

describe("at a terminal it says how to install the text", () => {
  test.each([
    ["cron", /: {2}outbox service cron --db 'my db' --install\n$/],
    ["systemd", /: +(.*) > \S+outbox\.service\n/],
    ["launchd", /: +(.*) > \S+outbox\.plist\n/],
  ])("%s", async (manager, how) => {
    using place = new TestHome();
    const given = ["service", manager, "--db", "my db"];
    const [stdout, terminal] = [/./, { stdout: true, stderr: true }];
    await place.runInProcess(given, { stdout, stderr: how }, { terminal });
    await place.runInProcess(given, { stdout }, { terminal: { ...terminal, stdout: false } });
    expect(existsSync(place.database)).toBe(false);
  });
});

test.each([
  [["service"], "MANAGER"],
  [["service", "crn"], "did you mean cron?"],
  [["service", "systemd", "--ping", "https://a.example"], "outbox service cron --ping URL"],
  [["service", "cron", "--ping", "example.com"], "valid URL"],
])("%j is refused", async (args, words) => {
  using place = new TestHome();
  await place.runInProcess(args, { code: 2, stderr: new RegExp(RegExp.escape(words)) });
});

test("a source that the settings do not name is refused", async () => {
  using place = new Workstation();
  place.settings({ sources: { shop: place.file("shop.db") } });
  await place.runInProcess(["service", "cron", "--source", "shop"], {
    stdout: / --source shop\n$/,
  });
  for (const manager of ["cron", "systemd", "launchd"])
    await place.runInProcess(["service", manager, "--source", "shp"], {
      code: 2,
      stderr: /source "shp".*shop/,
    });
});
