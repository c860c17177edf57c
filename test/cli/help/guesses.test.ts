/**
 * Wrong guesses on the command line. A line after "try:" is split by a real shell, run on a fresh
 * database, and checked for its effect. Any other hint may show only what the command's help shows.
 */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { COMMON } from "../../../src/cli/args/flags.ts";
import { findCommand } from "../../../src/cli/args/parse.ts";
import { withGuess } from "../../../src/cli/guesses/hint.ts";
import * as vocabulary from "../../../src/cli/guesses/vocabulary.ts";
import { OutboxError } from "../../../src/core/errors.ts";
import { hostClock } from "../../../src/platform/host.ts";
import { CRONTAB } from "../../docs/reader.ts";
import { COMMANDS, parse } from "../../fixtures/cli/commands.ts";
import { lines } from "../../fixtures/cli/lines.ts";
import { clockAt } from "../../support/clocks.ts";
import { inProcess, ioIn } from "../../support/in_process.ts";
import type { Result } from "../../support/home.ts";
import { Workstation } from "../../support/workstation.ts";

/** 2030-01-01 00:00 UTC. */
const NOW = 1_893_456_000;
const SETTINGS = {
  dispatch: { notify_template: ["/bin/sh", "-c", 'test "$0" = me', "{deliver_to}"] },
};

class Newcomer extends Workstation {
  isAtTerminal = false;

  constructor(database?: Uint8Array) {
    super();
    this.settings(SETTINGS);
    mkdirSync(this.file("bin"));
    writeFileSync(this.file("bin/crontab"), CRONTAB, { mode: 0o700 });
    writeFileSync(this.file("s.yaml"), JSON.stringify(SETTINGS), { mode: 0o600 });
    mkdirSync(dirname(this.database), { recursive: true, mode: 0o700 });
    if (database !== undefined) writeFileSync(this.database, database, { mode: 0o600 });
  }

  /** Runs a line as bash splits it. `|` passes stdout on, and `&&` stops at a failure. */
  async runShellLine(line: string, now = NOW): Promise<Result> {
    const script = `outbox() { printf '%s\\0' "$@"; printf '\\1'; }; ${line.replace(" | ", "; ")}`;
    const split = Bun.spawnSync(["bash", "-c", script], { cwd: this.home });
    expect(split.stderr.toString()).toBe("");
    let result: Result = { code: 0, stdout: "", stderr: "" };
    for (const call of split.stdout.toString().split("\u0001").slice(0, -1)) {
      if (result.code !== 0) break;
      const argv = call.split("\0").slice(0, -1);
      const stop = new AbortController();
      result = await inProcess(argv, {
        cwd: this.home,
        env: this.env({ TZ: "UTC", PATH: `${this.file("bin")}:/usr/bin:/bin` }),
        stdin: line.includes(" | ") ? result.stdout : undefined,
        clock: { ...hostClock, now: () => now },
        terminal: { stdout: this.isAtTerminal, rows: 24 },
        stop: stop.signal,
        onOut: () => argv.includes("--watch") && stop.abort("SIGINT"),
      });
      if (stop.signal.aborted) result = { ...result, code: 0 };
    }
    return result;
  }

  /** Returns a line for each message and hold. Times are minutes from now. */
  async state(): Promise<string[]> {
    const surroundings = { cwd: this.home, env: this.env(), clock: clockAt(NOW) };
    const read = async (...argv: string[]) =>
      (await inProcess([...argv, "--json"], surroundings)).stdout
        .split("\n")
        .filter(Boolean)
        .map((line) => JSON.parse(line));
    const time = (name: string, at: number | null): string =>
      at === null || at <= NOW ? "" : ` ${name}=${(at - NOW) / 60}`;
    const messages = await read("show", "1", "2", "3", "4", "5");
    return [
      ...messages.map(
        (each) =>
          `${each.seq} ${each.kind} ${each.deliver_to} ${each.status} ` +
          JSON.stringify(JSON.parse(each.payload).body) +
          (each.status === "pending" ? time("due", each.next_attempt_at) : "") +
          time("expires", each.expires_at) +
          (each.max_attempts === 3 ? ` attempts=3 key=${each.dedup_key}` : ""),
      ),
      ...(await read("hold")).map(
        (each) => `hold ${each.deliver_to ?? each.kind ?? "all"}${time("ends", each.ends_at)}`,
      ),
    ];
  }
}

