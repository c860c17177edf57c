/**
 * Databases that are older or newer than the program. All commands that open one are tried, and a
 * runner whose database becomes newer.
 */
import { Database } from "bun:sqlite";
import { describe, expect, test } from "bun:test";
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { COMMANDS } from "../../fixtures/cli/commands.ts";
import { hostClock } from "../../../src/platform/host.ts";
import { breaches } from "../../store/invariants.ts";
import { SCHEMA_REVISION, SCHEMA_VERSION } from "../../../src/store/sqlite/version.ts";
import { seqOf, STAGES, writeDatabase } from "../../fixtures/store/stages.ts";
import { Looking } from "../../web/looking.ts";
import { Serving } from "../../web/serving.ts";
import { inProcess } from "../../support/in_process.ts";
import { sh, until, Workstation } from "../../support/workstation.ts";

/**
 * Every command, with command lines that open a database. Null if it opens none. A test fails if a
 * new command is missing here.
 */
const OPENS: Readonly<Record<string, readonly (readonly string[])[] | null>> = {
  enqueue: [
    ["enqueue", "--kind", "k", "--to", "d"],
    ["enqueue", "--kind", "k", "--to", "d", "--now"],
    ["enqueue", "--batch", "batch"],
  ],
  revive: [["revive", "s", "--reset-epoch", "0"]],
  run: [["run", "--once"], ["run", "--once", "--dry-run"], ["run"]],
  audit: [["audit"], ["audit", "1"]],
  ls: [["ls"], ["ls", "--json", "--status", "pending"], ["ls", "--export"]],
  show: [["show", "1"]],
  status: [
    ["status", "--json"],
    ["status", "--prometheus"],
    ["status", "--check"],
  ],
  schedules: [["schedules"]],
  ack: [["ack", "9", "a".repeat(32)]],
  "inbox run": [["inbox", "run", "7", "--", "true"]],
  retry: [
    ["retry", "11"],
    ["retry", "--all"],
  ],
  cancel: [
    ["cancel", "1"],
    ["cancel", "--to", "seat-1", "--dry-run"],
  ],
  purge: [
    ["purge", "7"],
    ["purge", "--all"],
  ],
  move: [["move", "1", "--into", "shop"]],
  hold: [["hold"], ["hold", "--all"]],
  resume: [["resume", "--all"]],
  migrate: [["migrate"], ["migrate", "--install"]],
  send: [["send", "hi"]],
  web: [], // it starts anyway, and its page tells of the schema
  exec: [], // its job runs anyway, and decides the exit code
  wake: null, // it opens one only after a limit notice
  jobs: null, // it opens one only to mute or forget a job
  test: null,
  init: null,
  config: null,
  service: null,
  backup: null,
  restore: [], // it replaces a database of any schema, as its own tests show
  completion: null,
  version: null,
  help: null,
};

const lines = Object.entries(OPENS).flatMap(([name, all]) =>
  (all ?? []).map((args) => [args.join(" ").slice(0, 60), args, name] as const),
);

/** The first command line of each command runs in the built program, the others in this process. */
const isFirstOf = (name: string, args: readonly string[]): boolean => OPENS[name]?.[0] === args;

/**
 * The bytes of a database for each schema. They can be used again where no test depends on their
 * times.
 */
const made = new Map<number, Uint8Array>();

/**
 * Makes a workstation whose database has a message in every stage.
 * @param fresh whether leases must still run
 * @param isMove whether the settings name a second database, to which messages can move
 */
function workstation(version = SCHEMA_REVISION, fresh = false, isMove = false): Workstation {
  const place = new Workstation();
  const dispatch = { notify_template: sh('echo "$1" >> "$HOME/log"') };
  place.settings(isMove ? { sources: { shop: place.file("shop.db") }, dispatch } : { dispatch });
  if (isMove) writeDatabase(place.file("shop.db"), hostClock.now());
  mkdirSync(dirname(place.database), { recursive: true, mode: 0o700 });
  const known = fresh ? undefined : made.get(version);
  if (known === undefined) writeDatabase(place.database, hostClock.now(), version);
  else writeFileSync(place.database, known, { mode: 0o600 });
  if (!made.has(version)) made.set(version, readFileSync(place.database));
  writeFileSync(place.file("batch"), '{"kind":"k","deliver_to":"d"}\n');
  return place;
}

/**
 * Returns a hash of each file in the directory of the database. Empty files are left out, because a
 * command that only reads cannot remove an empty log.
 */
