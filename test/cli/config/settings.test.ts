/**
 * A settings file that is wrong, untrusted or missing stops only commands that execute something
 * from it. Each case is tried twice: the database is named only by the file, and then by the
 * environment.
 */
import { describe, expect, test } from "bun:test";
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname } from "node:path";
import type { Dispatch } from "../../../src/core/dispatch.ts";
import { BINARY, ID } from "../../support/home.ts";
import { sh, until, Workstation } from "../../support/workstation.ts";

interface State {
  readonly name: string;
  /** The exit code of `run`, and of every command that finds its database only in the file. */
  readonly code: 77 | 78;
  /** Which databases the file still names clearly. */
  readonly knows: "all" | "shop" | "none";
  readonly says: RegExp;
  readonly spoil: (file: string) => void;
}

const RIGHT =
  "database: ../mine.db\ndispatch: { notify_template: [/bin/true], max_attempts: 5 }\nsources: { shop: ../shop.db }\n";

function mistake(name: string, knows: State["knows"], says: RegExp, text: string): State {
  return { name, code: 78, knows, says, spoil: (file) => writeFileSync(file, text) };
}

function refusal(name: string, code: State["code"], says: RegExp, spoil: State["spoil"]): State {
  return { name, code, knows: "none", says, spoil };
}

const STATES: readonly State[] = [
  mistake(
    "an unknown name in a section",
    "all",
    /dispatch\.time_out is no/,
    RIGHT.replace("dispatch: {", "dispatch: { time_out: 1s,"),
  ),
  mistake(
    "an unknown name deep down",
    "all",
    /routes\.a\.timeot is no/,
    RIGHT.replace("true],", "true], routes: { a: { timeot: 1s } },"),
  ),
  mistake("an unknown section", "all", /dispach is no/, `${RIGHT}dispach: {}\n`),
  mistake("a value that is wrong", "all", /run\.interval /, `${RIGHT}run: { interval: 5 }\n`),
  mistake(
    "a setting given twice",
    "all",
    /timeout is set twice/,
    RIGHT.replace("dispatch: {", "dispatch: { timeout: 1s, timeout: 2s,"),
  ),
  mistake("a section given twice", "all", /log is set twice/, `${RIGHT}log: {}\nlog: {}\n`),
  mistake(
    "another source that is wrong",
    "all",
    /sources\.blog /,
    RIGHT.replace("shop:", "blog: 5, shop:"),
  ),
  mistake(
    "`database` wrong",
    "shop",
    /database must be a string/,
    RIGHT.replace("../mine.db", "5"),
  ),
  mistake(
    "`database` without a value",
    "shop",
    /database has no value/,
    RIGHT.replace("../mine.db", ""),
  ),
  mistake(
    "`database` given twice",
    "shop",
    /database is set twice/,
    `${RIGHT}database: ../mine.db\n`,
  ),
  mistake("`database` misspelt", "shop", /databse is no/, RIGHT.replace("database", "databse")),
  mistake("no YAML", "none", /invalid YAML/, `${RIGHT}log: [\n`),
  mistake("a list", "none", /the file must be a mapping/, "- database: ../mine.db\n"),
  mistake("not one byte", "none", /is empty/, ""),
  refusal("no text", 78, /invalid UTF-8/, (file) =>
    writeFileSync(file, new Uint8Array([0x23, 0xff])),
  ),
  refusal("missing although named", 78, /does not exist/, (file) => rmSync(file)),
  refusal(
    "the settings file is a directory",
    78,
    /is a directory/,
    (file) => (rmSync(file), mkdirSync(file)),
  ),
  refusal(
    "a link to nothing",
    78,
    /broken symlink/,
    (file) => (rmSync(file), symlinkSync("nothing", file)),
  ),
  refusal("written by others", 77, /is writable by other users/, (file) => chmodSync(file, 0o622)),
  refusal(
    "the settings file is in a directory that other users can write",
    77,
    /directory .* is writable/,
    (file) => chmodSync(dirname(file), 0o777),
  ),
];

type Command = readonly [stdout: RegExp, ...args: string[]];

const LOOKS: Command = [/ping/, "ls"];
const ENTERS: Command = [ID, "enqueue", "--kind", "k", "--to", "d"];
/** Every command that still works, with its output. The order lets each one succeed. */
const EVERY: readonly Command[] = [
  LOOKS,
  [/seat-1/, "show", "1"],
  [/"depth"/, "status", "--json"],
  [/on hold/, "hold", "--to", "seat-1"],
  [/1 hold/, "resume", "--to", "seat-1"],
  [/cancelled/, "cancel", "2"],
  [/^1 message retried/, "retry", "--status", "cancelled", "--to", "seat-2"],
  [/purged/, "purge", "2"],
  [/schema/, "migrate"],
  ENTERS,
  [ID, "revive", "seat-3", "--reset-epoch", "0"],
];
/** Commands that need only the database. */
const SOLE: readonly (readonly string[])[] = [
  ["inbox", "run", "1", "--", "/bin/true"],
  ["ack", "1", "TOKEN"],
];
const RUNS: readonly (readonly string[])[] = [["run"], ["run", "--once"], ["run", "--dry-run"]];

