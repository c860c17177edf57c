/**
 * `outbox service cron|systemd|launchd`: prints the file or line that starts a runner for
 * this user. Installs nothing.
 */
import { defineCommand } from "citty";
import { realpathSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { inheritedPassword } from "../../core/template.ts";
import { OutboxError } from "../../core/errors.ts";
import { isAddress, quoted } from "../../core/text.ts";
import { users } from "../../platform/files.ts";
import { homeOf } from "../../settings/file.ts";
import { readSettings } from "../../settings/load.ts";
import type { Settings } from "../../settings/settings.ts";
import { lookUp } from "../../transport/command/look_up.ts";
import type { Args } from "../args/args.ts";
import { choiceOf } from "../context.ts";
import { databaseOf, namedDatabase } from "../database.ts";
import { OK } from "../exit.ts";
import { pathFrom } from "../terminal/input.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";
import {
  crontab,
  launchdPlist,
  MAX_CRON_BYTES,
  type Ping,
  type Service,
  systemdUnit,
} from "../screens/service_units.ts";
import { type Arguments, handler } from "../args/command.ts";
import { NETWORK_FS } from "../args/flags.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "service",
    group: "Set up",
    description: "Print what keeps a runner at work: for cron, systemd or launchd",
    usage: "service cron|systemd|launchd [--ping URL]",
    details: [
      "The text is for this user and this program, with the PATH of this shell, and with --config, --db and --source as they are given here. Installs nothing. At a terminal it says how to.",
    ],
    examples: [
      {
        line: "outbox service cron --ping https://ping.example/me",
        description: "A line for your crontab, and an address that is asked while all is well",
      },
      {
        line: "outbox service systemd --db /srv/shop/shop.db",
        description: "A unit for one database",
      },
    ],
    exits: [65],
  },
  args: {
    MANAGER: {
      type: "positional",
      description: "cron, systemd or launchd",
      choices: ["cron", "systemd", "launchd"],
    },
    ping: {
      type: "string",
      valueHint: "URL",
      description: "With cron: ask for this address after each run that could do its work",
    },
    ...NETWORK_FS,
  },
  run: handler(run),
});

type Manager = "cron" | "systemd" | "launchd";

async function run(args: Args, io: Io): Promise<number> {
  const manager = args.words[0] as Manager;
  const service = await serviceOf(args, io);
  const ping = pingOf(args, io, manager);
  io.out(textFor(manager, service, ping, io));
  if (io.terminal().stdout && io.terminal().stderr)
    for (const line of howToInstall(manager, args, service)) io.err(line);
  return OK;
}

function textFor(manager: Manager, service: Service, ping: Ping | null, io: Io): string {
  switch (manager) {
    case "cron": {
      const { text, left, fits } = crontab(service, ping);
      if (left.length > 0)
        warn(io, `cron takes no longer line: PATH is without ${left.join(" and ")}`);
      if (!fits)
        warn(
          io,
          `Debian's cron rejects commands over ${MAX_CRON_BYTES} bytes; move this one into a script`,
        );
      return text;
    }
    case "systemd":
      return systemdUnit(service);
    case "launchd":
      return launchdPlist(service);
    default:
      return manager satisfies never;
  }
}

/** The seconds that `run` may need to end its commands after their grace time. */
const TO_END_S = 20;

async function serviceOf(args: Args, io: Io): Promise<Service> {
  const { settings, file, tellsSources, databases } = await readSettings(choiceOf(args, io));
  // Refuses a source that the settings do not name. They may still be missing or wrong.
  if (file !== null && tellsSources) databaseOf(args, io, settings);
  const database = namedDatabase(args, io);
  const servers = [database ?? "", ...settings.sources.values()].filter(isAddress);
  if (servers.some((address) => needsShell(address, settings, io)))
    warn(io, "a service does not get the password of this shell; put it into ~/.pgpass");
  const env = environmentOf(args, io);
  for (const name of new Set(databases.flatMap(({ variables }) => variables)))
    if (name !== "HOME" && io.env[name] !== undefined && !(name in env))
      warn(io, `the settings use ${name}, which a service does not inherit; set it there too`);
  return {
    program: launcherPath(io) ?? programIn(io),
    flags: [
      ...pathFlag(args, io, "config"),
      ...(database === null || args.text("db") === undefined ? [] : ["--db", database]),
      ...valueFlag(args, "source"),
      ...["allow-shared-dir", "allow-network-fs"].flatMap((flag) =>
        args.on(flag) ? [`--${flag}`] : [],
      ),
    ],
    env,
    home: homeOf(io.env),
    isRoot: io.uid === 0,
    stopS: Math.ceil(settings.run.shutdownGraceMs / 1_000) + TO_END_S,
  };
}

/** Whether the password comes from a variable. Others can read a service, so it holds none. */
function needsShell(address: string, { passwords }: Settings, { env }: Io): boolean {
  const password = inheritedPassword(env, address) ?? env["PGPASSWORD"] ?? "";
  return password !== "" && passwords?.has(address) !== true;
}

/**
 * Returns the launcher of an npm or Bun install, if it started this process. An update keeps the
 * launcher's path but deletes the compiled executable.
 */
