/**
 * Writes the text with which cron, systemd or launchd starts a runner. Service managers do not know
 * the variables of the user's shell. So the text contains the program's path, PATH, and the
 * variables that lead to the settings and the database.
 */
import { CRON_COMMENT, QUOTED_HASH } from "../../app/cron/cron_entry.ts";
import type { Service } from "../../app/setup/service.ts";
import { OutboxError } from "../../core/errors.ts";
import { escapeControls, quoted } from "../../core/text.ts";

export type { Service };

/**
 * A call to a monitoring service, made after each successful run. That service raises an alarm when
 * the calls stop.
 */
export interface Ping {
  /** Absolute. */
  readonly curl: string;
  readonly url: string;
}

/** The longest command that Debian's cron accepts. Other crons accept more. */
export const MAX_CRON_BYTES = 998;

/**
 * Returns one line for a crontab. Variables are set within this line, because a separate line would
 * set them for all jobs below it.
 * @returns `left`: the directories of PATH that did not fit; `fits`: whether the rest does
 * @throws OutboxError `data` if a word has a line break
 */
export function crontab(
  service: Service,
  ping: Ping | null,
): { readonly text: string; readonly left: readonly string[]; readonly fits: boolean } {
  const directories = (service.env["PATH"] ?? "").split(":");
  const left: string[] = [];
  for (;;) {
    const env = { ...service.env, PATH: directories.join(":") };
    const command = cronCommand({ ...service, env }, ping);
    const last = directories.findLastIndex((each) => !/^(?:\/usr)?\/bin$/.test(each));
    const fits = Buffer.byteLength(command) <= MAX_CRON_BYTES;
    if (fits || last === -1)
      return {
        text: `${CRON_COMMENT}\n* * * * * ${command}\n`,
        left,
        fits,
      };
    left.unshift(...directories.splice(last, 1));
  }
}

function cronCommand({ program, flags, env }: Service, ping: Ping | null): string {
  const words = cronWords(env, [program, "run", "--once", ...flags]);
  // With -S, curl would print an error each minute while the network is down, and cron would mail
  // it.
  const options = ["-fs", "-m", "10", "-o", "/dev/null"];
  if (ping !== null) words.push("&&", ...[ping.curl, ...options, ping.url].map(cronWord));
  return words.join(" ");
}

/** Returns the line of a crontab that runs an example job through `exec` every night. */
export function jobCronLine({
  program,
  flags,
  env,
}: Pick<Service, "program" | "flags" | "env">): string {
  const job = ["--name", "example", "--overdue", "25h", "--", "true"];
  return `30 2 * * * ${cronWords(env, [program, "exec", ...flags, ...job]).join(" ")}`;
}

function cronWords(env: Service["env"], argv: readonly string[]): string[] {
  const variables = Object.entries(env).map(([name, value]) => `${name}=${cronWord(value)}`);
  return [...variables, ...argv.map(cronWord)];
}

/**
 * Quotes a word for the shell that cron starts. Cron ends a command at `%` unless it is written as
 * `\%`, and then removes the backslash. BusyBox keeps that backslash, so `\%` goes outside the
 * quotes, where the shell removes it. Some crons also turn two backslashes into one, so `''`
 * follows each backslash of the word.
 */
function cronWord(word: string): string {
  if (/[\n\r\0]/.test(word))
    throw new OutboxError(
      "data",
      `a crontab entry cannot contain a line break: ${escapeControls(word)}`,
      "use a symlink with a simpler name",
    );
  const inShell = word.includes("\\")
    ? `'${word.replaceAll(/['\\]/g, (character) => (character === "'" ? "'\\''" : "\\''"))}'`
    : quoted(word);
  const percent = inShell.startsWith("'") ? "'\\%'" : "\\%";
  return inShell.replaceAll("%", percent).replaceAll("#", () => QUOTED_HASH);
}