/** Message 1 was delivered 40 days ago, 2 is a dead letter, and 3 is pending. */
const SEED = await (async () => {
  using me = new Newcomer();
  const old = NOW - 40 * 86_400;
  await me.runShellLine(
    "outbox enqueue --kind build --to me --text old --dedup-key one --now",
    old,
  );
  await me.runShellLine("outbox enqueue --kind order --to erp --max-attempts 1 --now");
  await me.runShellLine("outbox enqueue --kind order --to erp && outbox hold --to nas");
  me.sql("PRAGMA wal_checkpoint(TRUNCATE)");
  return { database: readFileSync(me.database), state: await me.state() };
})();

/** Returns the added lines of the state, or else the removed ones, each after `-`. */
async function changes(me: Newcomer): Promise<string> {
  const after = await me.state();
  const key = (line: string): string => line.replace(/^(\d+) .*/s, "$1");
  const removed = SEED.state.filter((line) => !after.map(key).includes(key(line)));
  const added = after.filter((line) => !SEED.state.includes(line));
  return [...added, ...removed.map((line) => `-${key(line)}`)].join(", ");
}

const TO = "enqueue --kind k --to me";
const NEW = "4 k me pending";
const PING = `4 revival_ping work pending {"reset_epoch":${NOW + 18_000}} due=300 expires=360`;