function launcherPath(io: Io): string | null {
  const launcher = io.env["OUTBOX_LAUNCHER"] ?? "";
  if (launcher === "" || lookUp(launcher, io.env).kind !== "found") return null;
  // Node version managers put a symlinked directory in PATH that lasts for one shell session.
  const path = join(realpathSync(dirname(launcher)), basename(launcher));
  if (/\/(?:_npx\/|bunx-)/.test(path))
    warn(io, "npx and bunx keep outbox in a temporary cache; install it before creating a service");
  return path;
}

/**
 * Returns the path of outbox in PATH, because an upgrade may replace the file behind it. If PATH
 * leads to another program, returns the running file.
 */
function programIn({ env }: Io): string {
  const named = lookUp("outbox", env);
  return named.kind === "found" && realpathSync(named.path) === process.execPath
    ? named.path
    : process.execPath;
}

/** Returns PATH, and the variables that lead to the settings and the database of this shell. */
function environmentOf(args: Args, io: Io): Readonly<Record<string, string>> {
  const { env, uid } = io;
  const directories = (env["PATH"] ?? "").split(":").filter((each) => each.startsWith("/"));
  const home = users().find((user) => user.uid === uid)?.home;
  const isNamed = (flag: string): boolean => args.text(flag) !== undefined;
  const leading = [
    ["HOME", homeOf(env) === home],
    ["XDG_CONFIG_HOME", isNamed("config")],
    ["XDG_STATE_HOME", isNamed("db")],
    ["OUTBOX_CONFIG", isNamed("config")],
    ["PGPASSFILE", false],
  ] as const;
  const database = isNamed("db") ? null : namedDatabase(args, io);
  return {
    PATH: [...new Set(directories)].join(":") || "/usr/bin:/bin",
    ...Object.fromEntries(
      leading.flatMap(([name, isNeedless]) => {
        const value = env[name] ?? "";
        return isNeedless || value === "" ? [] : [[name, pathFrom(io, value)]];
      }),
    ),
    ...(database === null ? {} : { OUTBOX_DB: database }),
  };
}

function pathFlag(args: Args, io: Io, name: string): readonly string[] {
  const value = args.text(name);
  return value === undefined ? [] : [`--${name}`, pathFrom(io, value)];
}

function valueFlag(args: Args, name: string): readonly string[] {
  const value = args.text(name);
  return value === undefined ? [] : [`--${name}`, value];
}

function pingOf(args: Args, io: Io, manager: Manager): Ping | null {
  const url = args.text("ping");
  if (url === undefined) return null;
  if (manager !== "cron")
    throw new OutboxError(
      "usage",
      "--ping follows a run that ends, and this one stays",
      "have cron do both beside it: outbox service cron --ping URL",
    );
  if (!/^https?:\/\/[^\s]+$/.test(url))
    throw new OutboxError("usage", `--ping ${url} is no web address`, "write https://...");
  const curl = lookUp("curl", io.env);
  return { curl: curl.kind === "found" ? curl.path : "curl", url };
}

/** Returns the commands that install the text, each after a label. */
function howToInstall(manager: Manager, args: Args, { isRoot }: Service): readonly string[] {
  const given = ["config", "db", "source", "ping"].flatMap((flag) => valueFlag(args, flag));
  const on = ["allow-shared-dir", "allow-network-fs"].filter((flag) => args.on(flag));
  const words = ["outbox", "service", manager, ...given, ...on.map((flag) => `--${flag}`)];
  const command = words.map(quoted).join(" ");
  return aligned(STEPS[manager](command, isRoot));
}

type Step = readonly [label: string, command: string];

const STEPS: Readonly<Record<Manager, (command: string, isRoot: boolean) => readonly Step[]>> = {
  cron: (command) => [["Add it to your table", `(crontab -l; ${command}) | crontab -`]],
  systemd: (command, isRoot) =>
    isRoot
      ? [
          ["Install it", `${command} > /etc/systemd/system/outbox.service`],
          ["Start it", "systemctl enable --now outbox"],
        ]
      : [
          ["Make its place", "mkdir -p ~/.config/systemd/user"],
          ["Install it", `${command} > ~/.config/systemd/user/outbox.service`],
          ["Start it", "systemctl --user enable --now outbox"],
          ["Keep it while you are logged out", "loginctl enable-linger"],
        ],
  launchd: (command, isRoot) => {
    const file = `${isRoot ? "" : "~"}/Library/Launch${isRoot ? "Daemons" : "Agents"}/outbox.plist`;
    return [
      ...(isRoot ? [] : [["Make its place", "mkdir -p ~/Library/LaunchAgents"] as const]),
      ["Install it", `${command} > ${file}`],
      ["Start it", `launchctl bootstrap ${isRoot ? "system" : "gui/$(id -u)"} ${file}`],
    ];
  },
};

function aligned(steps: readonly Step[]): readonly string[] {
  const width = Math.max(...steps.map(([label]) => label.length)) + 3;
  return ["", ...steps.map(([label, command]) => `${`${label}:`.padEnd(width)}${command}`)];
}
