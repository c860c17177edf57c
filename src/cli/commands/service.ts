/**
 * `outbox service cron|systemd|launchd`: prints the file or line that starts a runner for
 * this user. For cron, it can also install or remove the line.
 */
import { defineCommand } from "citty";
import { PLACE_FLAGS } from "../../app/context.ts";
import { type CronChange, setCronEntry } from "../../app/cron/crontab.ts";
import { type Service, serviceOf } from "../../app/setup/service.ts";
import { OutboxError } from "../../core/errors.ts";
import { quoted } from "../../core/text.ts";
import { users } from "../../platform/files.ts";
import { lacksCronDaemon } from "../../platform/linux.ts";
import { plainName } from "../../platform/users.ts";
import { lookUp } from "../../transport/command/look_up.ts";
import type { Args } from "../args/args.ts";
import { type Arguments, handler, valueFlag } from "../args/command.ts";
import { contextOf } from "../args/context.ts";
import { NETWORK_FS } from "../args/flags.ts";
import { OK } from "../exit.ts";
import {
  crontab,
  launchdPlist,
  MAX_CRON_BYTES,
  type Ping,
  systemdUnit,
} from "../screens/service_units.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "service",
    group: "Setup",
    description: "Generate a crontab entry, systemd unit or launchd plist",
    usage: "service cron|systemd|launchd [flags]",
    details: [
      "Prints a definition that starts a runner as the current user, with the current PATH and any --config, --db or --source flag. In a terminal, the installation commands are shown too.",
    ],
    subcommands: [
      {
        name: "cron",
        description:
          "Print a crontab entry that starts `outbox run --once` every minute. --install adds the entry to your crontab, or updates the entry for the same settings file and database. --uninstall removes it. All other lines are kept",
        flags: ["install", "uninstall", "ping", "allow-network-fs"],
      },
      {
        name: "systemd",
        description: "Print a systemd unit that keeps `outbox run` running",
        flags: ["allow-network-fs"],
      },
      {
        name: "launchd",
        description: "Print a launchd plist that keeps `outbox run` running on macOS",
        flags: ["allow-network-fs"],
      },
    ],
    excludes: [
      ["install", "uninstall"],
      ["ping", "uninstall"],
    ],
    examples: [
      { line: "outbox service cron --install", description: "Deliver messages every minute" },
      {
        line: "outbox service cron --ping https://ping.example/me",
        description: "Generate a crontab entry that pings a health check",
      },
      {
        line: "outbox service systemd --db ~/shop/shop.db",
        description: "Generate a systemd unit for one database",
      },
      { line: "outbox service launchd", description: "Generate a plist for macOS" },
    ],
    exits: [65, 74],
  },
  args: {
    MANAGER: {
      type: "positional",
      description: "cron, systemd or launchd",
      choices: ["cron", "systemd", "launchd"],
    },
    install: { type: "boolean", description: "Add or update the crontab entry (cron only)" },
    uninstall: { type: "boolean", description: "Remove the crontab entry (cron only)" },
    ping: valueFlag("URL", "Request this URL after each successful run (cron only)"),
    ...NETWORK_FS,
  },
  run: handler(run),
});

type Manager = "cron" | "systemd" | "launchd";

const CHANGES: Readonly<Record<CronChange, string>> = {
  added: "Added outbox to your crontab.",
  updated: "Updated the outbox entry in your crontab.",
  unchanged: "The outbox entry in your crontab is up to date.",
  removed: "Removed the outbox entry from your crontab.",
  absent: "Your crontab has no outbox entry for this settings file and database.",
};

