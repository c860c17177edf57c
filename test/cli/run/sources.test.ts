/**
 * One `run` for several databases, with the built program. A problem of one database is printed
 * once, and does not delay the others.
 */
import { Database } from "bun:sqlite";
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { copyFileSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { hostClock } from "../../../src/platform/host.ts";
import { ID } from "../../support/home.ts";
import { sh, until, Workstation } from "../../support/workstation.ts";

setDefaultTimeout(60_000);

const ONCE = ["run", "--once"];

/** Makes a workstation whose settings name these databases besides its own. */
function withSources(...names: readonly string[]): Workstation {
  const place = new Workstation();
  return place.settings({
    database: place.database,
    sources: Object.fromEntries(names.map((name) => [name, place.file(`${name}.db`)])),
    dispatch: { notify_template: sh('echo "$OUTBOX_DB" >> "$HOME/log"') },
  });
}

async function enqueueIn(place: Workstation, path: string, count = 1): Promise<void> {
  const stdin = Array.from({ length: count }, () => '{"kind":"ping","deliver_to":"seat-1"}\n').join(
    "",
  );
  await place.runInProcess(["enqueue", "--db", path, "--batch", "-"], { stdout: /./ }, { stdin });
}

function statuses(path: string): string[] {
  const db = new Database(path, { readwrite: true, create: false });
  db.run("PRAGMA busy_timeout = 10000");
  const rows = db
    .query<{ status: string }, []>("SELECT status FROM dispatch_outbox ORDER BY seq")
    .all();
  db.close();
  return rows.map(({ status }) => status);
}

test.concurrent(
  "one run drains all sources, and passes each command its own database",
  async () => {
    using place = withSources("shop", "blog");
    await place.enqueue({});
    await enqueueIn(place, place.file("shop.db"), 2);
    await enqueueIn(place, place.file("blog.db"), 3);
    expect(await place.drain()).toMatchObject({ attempted: 6, delivered: 6 });
    expect(place.lines("log").toSorted()).toEqual(
      [
        place.database,
        ...Array<string>(2).fill(place.file("shop.db")),
        ...Array<string>(3).fill(place.file("blog.db")),
      ].toSorted(),
    );
  },
);

test.concurrent(
  "OUTBOX_DB takes the place of `database` only; --source and --db name one",
  async () => {
    using place = withSources("shop");
    const other = place.file("other.db");
    await place.enqueue({});
    await enqueueIn(place, place.file("shop.db"));
    await enqueueIn(place, other);
    await place.run(ONCE, {}, { env: { OUTBOX_DB: other } });
    expect([statuses(place.database), statuses(place.file("shop.db")), statuses(other)]).toEqual([
      ["pending"],
      ["delivered"],
      ["delivered"],
    ]);
    await enqueueIn(place, place.file("shop.db"));
    await place.run([...ONCE, "--db", other]);
    expect(statuses(place.database)).toEqual(["pending"]);
    await place.run([...ONCE, "--source", "shop"]);
    expect([statuses(place.database), statuses(place.file("shop.db"))]).toEqual([
      ["pending"],
      ["delivered", "delivered"],
    ]);
  },
);

test.concurrent(
  "two paths of the same file are one source, even before the file exists",
  async () => {
    using place = new Workstation();
    mkdirSync(place.file("data"), { mode: 0o700 });
    symlinkSync(place.file("data"), place.file("link"));
    const path = place.file("data/o.db");
    place.settings({
      database: path,
      sources: { twin: place.file("link/o.db") },
      dispatch: { notify_template: sh('sleep 0.1; echo x >> "$HOME/log"') },
    });
    await place.run([...ONCE, "--json"], { stdout: /^\{"attempted":0/ });
    await enqueueIn(place, path, 3);
    await place.run([...ONCE, "--json"], { stdout: /^\{"attempted":3,"delivered":3/ });
    expect(place.lines("log")).toHaveLength(3);
  },
);

/** A problem of a source, and how `run --once` ends because of it. */
interface Wrong {
  readonly what: string;
  readonly code: number;
  readonly stderr: RegExp;
  /** Causes the problem, and returns the path of the source. */
  readonly spoil: (place: Workstation) => string;
}

const WRONG: readonly Wrong[] = [
  {
    what: "the directory is gone",
    code: 74,
    stderr: /gone does not exist/,
    spoil: (place) => place.file("gone/bad.db"),
  },
  {
    what: "the file is no database",
    code: 74,
    stderr: /not a database/,
    spoil(place) {
      writeFileSync(place.file("bad.db"), "x".repeat(5_000));
      return place.file("bad.db");
    },
  },
  {
    what: "the database is another program's",
    code: 74,
    stderr: /another application/,
    spoil(place) {
      new Database(place.file("bad.db")).run("CREATE TABLE t (x)");
      return place.file("bad.db");
    },
  },
  {
    what: "the schema is newer",
    code: 78,
    stderr: /schema version 9/,
    spoil(place) {
      copyFileSync(place.database, place.file("bad.db"));
      new Database(place.file("bad.db")).run("UPDATE dispatch_schema SET version = 9");
      return place.file("bad.db");
    },
  },
];

test.concurrent.each(WRONG)(
  "a source of which $what is reported once over all runs, is skipped, and sets the exit code",
  async ({ code, stderr, spoil }) => {
    using place = withSources("good");
    await place.runInProcess(["enqueue", "--kind", "k", "--to", "d"], { stdout: /./ });
    await enqueueIn(place, place.file("good.db"));
    const dispatch = { notify_template: ["/bin/true"] };
    place.settings({
      database: place.database,
      sources: { bad: spoil(place), good: place.file("good.db") },
      dispatch,
    });
    const said = new RegExp(`^outbox: .*${stderr.source}.*\n$`);
    await place.run([...ONCE, "--json"], {
      code,
      stdout: /^\{"attempted":2,"delivered":2/,
      stderr: said,
    });
    for (let run = 0; run < 2; run += 1) await place.runInProcess(ONCE, { code });
    // `dispatch_told` remembers what was printed. Its row is made an hour older.
    expect(
      place.sql<{ text: string }>("SELECT text FROM dispatch_told WHERE topic <> 'runner once'"),
    ).toHaveLength(1);
    place.sql("UPDATE dispatch_told SET told_at = told_at - 3601");
    await place.run(ONCE, { code, stderr: said });
    await place.runInProcess(ONCE, { code });
    place.sql("UPDATE dispatch_told SET text = 'something else'");
    await place.runInProcess(ONCE, { code, stderr: said });
  },
);

test.concurrent("the end of a problem is reported once", async () => {
  using place = withSources("bad");
  writeFileSync(place.file("bad.db"), "x".repeat(5_000), { mode: 0o600 });
  await place.run(ONCE, { code: 74, stderr: /not a database/ });
  await place.run(ONCE, { code: 74 });
  rmSync(place.file("bad.db"));
  await place.run(ONCE, { stderr: /^outbox: source bad .*available again\n$/ });
  await place.run(ONCE);
});

test.concurrent("a fault and its end are each reported once over all runs", async () => {
  using place = new Workstation().settings({ dispatch: { notify_template: ["no-such-command"] } });
  await place.enqueue({});
  await place.run(ONCE, { code: 78, stderr: /^outbox: command "no-such-command".*\n$/ });
  for (let run = 0; run < 2; run += 1) await place.runInProcess(ONCE, { code: 78 });
  place.settings({ dispatch: { notify_template: ["nor-this-one"] } });
  await place.runInProcess(ONCE, { code: 78, stderr: /^outbox: command "nor-this-one".*\n$/ });
  place.settings({ dispatch: { notify_template: ["/bin/true"] } });
  await place.run(ONCE, { stderr: /^outbox: .*resumed\n$/ });
  await place.run(ONCE);
});

test.concurrent(
  "a fault that only cron's PATH causes is reported once, and a run on a terminal does not end it",
  async () => {
    using place = new Workstation().settings({ dispatch: { notify_template: ["only-here"] } });
    writeFileSync(place.file("only-here"), "#!/bin/sh\n", { mode: 0o755 });
    const there = { env: { PATH: `/usr/bin:/bin:${place.home}` } };
    await place.run(ONCE, { code: 78, stderr: /^outbox: command "only-here".*PATH .*\n$/ });
    for (let turn = 0; turn < 2; turn += 1) {
      await place.enqueue({});
      await place.runInProcess(ONCE, {}, there);
      await place.runInProcess(ONCE, { code: 78 });
    }
    expect(place.rows().map(({ status }) => status)).toEqual(["delivered", "delivered"]);
  },
);

test.concurrent(
  "a source that another process locks for seconds does not slow the others",
  async () => {
    using place = withSources("locked", "good");
    await place.run(ONCE);
    for (const name of ["locked", "good"]) await enqueueIn(place, place.file(`${name}.db`));
    const lock = new Database(place.file("locked.db"));
    lock.run("PRAGMA busy_timeout = 10000");
    lock.run("BEGIN IMMEDIATE");
    const runner = place.background("run");
    const good = new Database(place.file("good.db"));
    good.run("PRAGMA busy_timeout = 10000");
    const waits: number[] = [];
    for (let at = 0; at < 15; at += 1) {
      await enqueueIn(place, place.file("good.db"));
      const sinceMs = hostClock.monotonicMs();
      await until(
        () =>
          good.query("SELECT 1 FROM dispatch_outbox WHERE status = 'pending' LIMIT 1").get() ===
          null,
      );
      waits.push(hostClock.monotonicMs() - sinceMs);
      await hostClock.sleep(130);
    }
    good.close();
    const median = waits.toSorted((a, b) => a - b)[7] ?? Number.NaN;
    console.log(
      `beside a locked source: claimed after at most ${Math.max(...waits).toFixed(0)} ms, median ${median.toFixed(0)} ms`,
    );
    // Other commands wait up to 30 s for a lock. A runner that did so would delay the good source
    // each time. One or two delays may come from a busy machine.
    expect(median).toBeLessThan(1_000);
    lock.run("COMMIT");
    lock.close();
    await until(() => statuses(place.file("locked.db")).every((status) => status === "delivered"));
    runner.kill("SIGTERM");
    expect(await runner.exited).toBe(0);
  },
);

test.concurrent(
  "run --once ends with the first problem of a locked source after the rest was drained",
  async () => {
    using place = withSources("good");
    await place.enqueue({});
    await enqueueIn(place, place.file("good.db"), 2);
    const lock = new Database(place.database);
    lock.run("BEGIN IMMEDIATE");
    const runner = place.background(...ONCE);
    await until(() => statuses(place.file("good.db")).every((status) => status === "delivered"));
    expect(runner.hasExited()).toBeFalse();
    lock.run("COMMIT");
    lock.close();
    expect(await runner.exited).toBe(0);
    expect(statuses(place.database)).toEqual(["delivered"]);
  },
);

test.concurrent(
  "retention: a drain sweeps at its end and warns of the dead letters that it deleted",
  async () => {
    using place = withSources("shop");
    place.settings({
      database: place.database,
      dispatch: {
        notify_template: ["/bin/true"],
        permanent_exit_codes: [1],
        routes: { bad: { notify_template: ["/bin/false"] } },
      },
      retention: { delivered: "1h", dead_letter: "1h" },
    });
    await place.enqueue({}, { kind: "bad" }, { kind: "bad" }, {});
    await place.run(ONCE, { stderr: /dead-lettered \(rejected\)/ });
    place.sql("UPDATE dispatch_outbox SET updated_at = updated_at - 3601 WHERE seq <= 3");
    await place.enqueue({});
    await place.run([...ONCE, "--json"], {
      stdout: /^\{"attempted":1,"delivered":1/,
      stderr: /^outbox: deleted 2 .*retention\.dead_letter\n$/,
    });
    expect(place.rows().map(({ seq }) => seq)).toEqual([4, 5]);
    expect(place.sql("SELECT action FROM admin_events")).toEqual([{ action: "dispatch.sweep" }]);
    await place.run(ONCE);
  },
);

describe("with several sources", () => {
  /** Makes a workstation where the messages of both sources die, and each death opens a circuit. */
  function dying(more: Readonly<Record<string, unknown>> = {}): Workstation {
    const place = withSources("shop");
    return place.settings({
      database: place.database,
      sources: { shop: place.file("shop.db") },
      dispatch: {
        notify_template: sh("exit 1"),
        max_attempts: 1,
        circuit: { failures: 1, cooldown: "1h" },
      },
      ...more,
    });
  }

  test.concurrent(
    "a dead letter is reported with a command that shows exactly that message",
    async () => {
      using place = dying();
      await place.enqueue({ kind: "own" });
      await place.runInProcess(["enqueue", "--kind", "order", "--to", "erp", "--source", "shop"], {
        stdout: ID,
      });
      const { stderr } = await place.runUnchecked(ONCE);
      expect(stderr.trimEnd().split("\n").toSorted()).toEqual([
        expect.stringMatching(/ 1 \(own to seat-1\).*max_attempts.*outbox show 1$/),
        expect.stringMatching(/ shop:1 \(order to erp\).*max_attempts.*outbox show shop:1$/),
        expect.stringMatching(/^outbox: source default: seat-1 keeps failing/),
        expect.stringMatching(/^outbox: source shop: erp keeps failing/),
      ]);
      await place.run(["show", "shop:1"], {
        stdout: /\nshop:1 {2}[0-9a-f]{32} {2}dead_letter\n {2}kind +order\n/,
      });
      await place.runInProcess(["show", "1"], {
        stdout: /\n1 {2}[0-9a-f]{32} {2}dead_letter\n {2}kind +own\n/,
      });
    },
  );

  test.concurrent("a sweep says in which of them it deleted dead letters", async () => {
    using place = dying({ retention: { dead_letter: "1h" } });
    await place.runInProcess(["enqueue", "--kind", "k", "--to", "d", "--source", "shop"], {
      stdout: ID,
    });
    await place.runUnchecked(ONCE);
    const db = new Database(place.file("shop.db"), { readwrite: true, create: false });
    db.run("UPDATE dispatch_outbox SET updated_at = updated_at - 7200");
    db.close();
    await place.run(ONCE, {
      stderr: /^outbox: source shop: deleted 1 .*retention\.dead_letter\n$/,
    });
  });

  test.concurrent(
    "each JSON line names the source and a reference that finds the message",
    async () => {
      using place = dying({ log: { format: "json" } });
      await place.runInProcess(["enqueue", "--kind", "k", "--to", "d", "--source", "shop"], {
        stdout: ID,
      });
      await place.enqueue({});
      const runner = place.background("run");
      const lines = () =>
        runner
          .readStderr()
          .trimEnd()
          .split("\n")
          .filter(Boolean)
          .map((line) => JSON.parse(line) as Record<string, unknown>);
      await until(() => lines().length === 4);
      runner.kill("SIGTERM");
      expect(await runner.exited).toBe(0);
      const said = lines().map(
        ({ source, ref, deliver_to: to }) => `${String(source)} ${String(ref)} ${String(to)}`,
      );
      expect(said.toSorted()).toEqual([
        "default 1 seat-1",
        "default undefined seat-1",
        "shop shop:1 d",
        "shop undefined d",
      ]);
    },
  );
});

describe("an ID with the name of its source", () => {
  const SHOP = ["--kind", "k", "--to", "d", "--source", "shop"];

  test.concurrent("is taken by every command that takes an ID, also beside OUTBOX_DB", async () => {
    using place = withSources("shop");
    const elsewhere = { env: { OUTBOX_DB: place.file("elsewhere.db") } };
    for (let at = 0; at < 4; at += 1)
      await place.runInProcess(["enqueue", ...SHOP, "--ack"], { stdout: ID });
    const [third] = await place.jsonInProcess(["show", "shop:3"]);
    expect(third).toMatchObject({ seq: 3, ref: "shop:3", source: "system" });
    await place.run(["ack", "shop:3", String(third?.["ack_token"])], {}, elsewhere);
    await place.run(
      ["cancel", "shop:1", "shop:2"],
      { stdout: "2 messages cancelled\n" },
      elsewhere,
    );
    await place.run(
      ["retry", "shop:2", "--rate", "1/m"],
      { stdout: "1 message retried\n" },
      elsewhere,
    );
    await place.runInProcess(
      ["purge", "shop:1"],
      { stdout: "1 message purged: 1 expired\n" },
      elsewhere,
    );
    await place.run(
      ["inbox", "run", "shop:4", "--", "sh", "-c", "echo handled >> handled"],
      {},
      elsewhere,
    );
    await place.runInProcess(
      ["inbox", "run", "shop:4", "--", "sh", "-c", "echo twice >> handled"],
      {},
      elsewhere,
    );
    expect(place.lines("handled")).toEqual(["handled"]);
    expect(
      (await place.jsonInProcess(["ls", "--after", "shop:4"])).map(({ ref, status }) => [
        ref,
        status,
      ]),
    ).toEqual([
      ["shop:3", "acked"],
      ["shop:2", "pending"],
    ]);
  });

  test.concurrent(
    "is what ls prints, and works beside a flag that names the same database",
    async () => {
      using place = withSources("shop");
      for (let at = 0; at < 2; at += 1)
        await place.runInProcess(["enqueue", ...SHOP, "--ordering-key", "o"], { stdout: ID });
      const path = place.file("shop.db");
      for (const flags of [
        ["--source", "shop"],
        ["--db", path],
      ]) {
        const table = await place.runInProcess(["ls", ...flags], { stdout: /^ +ID / });
        expect(table).toMatch(/\nshop:2 .* message shop:1 .*ordering key.*\nshop:1 .* no runner /);
        await place.runInProcess(["show", ...flags, "shop:2"], {
          stdout: /^Message shop:2 .*waiting/,
        });
      }
      await place.runInProcess(["show", "shop:2", "--source", "default"], {
        code: 2,
        stderr: /^outbox: (?=.*shop)(?=.*--source).*\n$/,
      });
      await place.runInProcess(["show", "shp:2"], {
        code: 2,
        stderr: /^outbox: .*"shp".*shop.*\n$/,
      });
    },
  );

  test.concurrent("can be mixed with other IDs, and every possible change is made", async () => {
    using place = withSources("shop", "gone");
    await place.enqueue({}, {});
    await place.runInProcess(["enqueue", ...SHOP], { stdout: ID });
    await place.runInProcess(["cancel", "1", "shop:1", "gone:1"], {
      code: 1,
      stdout: "2 messages cancelled\n",
      stderr: /^outbox: no database at .*gone\.db; .*\n$/,
    });
    await place.runInProcess(["retry", "shop:1", "1", "shop:7", "shop:1"], {
      code: 1,
      stdout: "2 messages retried\n",
      stderr: /^outbox: .*shop:7.*not found\n$/,
    });
    expect([statuses(place.database), statuses(place.file("shop.db"))]).toEqual([
      ["pending", "pending"],
      ["pending"],
    ]);
  });
});

test.concurrent(
  "a message of a database that the settings do not name is named with its --db",
  async () => {
    using place = withSources("shop");
    const path = place.file("my own.db");
    place.settings({
      database: place.database,
      dispatch: { notify_template: sh("exit 1"), max_attempts: 1 },
    });
    await enqueueIn(place, path);
    const see = `outbox show 1 --db '${path}'`;
    await place.run(
      ONCE,
      { stderr: new RegExp(`^outbox: message 1 .*max_attempts.* ${see}\n$`) },
      { env: { OUTBOX_DB: path } },
    );
    expect(await place.sh(see)).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/\n1 {2}[0-9a-f]{32} {2}dead_letter\n/),
    });
    // The variable names another database, so a number without a source would mean a message there.
    await place.enqueue({});
    await place.run(
      [...ONCE, "--source", "default"],
      { stderr: /; see outbox show default:1\n$/ },
      { env: { OUTBOX_DB: path } },
    );
  },
);

test("a terminal and a log both report a source without a database", async () => {
  using place = new Workstation();
  const [shop, blog] = [place.file("shop.db"), place.file("blog.db")];
  const dispatch = { notify_template: ["/bin/true"] };
  place.settings({ dispatch, sources: { shop } });
  const made = (path: string): string => `empty database at ${path}`;
  const stderr = new RegExp(`^outbox: .*${made(shop)}\\nNothing was due\\.\\n$`);
  await place.runInProcess(ONCE, { stderr }, { terminal: { stderr: true } });
  await place.runInProcess(ONCE, { stderr: "Nothing was due.\n" }, { terminal: { stderr: true } });
  place.settings({ dispatch, sources: { shop, blog } });
  const runner = place.background("run");
  await until(() => runner.readStderr().includes(made(blog)));
  expect(runner.readStderr()).not.toContain(made(shop));
});