/** What was typed, the suggested command, and its change to the state or else its output. */
const CERTAIN: readonly (readonly [string, string, string | RegExp])[] = [
  ["add --kind k --to me --text hi", `${TO} --text hi`, `${NEW} {"text":"hi"}`],
  [`enqeue --kind k --to me --text "it's"`, `${TO} --text 'it'\\''s'`, `${NEW} {"text":"it's"}`],
  [`${TO} -m '$(x)'`, `${TO} --text '$(x)'`, `${NEW} {"text":"$(x)"}`],
  [`${TO} -m $'a\\e[2J'`, `${TO} --text 'a'$'\\x1b''[2J'`, `${NEW} {"text":"a\\u001b[2J"}`],
  [`${TO} -m =ls`, `${TO} --text '=ls'`, `${NEW} {"text":"=ls"}`],
  [`${TO} --msg=-m`, `${TO} --text=-m`, `${NEW} {"text":"-m"}`],
  [`${TO} -m –kind`, `${TO} --text '–kind'`, `${NEW} {"text":"–kind"}`],
  ["add --kind k --to -100123", "enqueue --kind k --to -100123", "4 k -100123 pending {}"],
  ["enqueue –kind k —to me", TO, `${NEW} {}`],
  [`${TO} --payload '{"n":1}'`, `${TO} --body '{"n":1}'`, `${NEW} {"n":1}`],
  ["enqueue -k k --destination me --message hi", `${TO} --text hi`, `${NEW} {"text":"hi"}`],
  [
    `${TO} --attempts 3 --idempotency-key x`,
    `${TO} --max-attempts 3 --dedup-key x`,
    `${NEW} {} attempts=3 key=x`,
  ],
  [`${TO} --dedup-key x --dedup-for 1h`, `${TO} --dedup-key x --dedup-window 1h`, `${NEW} {}`],
  [`${TO} --at 9am`, `${TO} --not-before 9am`, `${NEW} {} due=540`],
  [`${TO} --in 5m`, `${TO} --delay 5m`, `${NEW} {} due=5`],
  [`${TO} --ttl 1h`, `${TO} --expires-in 1h`, `${NEW} {} expires=60`],
  ["wakeup work --in 5h", "revive work --reset-in 5h", PING],

  ["pause --to erp --for 2h", "hold --to erp --for 2h", "hold erp ends=120"],
  ["unpause --to nas", "resume --to nas", "-hold nas"],
  ["delete hold --to nas", "resume --to nas", "-hold nas"],
  ["requeue 2", "retry 2", "2 order erp pending {}"],
  ["dlq retry", "retry --status dead_letter", "2 order erp pending {}"],
  ["kill 3", "cancel 3", "3 order erp expired {}"],
  ["rm 2", "purge 2", "-2"],
  ["purge --older-than 30d", "purge --before 30d", "-1"],
  ["purge -n --all", "purge --dry-run --all", /would be purged/],

  ["inspect 2", "show 2", /dead/],
  ["outbox show 2", "show 2", /dead/],
  ["why 2", "show 2", /dead/],
  ["get 2", "show 2", /dead/],
  ["status 2", "show 2", /dead/],
  ["list messages -j", "ls --json", /^(\{.*\n){3}$/],
  ["jobs list", "jobs", /No named jobs/],
  ["dead", "ls --status dead_letter", /^ID.*\n *2 .*\n$/],
  ["dlq list", "ls --status dead_letter", /^ID.*\n *2 .*\n$/],
  ["ls -n 1", "ls --limit 1", /^ID.*\n *3 .*\n$/],
  ["ls --jsno", "ls --json", /^(\{.*\n){3}$/],
  ["ls --follow", "ls --watch", /erp/],
  ["history", "audit", /nas/],
  ["who", "audit", /nas/],

  ["-c s.yaml settings", "config show --config s.yaml", /notify_template/],
  ["service crn", "service cron", /run --once/],
  ["flush -n", "run --once --dry-run", /erp/],
  ["-v", "version", /^outbox \d/],
];

test.each(CERTAIN)("outbox %s is repeated as %s", async (typed, suggested, effect) => {
  using me = new Newcomer(SEED.database);
  me.isAtTerminal = suggested.includes("--watch");
  const { code, stderr } = await me.runShellLine(`outbox ${typed}`);
  expect(code).toBe(2);
  expect(await changes(me)).toBe("");
  expect(stderr).toEndWith(`ry: outbox ${suggested}\n`);
  const pasted = await me.runShellLine(stderr.slice(stderr.lastIndexOf(": outbox ") + 2));
  expect(pasted).toMatchObject({ code: 0 });
  if (typeof effect === "string") expect(await changes(me)).toBe(effect);
  else {
    expect(pasted.stdout).toMatch(effect);
    expect(await changes(me)).toBe("");
  }
});

/** The command that must be named, what else the hint must say, and the lines that were typed. */
const UNCERTAIN: readonly (readonly [command: string, says: RegExp, typed: readonly string[]])[] = [
  [
    "send",
    /send --in DURATION\?.*; example: .* --in 5m /,
    [
      "remind me 'call mum' in 20m",
      "remind me to call mum tomorrow",
      "remind --kind k --to me --text hi",
      "reminder tea 5m",
      "in 20m call mum",
      "delay 5m --kind k --to me",
    ],
  ],
  ["send", /example: .* --at /, ["at now + 1 hour me hello", "at 9am --kind k --to me"]],
  [
    "enqueue",
    /--kind KIND --to DEST/,
    [`push me '{"n":1}'`, "enqueue k --to me --text hi", `${TO} b.json`],
  ],
  ["send", /--title/, ["mail -s hello me"]],
  ["enqueue", /outbox send --at TIME TEXT/, ["enqueue --at 9am"]],
  ["enqueue", /--batch FILE\?/, ["import b.jsonl"]],
  [
    "enqueue",
    /plain quotes around a value/i,
    [`${TO} --text hello world`, `${TO} --delay 5 minutes`, "enqueue –kind k —to me --text “a b”"],
  ],
  [
    "enqueue",
    /text goes after --text/,
    ["enqueue --ack hello", "enqueue hello --dedup-key=k", `${TO} --expires-in 1h 'disk full'`],
  ],
  ["enqueue", /^(?!.*goes after --text)/, [`${TO} --text hi --title Good day`]],
  ["enqueue", /or use --body-file/, [`${TO} -d @b.json`]],
  ["enqueue", /--max-attempts or --retry-for\?/, [`${TO} --retries 3 --key x`, `${TO} --retry 3d`]],
  ["enqueue", /or use --not-before/, [`${TO} --delay tomorrow 9am`]],
  ["enqueue", /or use --delay/, [`${TO} --at 5m`]],
  ["enqueue", /or use --expires-at/, [`${TO} --ttl 9am`]],
  ["enqueue", /did you mean --delay\? .*missing a unit.* 30d;/, [`${TO} --in 30`]],

  [
    "hold",
    /--to, --kind or --ordering-key; to pause a schedule, set paused: true/,
    ["pause standup", "disable standup", "stop standup", "hold erp", "pause erp 2h", "pause"],
  ],
  [
    "hold",
    /a hold pauses delivery by/i,
    ["pause erp", "pause 5551234567", "mute standup --for 1h"],
  ],
  ["hold", /stops a runner/, ["stop"]],
  ["hold", /--for or --until\?/, ["hold --to erp --at 9am"]],
  ["resume", /paused: true/, ["resume nas", "unpause nas", "delete hold nas", "unpause"]],
  ["run", /schedules run NAME/, ["run standup"]],
  ["run", /--once\?/, ["run once"]],

  ["retry", /--delay DURATION\?/, ["hold 3 --for 2h", "pause 3", "snooze 3", "postpone 3 2h"]],
  ["retry", /--to, --kind/, ["retry erp", "retry order"]],
  ["retry", /--failing or --status dead_letter\?/, ["retry failed", "retry --failed"]],
  ["retry", /example: outbox retry 417$/, ["retry 2 --now", "uncancel 3"]],
  ["retry", /ls --export ID into enqueue/, ["resend 1", "resend 2", "resend shop:2", "replay"]],
  ["retry", /--delay or --not-before or --since\?/, ["retry --after 1h --all"]],
  ["cancel", /--to, --kind/, ["cancel erp", "kill", "kill erp"]],
  ["cancel", /IDs cannot be combined/, ["kill --search order 3"]],
  ["purge", /--to, --kind/, ["purge erp", "purge 1,2", "rm"]],
  ["purge", /--before TIME\?/, ["prune 30d -y", "prune 30", "clear"]],
  ["purge", /missing a unit/, ["purge --newer-than 1", "purge --older-than 30"]],
  ["purge", /--limit is a flag of ls/, ["purge --all --limit 1"]],
  ["purge", /confirmation/, ["purge --all --confirm=false", "purge --to '' -y"]],
  ["purge", /\[flags\]/, ["rm -f 2", "purge -n 2", "purge --for 3d", "unpurge 2"]],
  ["move", /--into SOURCE/, ["move 3 shop", "move 3 --to shop", "mv --all --dest shop"]],

  ["show", /example: outbox show 417$/, ["2", "describe job 2", "show '#2'"]],
  ["show", /outbox ls finds messages by --to/, ["show me"]],
  ["show", /--wait\?/, ["tail 3"]],
  ["ls", /--json\?/, ["get messages -o json", "ls --format json"]],
  ["ls", /--failing or .*--status dead_letter\?/, ["failed", "failures", "ls --failed --to erp"]],
  ["ls", /--failing or --status dead_letter\?/, ["ls --error", "ls error", "ls --error --to erp"]],
  ["ls", /--error\?/, ["ls error refused"]],
  ["ls", /--status pending\?/, ["ls waiting", "ls --queued"]],
  ["ls", /--status\? However, invalid --status "waiting"/, ["ls --state waiting"]],
  ["ls", /--limit 0\?/, ["ls --all", "ls all"]],
  ["ls", /--to, --kind and --search/, ["ls -1", "ls erp", "ls nothing"]],
  ["ls", /--search TEXT\?/, ["search order 305"]],
  ["ls", /--watch/, ["ls --tail 3", "ls --follow"]],
  ["ls", /--watch\?.*stderr.*cron mails.*journal/, ["logs", "logs -f"]],
  [
    "ls",
    /did you mean ls\?/,
    ["postgres", "mysql"].map((s) => `list --db ${s}://me:secret@db/app`),
  ],
  [
    "ls",
    /delivered messages are sent again.*example: outbox ls --export .* \| outbox enqueue --db/,
    [
      "export",
      "export --to other.db",
      "copy",
      "copy other.db",
      "copy --to other.db",
      "copy --to erp other.db",
      "copy postgres://me:secret@db/app",
      "cp 2 other.db",
      "migrate --to other.db",
    ],
  ],

  ["config", /config check\?.*--config FILE/, ["validate s.yaml"]],
  ["config", /config show\?/, ["config get timeout"]],
  [
    "config",
    /config edit\?.*outbox help settings/,
    ["config set retries 5", "config set dispatch.rate_limit 5/s"],
  ],
  ["config", /one of check, show/, ["config"]],
  ["completion", /one of bash, zsh, fish/, ["completion"]],
  ["service", /example: outbox service cron --install$/, ["service", "install", "service install"]],
  ["init", /did you mean init/, ["setup slack", "setup tmux"]],
  ["status", /--check \[limits\]/, ["health --max-dead 1"]],
  ["show", /--wait delivered/, ["inspect 1 --timeout 2h"]],
  ["test", /test \[DEST\]/, ["test --to me hi"]],
  ["revive", /example: .*--reset-in 5h/, ["wake work --in 5h", "revive work 5h"]],
];

test.each(
  UNCERTAIN.flatMap(([name, says, all]) => all.map((typed) => [typed, name, says] as const)),
)("outbox %s gets the usage of %s", async (typed, name, says) => {
  using me = new Newcomer(SEED.database);
  const { code, stderr } = await me.runShellLine(`outbox ${typed}`);
  expect(code).toBeOneOf([1, 2]);
  expect(await changes(me)).toBe("");
  const hint = stderr.trimEnd().split("\n").at(-1) ?? "";
  expect(hint).not.toMatch(/\btry: |secret|--force/i);
  expect(hint).toMatch(says);
  // Both lines are those of the help, so none of the user's words can be in them.
  const { usage, examples } = findCommand(name, COMMANDS);
  expect(hint.replace(/^.*?sage: /, "")).toBeOneOf(
    examples
      .filter(({ line }) => !line.includes("--all"))
      .map(({ line }) => `outbox ${usage}; example: ${line}`),
  );
});

test.each([
  ["enqueue", 2, /^enqueue requires --kind and --to; .*--text/],
  ["enqueue --to me", 2, /^enqueue requires --kind; /],
  ["enqueue --text hello", 2, /^enqueue requires --kind and --to; /],
  [`${TO} --every 1h`, 2, /see outbox help schedules$/],
  [`${TO} --priority high`, 2, /priority.*see outbox help settings$/],
  [`${TO} --urgent`, 2, /only orders the queue.*\?priority=high.*ntfy.*quiet hours.*another --to/],
  [`${TO} --delay tomorrow`, 2, /not a duration; .*; or use --not-before$/],
  [`${TO} --not-before 5m`, 2, /not a time; .*; or use --delay$/],
  [`${TO} --expires-at 1h`, 2, /or use --expires-in$/],
  [`${TO} --not-before 'tomorrow 9'`, 2, /"tomorrow 9am"/],
  [`${TO} --body hello`, 65, /or use .*--text/],
  [`${TO} --body @b.json`, 65, /or use --body-file/],
  [`${TO} --body {“n”:1}`, 65, /use a JSON object such as \{"n": 1\}/],
  [`${TO} --body '{n:1}'`, 65, /use a JSON object such as \{"n": 1\}/],
  ["test me --body @b.json", 65, /or use --text$/],
  ["hold --to erp --for 9am", 2, /or use --until$/],
  ["ls --after 2d", 2, /or use --since$/],
  ["--json ls", 2, /use outbox COMMAND --json$/],
  ["--limit 5 ls", 2, /use outbox COMMAND --limit$/],
  ["hold list", 2, /; outbox hold without flags lists the holds; see outbox help hold$/],
  ["holds --to erp", 2, /; outbox hold without flags lists the holds; see outbox help hold$/],
  ["run -d", 2, /service manager.*see outbox help service$/],
  ["webhook", 2, /see outbox help webhooks$/],
  ["schedule", 2, /outbox schedules lists.*see outbox help schedules$/],
  ["delete schedule nightly", 2, /see outbox help schedules$/],
  ["throttle --to erp 5/s", 2, /dispatch\.pace.*see outbox help settings$/],
  ["help retries", 2, /max_attempts.*see outbox help settings$/],
  ["help push", 2, /see outbox enqueue --help$/],
  ["man push", 2, /see outbox enqueue --help$/],
  ["help copy", 2, /see outbox ls --help$/],
  ["ls --status dead_letter --to erp --kind x", 0, /^no messages match$/i],
  ["cancel --status due", 2, /"due"; use one of pending, /],
  ["flush", 2, /outbox retry --failing/],
  ["move 3 --into other.db", 2, /add it under sources in the settings/],
  ["stats", 2, /: outbox status$/],
  ["stats --check --max-age 15m", 2, /: outbox status --check --max-age 15m$/],
  ["stats --prometheus o.prom", 2, /: outbox status --prometheus o.prom$/],
  ["doctor --source shop", 2, /: outbox status --source shop$/],
  ["--db 'my db' ui", 2, /: outbox web --db 'my db'$/],
  ["exec --ok-exit 3 -- true", 2, /: outbox exec --ok 3 -- true$/],
  ["exec --name a --timeout 2h -- true", 2, /did you mean exec -- timeout DURATION CMD\?/],
  ["worker", 2, /: outbox run$/],
  ["enqueue --kind k --to ''", 2, /value is ""; .*unset shell variable, and use --to DEST$/],
  ["purge --to --all", 2, /unset shell variable, and use --to DEST$/],
  ["purge --all --no-pending", 2, /for purge; see outbox purge --help$/],
  ["purge --all --dry-run=false", 2, /does not take a value; use just --dry-run$/],
  ["purge -l 2", 2, /for purge; see outbox purge --help$/],
  ["completion tcsh", 2, /one of bash, zsh, fish$/],
  ["ls --once", 2, /--once is a flag of run; usage: outbox ls /],
  ["ls -x", 2, /"-x" for ls; see outbox ls --help$/],
  ["show 01a2b326", 1, /not found; give all 32 digits.*number from outbox ls$/],
  ["retry 01a2b326", 1, /all 32 digits/],
  ["cancel 01a2b326", 1, /all 32 digits/],
  ["purge 01a2b326", 1, /all 32 digits/],
  ["ack 01a2b326 token", 1, /all 32 digits/],
])("outbox %s exits %d and says %p", async (typed, code, hint) => {
  using me = new Newcomer(SEED.database);
  const result = await me.runShellLine(`outbox ${typed}`);
  expect(result.stderr.trimEnd().replace(/^outbox: /, "")).toMatch(hint);
  expect(result.code).toBe(code);
});

test.each([
  ...["schedule run", "run schedule", "schedules trigger", "schedules fire", "schedules rnu"].map(
    (words) => [`${words} standup`, /ry: outbox schedules run standup$/] as const,
  ),
  ...["trigger standup", "fire standup", "schedules test standup", "test schedule standup"].map(
    (typed) => [typed, /example: outbox schedules run \w+$/] as const,
  ),
  ...["schedules pause", "schedule disable", "pause schedule"].map(
    (words) => [`${words} standup`, /set paused: true on it with outbox config edit/] as const,
  ),
  ["schedules resume standup", /remove its paused: true/],
  ...["upcoming", "tomorrow", "ls tomorrow", "ls --due", "ls --due 1d", "ls --until tomorrow"].map(
    (typed) => [typed, /--due-before.*; example: outbox ls --due-before /] as const,
  ),
  ["cancel --due tomorrow", /did you mean --due-before\? Usage: outbox cancel /],
  ["init --tmux --append", /did you mean --add\?/],
  ["defaults", /defaults in the settings/],
])("outbox %s leads to an everyday task", async (typed, hint) => {
  using me = new Newcomer(SEED.database);
  const { code, stderr } = await me.runShellLine(`outbox ${typed}`);
  expect([code, stderr.trimEnd()]).toEqual([2, expect.stringMatching(hint)]);
});

test("the example for a reminder delays its message", async () => {
  using me = new Newcomer(SEED.database);
  const { stderr } = await me.runShellLine("outbox remind me 'call mum' in 20m");
  await me.runShellLine(stderr.slice(stderr.lastIndexOf(": outbox ") + 2));
  expect(await changes(me)).toMatch(/^4 note me pending .* due=5$/);
});

test.each([
  ["--to epr", 'the destination "epr"', "hold erp"],
  ["--to order --for 1h", 'the destination "order"', "hold order ends=60"],
  ["--kind biuld", 'the kind "biuld"', "hold build"],
])("hold %s holds and warns, and its hint moves the hold", async (flags, unknown, effect) => {
  using me = new Newcomer(SEED.database);
  const { code, stdout, stderr } = await me.runShellLine(`outbox hold ${flags} --json`);
  expect([code, JSON.parse(stdout).id]).toEqual([0, 2]);
  const [why, command = ""] = stderr.split("; did you mean: ");
  expect(why).toBe(`outbox: no recent message has ${unknown}`);
  // Another scope can overlap with the one that ends, and is then named.
  const onlyLeftHolds = expect.stringMatching(/^(outbox: .* stay under the hold .*\n)*$/);
  expect(await me.runShellLine(command)).toMatchObject({ code: 0, stderr: onlyLeftHolds });
  expect(await changes(me)).toBe(effect);
});

test("an empty list of dead letters leads to the messages that are still failing", async () => {
  using me = new Newcomer();
  await me.runShellLine("outbox enqueue --kind order --to erp --now");
  const { stderr } = await me.runShellLine("outbox ls --status dead_letter --to erp");
  expect(stderr).toEndWith(": outbox ls --failing --to erp\n");
  expect((await me.runShellLine("outbox ls --failing --to erp")).stdout).toMatch(
    /^ID.*\n *1 .*\n$/,
  );
  const other = await me.runShellLine("outbox ls --status dead_letter --to nas");
  expect(other.stderr).not.toContain("--failing");
});

test("hold does not take a numbered sibling for a typo", async () => {
  using me = new Newcomer();
  await me.runShellLine("outbox enqueue --kind k --to seat-1");
  expect((await me.runShellLine("outbox hold --to seat-2")).stderr).toEndWith('"seat-2"\n');
});

test("hold knows a destination whose messages are all finished", async () => {
  using me = new Newcomer(SEED.database);
  me.sql("DELETE FROM dispatch_destinations WHERE deliver_to = 'me'");
  expect(await me.runShellLine("outbox hold --to me")).toMatchObject({ code: 0, stderr: "" });
});

test("a hold with an end and no similar name warns only on a terminal", async () => {
  using me = new Newcomer(SEED.database);
  const hold = ["hold", "--to", "phone", "--for", "8h"];
  await me.runInProcess(hold, { stdout: /on hold/ });
  await me.runInProcess(
    hold,
    { stdout: /on hold/, stderr: /"phone"/ },
    { terminal: { stderr: true } },
  );
});

test("enqueue warns of curly quotes around a name", async () => {
  using me = new Newcomer(SEED.database);
  const { code, stderr } = await me.runShellLine("outbox enqueue --kind k --to “me”");
  expect([code, stderr]).toEqual([0, expect.stringContaining("curly quotes of “me”")]);
});

test("every word of the vocabulary leads to a command or flag that exists", () => {
  const { COMMANDS: borrowed, WITH_ID, FLAGS } = vocabulary;
  const flagsIn = (line: string): string[] => line.match(/(?<=--)[\w-]+/g) ?? [];
  const names = COMMANDS.flatMap(({ flags }) => Object.keys({ ...COMMON, ...flags }));
  const used = [...FLAGS.values()].flat().flatMap(({ line }) => flagsIn(line));
  expect(used.filter((name) => !names.includes(name))).toEqual([]);
  const wrong = [...borrowed.values(), ...WITH_ID.values()].flat().filter(({ line }) => {
    const command = COMMANDS.find(({ name }) => `${line} `.startsWith(`${name} `));
    return command === undefined || flagsIn(line).some((flag) => !(flag in command.flags));
  });
  expect(wrong).toEqual([]);
  expect(COMMANDS.filter(({ name }) => borrowed.has(name))).toEqual([]);
  expect([...borrowed].filter(([, meanings]) => meanings.length > 1)).toEqual([]);
});

test("every command has an example that a hint can show", () => {
  const lacking = COMMANDS.filter(({ examples }) =>
    examples.every(({ line }) => /--all/.test(line)),
  );
  expect(lacking).toEqual([]);
});

test("guessing never throws, and a suggested line keeps every argument in its place", async () => {
  const io = ioIn({ cwd: "/", env: {} });
  const word = fc.constantFrom(...vocabulary.COMMANDS.keys(), ...COMMANDS.map(({ name }) => name));
  const names = [...vocabulary.FLAGS.keys(), "to", "kind", "all", "dry-run"];
  const flag = fc.constantFrom(...names).map((name) => `--${name}`);
  const VALUES = ["5", "erp", "2h", "9am", "-1", "“a", "b”", "{}", "=x"];
  const guesses = fc
    .tuple(word, fc.array(fc.oneof(flag, fc.constantFrom(...VALUES)), { maxLength: 4 }))
    .map(([first, rest]) => [...first.split("+"), ...rest]);
  /** The values, each with a mark if it follows a flag. */
  const valuesOf = (argv: readonly string[]): string[] =>
    argv.flatMap((each, at) =>
      VALUES.includes(each) ? [`${argv[at - 1]?.startsWith("--") ? "--" : ""} ${each}`] : [],
    );
  let suggested = 0;
  await fc.assert(
    fc.property(fc.oneof(guesses, guesses, guesses, lines), (argv) => {
      const error = new OutboxError("usage", "wrong");
      const { hint } = withGuess(error, { argv, commands: COMMANDS, io });
      const [, line] = /\b[Tt]ry: outbox ([^$\\]*)$/.exec(hint) ?? [];
      if (line === undefined) return;
      suggested++;
      const words = Array.from(line.matchAll(/'([^']*)'|\S+/g), ([all, quoted]) => quoted ?? all);
      const parsed = parse(words);
      const flags = parsed.what === "run" ? { ...COMMON, ...parsed.command.flags } : {};
      // A switch takes no value, so the word after it is an argument.
      const isSwitch = (each: string): boolean => flags[each.slice(2)]?.type === "boolean";
      const kept = valuesOf(words.map((each) => (isSwitch(each) ? "switch" : each)));
      // A line of `send` has its text after the flags.
      const inOrder = (values: string[]) => (words[0] === "send" ? values.toSorted() : values);
      expect(inOrder(kept.map((each) => each.trim().replace(/^-- /, "")))).toEqual(
        inOrder(argv.filter((each) => VALUES.includes(each))),
      );
      for (const each of kept.filter((value) => value.startsWith("--")))
        expect(valuesOf(argv)).toContain(each);
      if (words.includes("--all")) expect(argv.join(" ")).toMatch(/-al/);
    }),
    { numRuns: 3_000 },
  );
  expect(suggested).toBeGreaterThan(100);
});

test.each([
  ["ls --wacth", true],
  ["init --agents --wacth", false],
])("the hint for %s asks for a terminal: %p", async (line, asks) => {
  using place = new Workstation();
  const { stderr } = await place.runUnchecked(line.split(" "));
  expect(stderr).toContain("--watch");
  expect(stderr.includes("requires a terminal")).toBe(asks);
});