function files(place: Workstation): Readonly<Record<string, string>> {
  const directory = dirname(place.database);
  const names = readdirSync(directory).filter(
    (name) => !/-shm$|^last-valid-defaults$/.test(name) && statSync(join(directory, name)).size > 0,
  );
  return Object.fromEntries(
    names.map((name) => [name, Bun.hash(readFileSync(join(directory, name))).toString(36)]),
  );
}

test("every command is in the table of those that open a database, or of those that do not", () => {
  expect(Object.keys(OPENS).toSorted()).toEqual(COMMANDS.map(({ name }) => name).toSorted());
});

/** Metrics say that the database is not up. Other commands print nothing on stdout. */
function pageOf(args: readonly string[]): string | RegExp {
  return args.includes("--prometheus")
    ? /^(# .*\n)+outbox_source_up\{source="default"\} 0\n(# .*\n)+outbox_needs_attention\S+ 1\n$/
    : "";
}

describe("a database with a newer schema", () => {
  test.concurrent.each(lines)("is refused untouched by: %s", async (_, args, name) => {
    using place = workstation(SCHEMA_REVISION, false, name === "move");
    place.sql(`UPDATE dispatch_schema SET version = ${SCHEMA_VERSION + 1}`);
    const before = files(place);
    expect(Object.keys(before)).toEqual(["outbox.db"]);
    const said = `schema version ${SCHEMA_VERSION + 1}\\b.* ${SCHEMA_VERSION}\\b.*upgrade.*\n`;
    const expected = { code: 78, stderr: new RegExp(`^[^\n]*${said}$`), stdout: pageOf(args) };
    await (isFirstOf(name, args) ? place.run(args, expected) : place.runInProcess(args, expected));
    expect(files(place)).toEqual(before);
  });

  test.concurrent.each([0, 3])(
    "does not stop a job that exits %d, and stays untouched",
    async (code) => {
      using place = workstation();
      place.sql(`UPDATE dispatch_schema SET version = ${SCHEMA_VERSION + 1}`);
      const before = files(place);
      const job = ["exec", "--", "sh", "-c", `echo ran; exit ${code}`];
      const consequence = code === 0 ? "could not have been reported" : "directly, but not stored";
      const stderr = new RegExp(`${consequence}: .*schema version.*upgrade`);
      const expected = { code, stdout: "ran\n", stderr };
      await place.run(job, expected, {
        env: { XDG_STATE_HOME: place.file("state"), OUTBOX_DB: place.database },
      });
      expect(files(place)).toEqual(before);
    },
  );

  test.concurrent("is a problem on the page, and stays untouched", async () => {
    using place = workstation();
    place.sql(`UPDATE dispatch_schema SET version = ${SCHEMA_VERSION + 1}`);
    const before = files(place);
    const { troubles: problems } = await new Looking(place).overview();
    expect(JSON.stringify(problems)).toContain("newer");
    expect(files(place)).toEqual(before);
  });

  test.concurrent.each(Object.entries(OPENS).filter(([, all]) => all === null))(
    "does not prevent: %s",
    async (name) => {
      using place = workstation();
      place.sql(`UPDATE dispatch_schema SET version = ${SCHEMA_VERSION + 1}`);
      const before = files(place);
      // There are settings already, and there is no such pane.
      const code = name === "init" || name === "wake" ? 1 : 0;
      const word = new Map([
        ["config", "check"],
        ["test", "me"],
        ["wake", "no:such.pane"],
        ["service", "cron"],
        ["backup", "copy"],
        ["completion", "bash"],
      ]).get(name);
      await place.runInProcess(
        word === undefined ? [name] : [name, word],
        {
          code,
          stdout: /^/,
          stderr: /^/,
        },
        { env: { TMUX_TMPDIR: place.home } },
      );
      expect(files(place)).toEqual(before);
    },
  );

  test.concurrent(
    "does not keep other databases from being counted or drained, at the start or later",
    async () => {
      using place = workstation(SCHEMA_REVISION, true);
      writeDatabase(place.file("newer.db"), hostClock.now());
      new Database(place.file("newer.db")).run("UPDATE dispatch_schema SET version = version + 1");
      const dispatch = { notify_template: sh('echo "$1" >> "$HOME/log"') };
      place.settings({
        sources: { newer: place.file("newer.db") },
        dispatch,
        run: { interval: "100ms" },
      });
      await place.run(["status", "--json"], {
        code: 74,
        stdout: /./,
        stderr: /^outbox: .*source newer.* schema [^\n]*\n$/,
      });
      const runner = place.background("run");
      await until(
        () =>
          /source newer|newer\.db has schema/.test(runner.readStderr()) &&
          place.row(1).status === "delivered",
      );
      await place.runInProcess(["enqueue", "--kind", "k", "--to", "d"], { stdout: /./ });
      await until(() => place.row(STAGES.length + 1).status === "delivered");
      runner.kill("SIGTERM");
      expect(await runner.exited).toBe(0);
      expect(runner.readStderr().split("has schema").length - 1).toBe(1);
    },
  );
});

const OLDER = [1, 2, 3, 4, 5, 6, 7];

// Every command is tried, and every schema, but not each pair of them.
test.each(
  lines
    .filter(([said]) => said !== "run")
    .map(([said, args], at) => [OLDER[at % OLDER.length] ?? 1, said, args] as const),
)("schema %d gives the exit code of a current database for: %s", async (version, _, args) => {
  const codes = [];
  for (const revision of [version, SCHEMA_REVISION]) {
    using place = workstation(revision, false, args[0] === "move");
    codes.push((await inProcess(args, { cwd: place.home, env: place.env() })).code);
  }
  expect(codes[0]).toBe(codes[1]);
  expect(codes[0]).toBeLessThan(2);
});

test.each(OLDER)("a job's failure is reported from a database of schema %d", async (version) => {
  using place = workstation(version);
  await place.run(["exec", "--", "false"], { code: 1, stderr: "" });
  expect(place.rows().at(-1)).toMatchObject({ kind: "note", status: "delivered" });
});

test("status, a dry run and the dashboard read an older file without changing it", async () => {
  using place = workstation(5);
  const before = files(place);
  await place.runInProcess(["status"], { code: 1, stdout: /outbox resume --to held/ });
  await place.runInProcess(["run", "--once", "--dry-run"], { stdout: /seat-1/, stderr: /^/ });
  expect(JSON.stringify(await new Looking(place).overview())).toContain("resume --to held");
  expect(files(place)).toEqual(before);
});

/** Makes a workstation whose main database and source `shop` both have this schema. */
function withShop(version: number): Workstation {
  const place = workstation(version);
  const shop = join(dirname(place.database), "shop.db");
  writeDatabase(shop, hostClock.now(), version);
  return place.settings({ sources: { shop }, dispatch: { notify_template: ["true"] } });
}

test.each([
  "move 1 --into shop --dry-run",
  "move --all --into shop --dry-run",
  "retry 11 --dry-run",
  "retry --all --dry-run",
  "cancel 1 --dry-run",
  "cancel --to seat-1 --dry-run",
  "purge shop:7 --dry-run",
  "purge --all --dry-run",
  "purge --tenant-id acme --dry-run",
  "hold --all --dry-run",
  "resume --to held --dry-run",
  "status --json",
  "status --prometheus",
])("%s migrates no source, and works as it does with current ones", async (line) => {
  const codes = [];
  for (const revision of [5, SCHEMA_REVISION]) {
    using place = withShop(revision);
    const before = files(place);
    codes.push((await inProcess(line.split(" "), { cwd: place.home, env: place.env() })).code);
    expect(files(place)).toEqual(before);
  }
  expect(codes[0]).toBe(codes[1]);
  expect(codes[0]).toBeLessThan(2);
});

test("a read-only dashboard migrates no source, and still reports changes", async () => {
  using place = withShop(5);
  const before = files(place);
  await using web = await Serving.start(place, ["--read-only"]);

  let heard = "";
  const write = (bytes: Uint8Array): void => void (heard += Buffer.from(bytes).toString());
  const { body } = await web.ask("api/events");
  body?.pipeTo(new WritableStream({ write })).catch(() => undefined);
  await until(() => heard.includes("changed"));
  for (const query of ["verb=purge&id=7", "verb=cancel&to=seat-1", "verb=hold&to=seat-1"])
    expect(await web.preview(query)).toMatchObject({ isReadOnly: true });
  expect(files(place)).toEqual(before);

  // The first change may only be the last source that has opened.
  for (const id of ["1", "2"]) {
    heard = "";
    await place.runLine(`cancel ${id}`);
    await until(() => heard.includes("changed"));
  }
});

test("a dashboard that may make changes migrates an older file for them", async () => {
  using place = workstation(5);
  await using web = await Serving.start(place);
  await web.change(await web.preview("verb=cancel&id=1"));
  expect(place.row(1).reason_code).toContain("cancel");
});

test("an additive migration of a later release locks nobody out", async () => {
  using place = workstation();
  place.sql("ALTER TABLE dispatch_outbox ADD COLUMN later TEXT");
  place.sql("UPDATE dispatch_schema SET revision = revision + 1");
  await place.run(["enqueue", "--kind", "k", "--to", "d", "--now"], { stdout: /./ });
  expect(place.row(STAGES.length + 1).status).toBe("delivered");
});

describe.each(OLDER)("a database of schema %d", (version) => {
  test.concurrent(
    "is migrated and delivered by run, including messages in flight once their lease is over",
    async () => {
      using place = workstation(version, true);
      await place.run(["run", "--once"], { stderr: /^outbox: .*ping to .*dead-lettered[^\n]*\n$/ });
      const after = (stage: string): string => place.row(seqOf(stage)).status;
      for (const stage of [
        "due",
        "first of its key",
        "second of its key",
        "left by its runner",
        "failed, due again",
        "retried",
        "given back",
      ])
        expect([stage, after(stage)]).toEqual([stage, "delivered"]);
      for (const stage of ["claimed", "claimed in its key"])
        expect([stage, after(stage)]).toEqual([stage, "delivering"]);
      for (const stage of ["delayed", "behind a claim", "sent, not acked"])
        expect([stage, after(stage)]).toEqual([stage, "pending"]);
      expect([after("past its expiry"), after("on its last attempt"), after("dead")]).toEqual([
        "expired",
        "dead_letter",
        "dead_letter",
      ]);
      // schema 1 had no holds
      expect(after("for who is held")).toBe(version === 1 ? "delivered" : "pending");
      expect(statSync(`${place.database}.schema-${version}.backup`).mode & 0o777).toBe(0o600);
      place.ageLeases();
      await place.run(["run", "--once"]);
      for (const stage of ["claimed", "claimed in its key", "behind a claim"])
        expect([stage, after(stage)]).toEqual([stage, "delivered"]);
      using db = new Database(place.database);
      expect(breaches(db, hostClock.now())).toEqual([]);
      // Each message was sent once, and those of a key in their order.
      const sent = place.lines("log").map((id) => Number.parseInt(id, 16));
      expect(new Set(sent).size).toBe(sent.length);
      expect(sent.indexOf(seqOf("second of its key"))).toBeGreaterThan(
        sent.indexOf(seqOf("first of its key")),
      );
    },
  );
});

describe("a runner whose database gets a newer schema", () => {
  test.concurrent("while it is idle exits with the code that asks for a restart", async () => {
    using place = new Workstation().settings({
      dispatch: { notify_template: sh('echo "$1" >> "$HOME/log"') },
      run: { interval: "100ms" },
    });
    await place.enqueue({});
    const runner = place.background("run");
    await until(() => place.row(1).status === "delivered");
    place.sql("UPDATE dispatch_schema SET version = version + 1");
    expect(await runner.exited).toBe(75);
    expect(runner.readStderr()).toMatch(/error database \S+ .*newer schema.*restart.*\n$/);
  });

  test.concurrent(
    "settles running attempts and claims nothing more, even from its other databases",
    async () => {
      using place = new Workstation();
      const dispatch = {
        notify_template: sh(
          'echo "$1" >> "$HOME/log"; until test -e "$HOME/go"; do sleep 0.2; done',
        ),
        concurrency: 2,
        per_destination: 1,
      };
      place.settings({ sources: { other: "./other.db" }, dispatch, run: { interval: "100ms" } });
      // Each database has several messages for one destination, so only one of them may run.
      await place.enqueue({}, {}, {});
      for (let n = 0; n < 3; n++)
        await place.runInProcess(["enqueue", "--kind", "k", "--to", "d", "--source", "other"], {
          stdout: /./,
        });
      const runner = place.background("run");
      await until(() => place.lines("log").length === 2);
      place.sql("UPDATE dispatch_schema SET version = version + 1");
      await until(() => /newer schema/.test(runner.readStderr()));
      writeFileSync(place.file("go"), "");
      expect(await runner.exited).toBe(75);
      const other = new Database(join(dirname(place.settingsFile), "other.db"));
      const statuses = other
        .query<{ status: string }, []>("SELECT status FROM dispatch_outbox ORDER BY seq")
        .all()
        .map(({ status }) => status);
      other.close();
      expect([place.rows().map(({ status }) => status), statuses]).toEqual([
        ["delivered", "pending", "pending"],
        ["delivered", "pending", "pending"],
      ]);
      expect(place.lines("log")).toHaveLength(2);
    },
  );
});
