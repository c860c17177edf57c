/**
 * `init`, `config`, `service`, `backup`, `migrate`, `version` and `help`: commands that set up and
 * explain.
 */
import { JSON_FLAG, NETWORK_FS } from "./flags.ts";
import type { CommandSpec } from "./spec.ts";

const GROUP = "Set up";

const init: CommandSpec = {
  name: "init",
  group: GROUP,
  summary: "Create a working settings file",
  usage: "init [FILE]",
  about: [
    "The new file works immediately: it appends each message to ~/messages.txt until you set your own command. All other settings are listed as comments. An existing file is never overwritten. Without FILE, the default location is used.",
  ],
  words: [{ name: "FILE", about: "The file to write", min: 0, max: 1 }],
  flags: { ...JSON_FLAG },
  examples: [{ line: "outbox init", about: "In ~/.config/outbox/settings.yaml" }],
  exits: [1, 65, 74, 77],
  load: () => import("../commands/init.ts"),
};

const config: CommandSpec = {
  name: "config",
  group: GROUP,
  summary: "Check, show or edit the settings",
  usage: "config check|show|edit|path|schema",
  about: [
    "edit opens $VISUAL or $EDITOR at the first error, and saves the file only if it is valid.",
    "check reports errors with line numbers, missing commands (exit 1) and likely mistakes. show prints each setting and its origin. path prints the file in use. schema prints a JSON Schema for editors.",
  ],
  words: [
    {
      name: "WHAT",
      about: "check, show, edit, path or schema",
      min: 1,
      max: 1,
      choices: ["check", "show", "edit", "path", "schema"],
    },
  ],
  flags: {
    force: {
      kind: "boolean",
      about: "With edit: save even if the draft has errors or the file has changed",
    },
    ...JSON_FLAG,
  },
  examples: [
    { line: "outbox config check", about: "Before the next run meets it" },
    { line: "outbox config edit", about: "Correct what status says is wrong" },
    { line: "outbox config show --json", about: "One setting a line" },
  ],
  exits: [1, 65, 77, 78],
  load: () => import("../commands/config.ts"),
};

const migrate: CommandSpec = {
  name: "migrate",
  group: GROUP,
  summary: "Bring a database to the schema of this outbox",
  usage: "migrate [--install] [--grant ROLE RIGHT]",
  about: [
    "On PostgreSQL, the owner gives other roles their rights. enqueue hands messages in and reads none. look reads everything and changes nothing. run does everything but migrate.",
  ],
  words: [
    {
      name: "RIGHT",
      about: "With --grant: enqueue, run or look",
      min: 0,
      max: 1,
      choices: ["enqueue", "run", "look"],
    },
  ],
  flags: {
    install: { kind: "boolean", about: "Add the tables to a database of your own program" },
    grant: { kind: "string", value: "ROLE", about: "Give RIGHT to a role of PostgreSQL" },
    ...JSON_FLAG,
  },
  examples: [
    {
      line: "outbox migrate --install --db ./state.db",
      about: "Keep the outbox in your program's database",
    },
  ],
  exits: [1, 65, 74, 75, 77, 78],
  load: () => import("../commands/migrate.ts"),
};

const backup: CommandSpec = {
  name: "backup",
  group: GROUP,
  summary: "Copy the database to a file while others work",
  usage: "backup FILE",
  about: [
    "The copy is whole or not there at all, and only you can read it. An older backup of that name is replaced, and nothing else is. Says how to put it back. For PostgreSQL it names the pg_dump to use instead.",
  ],
  words: [{ name: "FILE", about: "Where the copy goes", min: 1, max: 1 }],
  flags: {
    quiet: { kind: "boolean", about: "Say nothing when all is well, for cron" },
    ...JSON_FLAG,
  },
  excludes: [["quiet", "json"]],
  examples: [
    { line: "outbox backup ~/outbox.backup", about: "Before a change, or each night" },
    {
      line: "outbox backup --source shop /mnt/disk/shop.backup",
      about: "Another database of the settings",
    },
  ],
  exits: [1, 65, 74, 75, 77, 78],
  load: () => import("../commands/backup.ts"),
};

const service: CommandSpec = {
  name: "service",
  group: GROUP,
  summary: "Print what keeps a runner at work: for cron, systemd or launchd",
  usage: "service cron|systemd|launchd [--ping URL]",
  about: [
    "The text is for this user and this program, with the PATH of this shell, and with --config, --db and --source as they are given here. Installs nothing. At a terminal it says how to.",
  ],
  words: [
    {
      name: "MANAGER",
      about: "cron, systemd or launchd",
      min: 1,
      max: 1,
      choices: ["cron", "systemd", "launchd"],
    },
  ],
  flags: {
    ping: {
      kind: "string",
      value: "URL",
      about: "With cron: ask for this address after each run that could do its work",
    },
    ...NETWORK_FS,
  },
  examples: [
    {
      line: "outbox service cron --ping https://ping.example/me",
      about: "A line for your crontab, and an address that is asked while all is well",
    },
    {
      line: "outbox service systemd --db /srv/shop/shop.db",
      about: "A unit for one database",
    },
  ],
  exits: [65],
  load: () => import("../commands/service.ts"),
};

const completion: CommandSpec = {
  name: "completion",
  group: GROUP,
  summary: "Print what has your shell complete commands and flags",
  usage: "completion bash|zsh|fish",
  words: [
    {
      name: "SHELL",
      about: "bash, zsh or fish; or sources, the names that these scripts ask for",
      min: 1,
      max: 1,
      choices: ["bash", "zsh", "fish", "sources"],
    },
  ],
  flags: {},
  examples: [
    {
      line: "outbox completion bash",
      about: 'In ~/.bashrc: eval "$(outbox completion bash)". With zsh in ~/.zshrc',
    },
    {
      line: "outbox completion fish",
      about: "At a terminal it says where that goes",
    },
  ],
  exits: [],
  load: () => import("../commands/completion.ts"),
};

const version: CommandSpec = {
  name: "version",
  group: GROUP,
  summary: "Print the version",
  usage: "version [--json]",
  words: [],
  flags: { ...JSON_FLAG },
  examples: [{ line: "outbox version --json", about: "With the schema number and the platform" }],
  exits: [],
  load: () => import("../commands/version.ts"),
};

const help: CommandSpec = {
  name: "help",
  group: GROUP,
  summary: "Explain a command, the settings, or what a command is given",
  usage: "help [COMMAND | transport | settings]",
  words: [{ name: "COMMAND", about: "Name of a command, or one of these words", min: 0, max: 2 }],
  flags: {},
  examples: [
    { line: "outbox help enqueue", about: "The same as outbox enqueue --help" },
    { line: "outbox help transport", about: "For your command: placeholders, variables, stdin" },
  ],
  exits: [],
  load: () => import("../commands/help.ts"),
};

export const SET_UP: readonly CommandSpec[] = [
  init,
  config,
  service,
  backup,
  migrate,
  completion,
  version,
  help,
];
