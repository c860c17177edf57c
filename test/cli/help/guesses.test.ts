/**
 * Wrong guesses on the command line. Each gets one hint, and the command at its end is split by a
 * real shell, run on a fresh database, and checked for its effect.
 */
import { expect, test } from "bun:test";
import fc from "fast-check";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { withGuess } from "../../../src/cli/guesses/hint.ts";
import * as vocabulary from "../../../src/cli/guesses/vocabulary.ts";
import { OutboxError } from "../../../src/core/errors.ts";
import { hostClock } from "../../../src/platform/host.ts";
import { CRONTAB } from "../../docs/reader.ts";
import { COMMANDS, parse } from "../../fixtures/cli/commands.ts";
import { lines } from "../../fixtures/cli/lines.ts";
import { inProcess, ioIn } from "../in_process.ts";
import type { Result } from "../outbox.ts";
import { Workstation } from "../running.ts";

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
    writeFileSync(this.file("b.json"), '{"n":1}');
    writeFileSync(this.file("b.jsonl"), '{"kind":"k","deliver_to":"batch"}');
    writeFileSync(this.file("s.yaml"), JSON.stringify(SETTINGS), { mode: 0o600 });
    mkdirSync(dirname(this.database), { recursive: true, mode: 0o700 });
    if (database !== undefined) writeFileSync(this.database, database, { mode: 0o600 });
  }

  /** Runs a line as bash splits it. `|` passes stdout on, and `&&` stops at a failure. */
  async type(line: string, now = NOW): Promise<Result> {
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
        stdin: result.stdout,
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
    const read = async (...argv: string[]) =>
      (await inProcess([...argv, "--json"], { cwd: this.home, env: this.env() })).stdout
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
  await me.type("outbox enqueue --kind build --to me --text old --dedup-key one --now", old);
  await me.type("outbox enqueue --kind order --to erp --max-attempts 1 --now");
  await me.type("outbox enqueue --kind order --to erp && outbox hold --to nas");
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
const HELLO = '4 note me pending {"text":"hello"}';
const NOTE = "enqueue --kind note --to me";
const NEW = "4 k me pending";
const PING = `4 revival_ping work pending {"reset_epoch":${NOW + 18_000}} due=300 expires=360`;

/** What was typed, the suggested command, and its change to the state or else its output. */
const GUESSES: readonly (readonly [string, string, string | RegExp])[] = [
  ["send me hello", `${NOTE} --text hello`, HELLO],
  ["enqueue me hello", `${NOTE} --text hello`, HELLO],
  ["enqueue hello", `${NOTE} --text hello`, HELLO],
  ["enqueue", `${NOTE} --text hello`, HELLO],
  ["enqueue --to me", `${NOTE} --text hello`, HELLO],
  ["enqueue --text hello", `${NOTE} --text hello`, HELLO],
  ["mail -s hello me", `${NOTE} --text hello`, HELLO],
  ["send to me hello", `${NOTE} --text hello`, HELLO],
  ["at now + 1 hour me hello", `${NOTE} --delay '1 hour' --text hello`, `${HELLO} due=60`],
  [`push me '{"n":1}'`, `${NOTE} --body '{"n":1}'`, '4 note me pending {"n":1}'],
  [
    `send me "it's" '$(x)'`,
    `${NOTE} --text 'it'\\''s $(x)'`,
    `4 note me pending {"text":"it's $(x)"}`,
  ],
  [
    "send me $'a\\e[2J'",
    `${NOTE} --text 'a'$'\\x1b''[2J'`,
    '4 note me pending {"text":"a\\u001b[2J"}',
  ],
  [
    "send -100123 hello",
    "enqueue --kind note --to=-100123 --text hello",
    HELLO.replace("me", "-100123"),
  ],
  ["enqueue k --to me --text hi", `${TO} --text hi`, `${NEW} {"text":"hi"}`],
  ["import b.jsonl", "enqueue --batch b.jsonl", "4 k batch pending {}"],
  [`${TO} --text hello world`, `${TO} --text 'hello world'`, `${NEW} {"text":"hello world"}`],
  ["enqueue –kind k —to me --text “a b”", `${TO} --text 'a b'`, `${NEW} {"text":"a b"}`],
  [`${TO} --body {“n”:1}`, `${TO} --body '{"n":1}'`, `${NEW} {"n":1}`],
  [`${TO} --body hello`, `${TO} --text hello`, `${NEW} {"text":"hello"}`],
  [`${TO} --body @b.json`, `${TO} --body-file b.json`, `${NEW} {"n":1}`],
  [`${TO} -d @b.json`, `${TO} --body-file b.json`, `${NEW} {"n":1}`],
  [`${TO} b.json`, `${TO} --body-file b.json`, `${NEW} {"n":1}`],
  [`${TO} --payload '{"n":1}'`, `${TO} --body '{"n":1}'`, `${NEW} {"n":1}`],
  ["enqueue -k k --destination me --message hi", `${TO} --text hi`, `${NEW} {"text":"hi"}`],
  [
    `${TO} --retries 3 --key x`,
    `${TO} --max-attempts 3 --dedup-key x`,
    `${NEW} {} attempts=3 key=x`,
  ],
  [`${TO} --delay tomorrow`, `${TO} --not-before tomorrow`, `${NEW} {} due=1440`],
  [`${TO} --delay tomorrow 9am`, `${TO} --not-before 'tomorrow 9am'`, `${NEW} {} due=1980`],
  [`${TO} --delay 5 minutes`, `${TO} --delay '5 minutes'`, `${NEW} {} due=5`],
  [`${TO} --not-before 5m`, `${TO} --delay 5m`, `${NEW} {} due=5`],
  [`${TO} --at 9am`, `${TO} --not-before 9am`, `${NEW} {} due=540`],
  [`${TO} --at 5m`, `${TO} --delay 5m`, `${NEW} {} due=5`],
  [`${TO} --in 5m`, `${TO} --delay 5m`, `${NEW} {} due=5`],
  [`${TO} --ttl 1h`, `${TO} --expires-in 1h`, `${NEW} {} expires=60`],
  [`${TO} --ttl 9am`, `${TO} --expires-at 9am`, `${NEW} {} expires=540`],
  [`${TO} --expires-at 1h`, `${TO} --expires-in 1h`, `${NEW} {} expires=60`],
  [`${TO} --every 1h`, "help schedules", /cron/],
  [`${TO} --priority high`, "help settings", /priority/],

  ["hold erp", "hold --to erp", "hold erp"],
  ["pause erp", "hold --to erp", "hold erp"],
  ["pause erp 2h", "hold --to erp --for 2h", "hold erp ends=120"],
  ["hold --to erp --for 9am", "hold --to erp --until 9am", "hold erp ends=540"],
  ["stop", "hold --all", "hold all"],
  ["hold 3 --for 2h", "retry 3 --delay 2h", "3 order erp pending {} due=120"],
  ["resume nas", "resume --to nas", "-hold nas"],
  ["unpause nas", "resume --to nas", "-hold nas"],
  ["delete hold nas", "resume --to nas", "-hold nas"],
  ["hold list", "hold", /^nas /m],

  ["retry erp", "retry --to erp", "2 order erp pending {}"],
  ["retry order", "retry --kind order", "2 order erp pending {}"],
  ["retry failed", "retry --status dead_letter", "2 order erp pending {}"],
  ["retry 2 --now", "retry 2", "2 order erp pending {}"],
  ["requeue 2", "retry 2", "2 order erp pending {}"],
  [
    "resend 1",
    "ls --export 1 | outbox enqueue --batch - --dedup-window 1ms",
    '4 build me pending {"text":"old"}',
  ],
  ["cancel erp", "cancel --to erp", "3 order erp expired {}"],
  ["kill 3", "cancel 3", "3 order erp expired {}"],
  ["purge erp", "purge --to erp", "-2"],
  ["purge 1,2", "purge 1 2", "-1, -2"],
  ["rm -f 2", "purge 2", "-2"],
  ["purge --older-than 30d", "purge --before 30d", "-1"],
  ["prune 30d -y", "purge --before 30d", "-1"],
  ["clear", "purge --all --dry-run", /^2 messages would be purged/],
  ["purge -n --all", "purge --dry-run --all", /would be purged/],

  ["inspect 2", "show 2", /dead/],
  ["2", "show 2", /dead/],
  ["outbox show 2", "show 2", /dead/],
  ["why 2", "show 2", /dead/],
  ["get 2", "show 2", /dead/],
  ["describe job 2", "show 2", /dead/],
  ["status 2", "show 2", /dead/],
  ["show '#2'", "show 2", /dead/],
  ["show me", "ls --to me", /^ID.*\n *1 .*\n$/],
  ["get messages -o json", "ls --json", /^(\{.*\n){3}$/],
  ["failed", "ls --status dead_letter", /^ID.*\n *2 .*\n$/],
  ["dlq list", "ls --status dead_letter", /^ID.*\n *2 .*\n$/],
  ["ls --failed", "ls --status dead_letter", /^ID.*\n *2 .*\n$/],
  ["ls --state waiting", "ls --status pending", /^ID.*\n *3 .*\n$/],
  ["ls --after 2d", "ls --since 2d", /^ID.*\n(.*\n){2}$/],
  ["ls -n 1", "ls --limit 1", /^ID.*\n *3 .*\n$/],
  ["ls -1", "ls --limit 1", /^ID.*\n *3 .*\n$/],
  ["ls --all", "ls --limit 0", /^ID.*\n(.*\n){3}$/],
  ["ls --format json", "ls --json", /^(\{.*\n){3}$/],
  ["--json ls", "ls --json", /^(\{.*\n){3}$/],
  ["ls --jsno", "ls --json", /^(\{.*\n){3}$/],
  ["logs -f", "ls --watch", /erp/],
  ["ls --follow", "ls --watch", /erp/],
  ["export", "ls --export", /^(\{.*"body".*\n){3}$/],
  ["help copy", "ls --help", /Copy messages to another database/],
  ["history", "audit", /nas/],
  ["who", "audit", /nas/],

  ["validate s.yaml", "config check --config s.yaml", /s\.yaml/],
  ["-c s.yaml settings", "config show --config s.yaml", /notify_template/],
  ["config get timeout", "config show", /timeout/],
  ["config", "config check", /./],
  ["completion", "completion bash", /complete/],
  ["service", "service cron", /run --once/],
  ["install", "service cron", /run --once/],
  ["service install", "service cron --install", /^Added/],
  ["run -d", "service --help", /systemd/],
  ["flush -n", "run --once --dry-run", /erp/],
  ["test --to me hi", "test me --text hi", /hi/],
  ["webhook", "help webhooks", /http/],
  ["schedule", "help schedules", /cron/],
  ["throttle --to erp 5/s", "help settings", /pace/],
  ["help retries", "help settings", /max_attempts/],
  ["wake work --in 5h", "revive work --reset-in 5h", PING],
  ["revive work 5h", "revive work --reset-in 5h", PING],
  ["help send", "enqueue --help", /--kind/],
  ["-v", "version", /^outbox \d/],
];

test.each(GUESSES)("outbox %s", async (typed, suggested, effect) => {
  using me = new Newcomer(SEED.database);
  me.isAtTerminal = suggested.includes("--watch");
  const { code, stderr } = await me.type(`outbox ${typed}`);
  expect(code).toBeOneOf([1, 2, 65]);
  expect(await changes(me)).toBe("");
  expect(stderr).toEndWith(`: outbox ${suggested}\n`);
  const pasted = await me.type(stderr.slice(stderr.lastIndexOf(": outbox ") + 2));
  expect(pasted).toMatchObject({ code: 0 });
  if (typeof effect === "string") expect(await changes(me)).toBe(effect);
  else {
    expect(pasted.stdout).toMatch(effect);
    expect(await changes(me)).toBe("");
  }
});

test.each([
  ["enqueue", 2, /^enqueue requires --kind and --to; /],
  ["logs", 2, /stderr.*cron mails.*journal.*: outbox ls --watch --json$/],
  ["resend 2", 2, /not delivered: outbox retry 2; /],
  ["resend shop:2", 2, /ls --export shop:2 \| outbox enqueue .*--source shop$/],
  ["retry --failed", 2, /still being retried, use --failing/],
  ["migrate --to other.db", 2, /--export.*: outbox ls --help$/],
  ["ls --status dead_letter --to erp --kind x", 0, /^no messages match$/i],
  ["copy postgres://me:secret@db/app", 2, /did you mean ls --export\?/],
  ["flush", 2, /outbox retry --failing/],
  ["config set retries 5", 2, /max_attempts: 6 .*: outbox config edit$/],
  ["config set dispatch.rate_limit 5/s", 2, /pace.*: outbox config edit$/],
  ["move 3 --into other.db", 2, /add it under sources in the settings/],
  [`${TO} --not-before 'tomorrow 9'`, 2, /"tomorrow 9am"/],
  ["doctor --source shop", 2, /: outbox status --source shop$/],
  ["--db 'my db' ui", 2, /: outbox web --db 'my db'$/],
  ["move 3 shop", 2, /: outbox move 3 --into shop$/],
  ["move 3 --to shop", 2, /: outbox move 3 --into shop$/],
  [`${TO} --retry 3d`, 2, / --retry-for 3d$/],
  ["worker", 2, /: outbox run$/],
  ["list --db postgres://me:secret@db/app", 2, /PGPASSWORD.* --db postgres:\/\/me@db\/app$/],
  ["list --db mysql://me:secret@db/app", 2, /did you mean ls\? See outbox ls --help$/],
  ["enqueue --kind k --to ''", 2, /value is ""; .*unset shell variable, and use --to DEST$/],
  ["purge --to --all", 2, /unset shell variable, and use --to DEST$/],
  [`${TO} --body hello`, 65, /did you mean --text\?/],
  [`${TO} --body '{n:1}'`, 65, /use a JSON object such as \{"n": 1\}$/],
  [`${TO} --in 30`, 2, /did you mean --delay\? .*missing a unit.* 30d$/],
  ["test me --body @b.json", 65, /--body "\$\(cat b\.json\)"/],
  ["service", 2, /cron, systemd, launchd/],
  ["completion tcsh", 2, /one of bash, zsh, fish$/],
  ["ls --once", 2, /--once is a flag of run; see outbox ls --help$/],
  ["ls -x", 2, /"-x" for ls; see outbox ls --help$/],
  ["show 01a2b326", 1, /not found; give all 32 digits.*number from outbox ls$/],
  ["retry 01a2b326", 1, /all 32 digits/],
  ["cancel 01a2b326", 1, /all 32 digits/],
  ["purge 01a2b326", 1, /all 32 digits/],
  ["ack 01a2b326 token", 1, /all 32 digits/],
])("outbox %s exits %d and says %p", async (typed, code, hint) => {
  using me = new Newcomer(SEED.database);
  const result = await me.type(`outbox ${typed}`);
  expect(result.stderr.trimEnd().replace(/^outbox: /, "")).toMatch(hint);
  expect([result.code, result.stderr.includes("secret")]).toEqual([code, false]);
});

test.each([
  "purge --all --limit 1",
  "purge --all --no-pending",
  "purge --all --confirm=false",
  "purge --all --dry-run=false",
  "purge --newer-than 1",
  "purge --older-than 30",
  "purge --for 3d",
  "purge -l 2",
  "delete schedule nightly",
  "purge --to '' -y",
])("no command is suggested for outbox %s, which could change too much", async (typed) => {
  using me = new Newcomer(SEED.database);
  const { code, stderr } = await me.type(`outbox ${typed}`);
  expect([code, stderr]).toEqual([2, expect.not.stringMatching(/try: |--force/i)]);
});

test.each([
  ["--to epr", 'the destination "epr"', "hold erp"],
  ["--to order --for 1h", 'the destination "order"', "hold order ends=60"],
  ["--kind biuld", 'the kind "biuld"', "hold build"],
])("hold %s holds and warns, and its hint moves the hold", async (flags, unknown, effect) => {
  using me = new Newcomer(SEED.database);
  const { code, stdout, stderr } = await me.type(`outbox hold ${flags} --json`);
  expect([code, JSON.parse(stdout).id]).toEqual([0, 2]);
  const [why, command = ""] = stderr.split("; did you mean: ");
  expect(why).toBe(`outbox: no recent message has ${unknown}`);
  expect(await me.type(command)).toMatchObject({ code: 0, stderr: "" });
  expect(await changes(me)).toBe(effect);
});

test("an empty list of dead letters leads to the messages that are still failing", async () => {
  using me = new Newcomer();
  await me.type("outbox enqueue --kind order --to erp --now");
  const { stderr } = await me.type("outbox ls --status dead_letter --to erp");
  expect(stderr).toEndWith(": outbox ls --failing --to erp\n");
  expect((await me.type("outbox ls --failing --to erp")).stdout).toMatch(/^ID.*\n *1 .*\n$/);
  const other = await me.type("outbox ls --status dead_letter --to nas");
  expect(other.stderr).not.toContain("--failing");
});

test.each(["failures", "ls --failed --to erp"])("outbox %s leads to both lists", async (typed) => {
  using me = new Newcomer(SEED.database);
  await me.type("outbox enqueue --kind order --to erp --now");
  const listed = [];
  for (const [line] of (await me.type(`outbox ${typed}`)).stderr.matchAll(/outbox ls [^;\n]*/g))
    listed.push((await me.type(line)).stdout.match(/^ *\d+/gm)?.map(Number));
  expect(listed).toEqual([[4], [2]]);
});

test.each([
  ["copy other.db", "other.db", 3],
  ["copy --to other.db", "other.db", 3],
  ["export --to other.db", "other.db", 3],
  ["cp 2 other.db", "other.db", 1],
  ["copy --to erp other.db", "other.db", 2],
  ["copy", "copy.db", 3],
])("the hint for outbox %s copies messages to %s", async (typed, file, copies) => {
  using me = new Newcomer(SEED.database);
  const { stderr } = await me.type(`outbox ${typed}`);
  expect(stderr).toMatch(/delivered messages are sent again/i);
  await me.type(stderr.slice(stderr.lastIndexOf(": outbox ") + 2));
  expect((await me.type(`outbox ls --json --db ${file}`)).stdout.match(/\n/g)).toHaveLength(copies);
  expect(await changes(me)).toBe("");
});

test("hold does not take a numbered sibling for a typo", async () => {
  using me = new Newcomer();
  await me.type("outbox enqueue --kind k --to seat-1");
  expect((await me.type("outbox hold --to seat-2")).stderr).toEndWith('"seat-2"\n');
});

test("hold knows a destination whose messages are all finished", async () => {
  using me = new Newcomer(SEED.database);
  me.sql("DELETE FROM dispatch_destinations WHERE deliver_to = 'me'");
  expect(await me.type("outbox hold --to me")).toMatchObject({ code: 0, stderr: "" });
});

test("a hold with an end and no similar name warns only on a terminal", async () => {
  using me = new Newcomer(SEED.database);
  const hold = ["hold", "--to", "phone", "--for", "8h"];
  await me.here(hold, { stdout: /on hold/ });
  await me.here(hold, { stdout: /on hold/, stderr: /"phone"/ }, { terminal: { stderr: true } });
});

test("enqueue warns of curly quotes around a name", async () => {
  using me = new Newcomer(SEED.database);
  const { code, stderr } = await me.type("outbox enqueue --kind k --to “me”");
  expect([code, stderr]).toEqual([0, expect.stringContaining("curly quotes of “me”")]);
});

test("every word of the vocabulary leads to a command or flag that exists", () => {
  const { COMMANDS: borrowed, WITH_ID, ELSEWHERE, FLAGS } = vocabulary;
  const names = COMMANDS.flatMap(({ flags, words }) => [
    ...Object.keys(flags),
    ...words.map(({ name }) => name),
  ]);
  const used = [...FLAGS.values()].flatMap(({ line }) => line.replace(/=[^|]*/g, "").split("|"));
  expect(used.filter((name) => ![...names, "", "config", "db"].includes(name))).toEqual([]);
  const wrong = [...borrowed.values(), ...WITH_ID.values(), ...ELSEWHERE.values()].filter(
    ({ line }) => {
      const command = COMMANDS.find(({ name }) => `${line} `.startsWith(`${name} `));
      const flags = line.match(/(?<=--)[\w-]+/g) ?? [];
      return command === undefined || flags.some((flag) => !(flag in command.flags));
    },
  );
  expect(wrong).toEqual([]);
  expect(COMMANDS.filter(({ name }) => borrowed.has(name))).toEqual([]);
});

test("guessing never throws, and whatever it suggests parses", () => {
  const io = ioIn({ cwd: "/", env: {} });
  const word = fc.constantFrom(...vocabulary.COMMANDS.keys(), ...COMMANDS.map(({ name }) => name));
  const flag = fc.constantFrom(...vocabulary.FLAGS.keys()).map((name) => `--${name}`);
  const value = fc.constantFrom("5", "erp", "2h", "9am", "-1", "--", "“a", "b”", "{}", "all");
  const guesses = fc
    .tuple(word, fc.array(fc.oneof(flag, value, value), { maxLength: 4 }))
    .map(([first, rest]) => [...first.split(" "), ...rest]);
  let suggested = 0;
  fc.assert(
    fc.property(fc.oneof(guesses, guesses, lines), (argv) => {
      const error = new OutboxError("usage", "wrong");
      const { hint } = withGuess(error, { argv, commands: COMMANDS, io });
      const [, line] = /[Tt]ry: outbox ([^$\\]*)$/.exec(hint) ?? [];
      if (line === undefined) return;
      suggested++;
      for (const part of line.split(" | outbox "))
        parse(Array.from(part.matchAll(/'([^']*)'|\S+/g), ([all, quoted]) => quoted ?? all));
    }),
    { numRuns: 1_500 },
  );
  expect(suggested).toBeGreaterThan(100);
});