async function run(args: Args, io: Io): Promise<number> {
  const manager = args.words[0] as Manager;
  const change = ["install", "uninstall"].find((flag) => args.on(flag));
  if (change !== undefined && manager !== "cron")
    throw new OutboxError(
      "usage",
      `--${change} only applies to cron`,
      `outbox service ${manager} shows the installation commands in a terminal`,
    );

  const context = contextOf(args, io);
  if (change === "uninstall") {
    io.out(`${CHANGES[await setCronEntry(context, null)]}\n`);
    return OK;
  }

  const service = await serviceOf(context);
  const text = textFor(manager, service, pingOf(args, io, manager), io);
  if (change === "install") {
    io.out(`${CHANGES[await setCronEntry(context, text)]}\n`);
    if (lacksCronDaemon())
      warn(
        io,
        "no cron daemon is running, so the entry will not run; start one, for example with sudo service cron start",
      );
    return OK;
  }

  io.out(text);
  if (io.terminal().stdout && io.terminal().stderr)
    for (const line of howToInstall(manager, args, context.uid)) io.err(line);
  return OK;
}

function textFor(manager: Manager, service: Service, ping: Ping | null, io: Io): string {
  switch (manager) {
    case "cron": {
      const { text, left, fits } = crontab(service, ping);
      if (left.length > 0)
        warn(io, `the line is too long for cron; removed from PATH: ${left.join(", ")}`);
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

function pingOf(args: Args, io: Io, manager: Manager): Ping | null {
  const url = args.text("ping");
  if (url === undefined) return null;
  if (manager !== "cron")
    throw new OutboxError(
      "usage",
      "--ping only applies to cron",
      "use outbox service cron --ping URL",
    );
  if (!/^https?:\/\/[^\s]+$/.test(url))
    throw new OutboxError("usage", `--ping ${url} is not a valid URL`, "use http:// or https://");
  const curl = lookUp("curl", io.env);
  return { curl: curl.kind === "found" ? curl.path : "curl", url };
}

/** Returns the commands that install the text, each after a label. */
function howToInstall(manager: Manager, args: Args, uid: number): readonly string[] {
  const given = [...PLACE_FLAGS, "ping"].flatMap((flag) => {
    const value = args.text(flag);
    return value === undefined ? [] : [`--${flag}`, value];
  });
  const on = ["allow-shared-dir", "allow-network-fs"].filter((flag) => args.on(flag));
  const words = ["outbox", "service", manager, ...given, ...on.map((flag) => `--${flag}`)];
  const command = words.map(quoted).join(" ");
  const user = plainName(uid, users()) ?? String(uid);
  return aligned(STEPS[manager](command, { isRoot: uid === 0, user }));
}

interface Owner {
  readonly isRoot: boolean;
  /** The name or number, ready for a shell. */
  readonly user: string;
}

type Step = readonly [label: string, command: string];

const STEPS: Readonly<Record<Manager, (command: string, owner: Owner) => readonly Step[]>> = {
  cron: (command) => [["Add to your crontab", `${command} --install`]],
  systemd: (command, { isRoot, user }) =>
    isRoot
      ? [
          ["Install", `${command} > /etc/systemd/system/outbox.service`],
          ["Start", "systemctl enable --now outbox"],
        ]
      : [
          ["Prepare", "mkdir -p ~/.config/systemd/user"],
          ["Install", `${command} > ~/.config/systemd/user/outbox.service`],
          ["Start", "systemctl --user enable --now outbox"],
          // Without polkit, only root may enable lingering.
          ["Run after logout", `sudo loginctl enable-linger ${user}`],
        ],
  launchd: (command, { isRoot }) => {
    const file = `${isRoot ? "" : "~"}/Library/Launch${isRoot ? "Daemons" : "Agents"}/outbox.plist`;
    return [
      ...(isRoot ? [] : [["Prepare", "mkdir -p ~/Library/LaunchAgents"] as const]),
      ["Install", `${command} > ${file}`],
      ["Start", `launchctl bootstrap ${isRoot ? "system" : "gui/$(id -u)"} ${file}`],
    ];
  },
};

function aligned(steps: readonly Step[]): readonly string[] {
  const width = Math.max(...steps.map(([label]) => label.length)) + 3;
  return ["", ...steps.map(([label, command]) => `${`${label}:`.padEnd(width)}${command}`)];
}