/** One state for each exit code and set of databases that the file still names. */
const SORTS = [...Map.groupBy(STATES, ({ code, knows }) => `${code} ${knows}`).values()].flatMap(
  ([first]) => first ?? [],
);

test.each(STATES)("$name", (state) => meet(state, [LOOKS, ENTERS]));
test.each(SORTS)("every command beside $name", (state) => meet(state, EVERY));

async function meet(
  { code, knows, says, spoil }: State,
  commands: readonly Command[],
): Promise<void> {
  using place = new Workstation();
  const [mine, fresh, file] = [
    place.file("mine.db"),
    place.file("fresh.db"),
    place.file("conf/s.yaml"),
  ];
  mkdirSync(dirname(file), { mode: 0o700 });
  const entered =
    '{"kind":"ping","deliver_to":"seat-1","ack_required":true}\n{"kind":"ping","deliver_to":"seat-2"}\n';
  await place.runInProcess(
    ["enqueue", "--db", fresh, "--batch", "-"],
    { stdout: /./ },
    { stdin: entered },
  );
  const [first] = await place.jsonInProcess(["show", "1", "--db", fresh]);
  copyFileSync(fresh, place.file("shop.db"));
  writeFileSync(file, RIGHT, { mode: 0o600 });
  spoil(file);

  const line = `outbox: [^\n]*${says.source}[^\n]*`;
  const reported = new RegExp(`^${line}; runners cannot start.*\n$`);
  const unsent = new RegExp(
    `${reported.source.slice(0, -1)}outbox: not sent now.*settings.*pending\n$`,
  );
  const stopped = { code, stderr: new RegExp(`^${line}\n$`) };
  const pending = async (): Promise<number> =>
    (await place.jsonInProcess(["ls", "--db", mine, "--status", "pending"])).length;

  for (const env of [{ OUTBOX_CONFIG: file }, { OUTBOX_CONFIG: file, OUTBOX_DB: mine }]) {
    const isNamed = "OUTBOX_DB" in env;
    const goesOn = isNamed || knows === "all";
    copyFileSync(fresh, mine);
    for (const args of RUNS) await place.runInProcess(args, stopped, { env });
    expect(await pending()).toBe(2);
    for (const [stdout, ...args] of commands)
      await place.runInProcess(args, goesOn ? { stdout, stderr: reported } : stopped, { env });
    await place.runInProcess(
      ["ls", "--source", "shop"],
      knows === "none" ? stopped : { stdout: /ping/, stderr: reported },
      { env },
    );
    await place.runInProcess(
      ["enqueue", "--now", "--kind", "now", "--to", "d"],
      goesOn ? { stdout: ID, stderr: unsent } : stopped,
      { env },
    );
    expect(await pending()).toBe(goesOn ? 4 : 2);
    for (const args of SOLE) {
      const words = args.map((word) => (word === "TOKEN" ? String(first?.["ack_token"]) : word));
      await place.runInProcess(words, goesOn ? { stderr: isNamed ? "" : reported } : stopped, {
        env,
      });
    }
    expect((await place.jsonInProcess(["show", "1", "--db", mine]))[0]).toMatchObject({
      status: goesOn ? "acked" : "pending",
    });
  }
  // Nobody has created the default database, which is used only without a settings file.
  expect(existsSync(place.database)).toBeFalse();
}