/** Returns a systemd unit that always restarts the runner. */
export function systemdUnit({ program, flags, env, isRoot, stopS }: Service): string {
  const variables = Object.entries(env).map(
    ([name, value]) => `Environment=${systemdWord(`${name}=${value}`)}`,
  );
  // A user's systemd has no network.target. It is itself stopped before the network.
  const ordering = isRoot
    ? "# At shutdown, finish the deliveries before the network stops.\nAfter=network.target\n"
    : "";
  return `# ${isRoot ? "/etc/systemd/system" : "~/.config/systemd/user"}/outbox.service
[Unit]
Description=outbox message delivery
${ordering}StartLimitIntervalSec=0

[Service]
ExecStart=${systemdCommand(program, ["run", ...flags])}
${isRoot ? "User=root\n" : ""}${variables.join("\n")}
# Always restart, backing off from 5 seconds to a minute.
Restart=always
RestartSec=5
RestartSteps=5
RestartMaxDelaySec=60
# Signal only the runner, which gives deliveries run.shutdown_grace to finish.
KillMode=mixed
TimeoutStopSec=${stopS}
# Survive a command's OOM kill, keep messages out of core dumps, and block
# code injection through Bun's environment variables.
OOMPolicy=continue
LimitCORE=0
UnsetEnvironment=BUN_OPTIONS BUN_BE_BUN BUN_INSPECT
# Uncomment unless your commands need sudo, sendmail or other setuid programs:
#NoNewPrivileges=yes

[Install]
WantedBy=${isRoot ? "multi-user" : "default"}.target
`;
}

/**
 * Returns a command line for a unit. systemd refuses a program whose path has quotes, backslashes
 * or control characters, so a shell starts it. systemd expands `$` in every word but the first.
 */
function systemdCommand(program: string, args: readonly string[]): string {
  const later = (word: string): string => systemdWord(word.replaceAll("$", "$$$$"));
  // oxlint-disable-next-line no-control-regex
  const words = /["'\\\x00-\x1f\x7f]/.test(program)
    ? ["/bin/sh", "-c", ...['exec "$0" "$@"', program].map(later)]
    : [systemdWord(program)];
  return [...words, ...args.map(later)].join(" ");
}

function systemdWord(word: string): string {
  const literal = word.replaceAll("%", "%%");
  if (/^[\w./@%+=:,$-]+$/.test(literal)) return literal;
  const escaped = literal
    .replaceAll(/["\\]/g, "\\$&")
    // oxlint-disable-next-line no-control-regex
    .replaceAll(/[\x00-\x1f\x7f]/g, (character) => `\\x${Buffer.from(character).toString("hex")}`);
  return `"${escaped}"`;
}

/** Returns a property list. launchd always restarts the runner, but at most once a minute. */
export function launchdPlist({ program, flags, env, home, isRoot, stopS }: Service): string {
  const array = [program, "run", ...flags].map((word) => `    <string>${xml(word)}</string>`);
  const variables = Object.entries(env).map(
    ([name, value]) => `    <key>${name}</key>\n    <string>${xml(value)}</string>`,
  );
  const log = isRoot ? "/var/log/outbox.log" : `${home}/Library/Logs/outbox.log`;
  return `<?xml version="1.0" encoding="UTF-8"?>
<!DOCTYPE plist PUBLIC "-//Apple//DTD PLIST 1.0//EN" "http://www.apple.com/DTDs/PropertyList-1.0.dtd">
<plist version="1.0">
<dict>
  <key>Label</key>
  <string>outbox</string>
  <key>ProgramArguments</key>
  <array>
${array.join("\n")}
  </array>
  <key>EnvironmentVariables</key>
  <dict>
${variables.join("\n")}
  </dict>
  <key>KeepAlive</key>
  <true/>
  <key>ThrottleInterval</key>
  <integer>60</integer>
  <key>ExitTimeOut</key>
  <integer>${stopS}</integer>
  <key>StandardErrorPath</key>
  <string>${xml(log)}</string>
</dict>
</plist>
`;
}

function xml(text: string): string {
  // oxlint-disable-next-line no-control-regex
  if (/[\x00-\x08\x0b\x0c\x0e-\x1f]/.test(text))
    throw new OutboxError(
      "data",
      `a property list cannot contain control characters: ${escapeControls(text)}`,
      "use a symlink with a simpler name",
    );
  return text.replaceAll(/[&<>\t\n\r]/g, (character) => `&#${character.charCodeAt(0)};`);
}