describe("a runner whose settings file changes", () => {
  /**
   * Waits for `release()`. Then it works like a consumer that takes everything from its
   * environment.
   */
  const WORKS = sh(`echo $OUTBOX_ID >> "$HOME/began"; read -r _ < "$HOME/go"
    outbox inbox run -- true && outbox ack && outbox enqueue --kind reply --to me`);
  const dispatch = {
    env: { PATH: `${dirname(BINARY)}:/usr/bin:/bin` },
    notify_template: WORKS,
    routes: { reply: { notify_template: ["/bin/true"] } },
  };

  test("to any state while commands are running loses no finished work", async () => {
    using place = new Workstation().makeWaitPipe().settings({ dispatch });
    const { settingsFile: file } = place;
    const runner = place.background("run");
    for (const [at, { spoil }] of SORTS.entries()) {
      await place.enqueue({ ack_required: true });
      await until(() => place.lines("began").length === at + 1);
      spoil(file);
      place.release();
      await until(() => place.rows().filter(({ status }) => status === "acked").length === at + 1);
      rmSync(file, { recursive: true });
      chmodSync(dirname(file), 0o700);
      place.settings({ dispatch });
    }
    const done = (): readonly Dispatch[] =>
      place.rows().filter(({ status }) => status === "acked" || status === "delivered");
    await until(() => done().length === 2 * SORTS.length);
    // No message was sent twice.
    expect(new Set(done().map(({ attempt }) => attempt))).toEqual(new Set([1]));
    runner.kill("SIGTERM");
    expect(await runner.exited).toBe(0);
  });

  test("drains the database that enqueue uses, even while another setting is invalid", async () => {
    using place = new Workstation();
    const [first, second, third] = [place.file("1.db"), place.file("2.db"), place.file("3.db")];
    const right = { dispatch: { notify_template: sh('echo "$OUTBOX_DB" >> "$HOME/log"') } };
    const enqueue = (...flags: readonly string[]): Promise<string> =>
      place.runInProcess(["enqueue", "--kind", "k", "--to", "d", ...flags], {
        stdout: ID,
        stderr: /^/,
      });
    const sent: string[] = [];
    /**
     * Writes new settings, enqueues with these flags, and waits until each message is sent from its
     * database.
     */
    const follows = async (
      settings: Readonly<Record<string, unknown>>,
      messages: readonly (readonly [from: string, ...flags: string[]])[],
    ): Promise<void> => {
      place.settings(settings);
      for (const [, ...flags] of messages) await enqueue(...flags);
      sent.push(...messages.map(([from]) => from));
      await until(() => place.lines("log").length === sent.length);
      expect(place.lines("log").toSorted()).toEqual(sent.toSorted());
    };
    place.settings({ ...right, database: first });
    const runner = place.background("run");
    const said = (text: string): number => runner.readStderr().split(text).length - 1;
    await follows({ ...right, database: first }, [[first]]);
    await enqueue("--delay", "1h");
    const both = { database: second, sources: { shop: third } };
    await follows({ ...right, ...both }, [[second], [third, "--source", "shop"]]);
    // A database that is named again before its last attempt has ended is never removed.
    await until(() => said(`removed: ${first}`) > 0);
    // The valid `database` is used despite the mistakes. The source `shop` stays as it was, because
    // its new value is wrong.
    const mistaken = { database: first, sources: { shop: 5 }, dispatch: { notify_templat: [] } };
    await follows(mistaken, [[first], [third, "--db", third]]);
    await until(() => said(`removed: ${second}`) > 0);
    // Nobody can enqueue through a file that names no database, so nothing changes.
    await follows({ databse: second }, [
      [first, "--db", first],
      [third, "--db", third],
    ]);
    expect(said(`removed: ${first} (1 message`)).toBe(1);
    expect(said(`removed: ${second} (0 messages`)).toBe(1);
    await until(() => said("previous settings") === 2);
    runner.kill("SIGTERM");
    expect(await runner.exited).toBe(0);
  });

  test("sends nothing more with the old command, however soon the next message comes", async () => {
    using place = new Workstation();
    const writes = (word: string) => ({
      dispatch: { notify_template: sh(`echo ${word} >> "$HOME/log"`) },
    });
    place.settings(writes("0"));
    const runner = place.background("run");
    for (let at = 0; at < 8; at += 1) {
      place.settings(writes(String(at)));
      await place.enqueue({});
      await until(() => place.lines("log").length === at + 1);
    }
    expect(place.lines("log")).toEqual(["0", "1", "2", "3", "4", "5", "6", "7"]);
    runner.kill("SIGTERM");
    expect(await runner.exited).toBe(0);
  });

  test("names a message that it is still settling by the database that holds it", async () => {
    using place = new Workstation().makeWaitPipe();
    const [first, second] = [place.file("1.db"), place.file("2.db")];
    const refuses = sh('echo began >> "$HOME/began"; read -r _ < "$HOME/go"; exit 64');
    const refusing = { dispatch: { notify_template: refuses, permanent_exit_codes: [64] } };
    place.settings({ ...refusing, database: first });
    await place.runInProcess(["enqueue", "--kind", "k", "--to", "d"], { stdout: ID });
    const runner = place.background("run");
    await until(() => place.lines("began").length === 1);
    place.settings({ ...refusing, database: second });
    await until(() => runner.readStderr().includes(second));
    place.release();
    await until(() => runner.readStderr().includes(`removed: ${first}`));
    expect(runner.readStderr()).toMatch(/dead-lettered.*outbox show 1 --db \S+\/1\.db\n/);
    runner.kill("SIGTERM");
    expect(await runner.exited).toBe(0);
  });
});
