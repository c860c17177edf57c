/** A handler reports its progress, which `get` and `wait` pass on. This runs on Node too. */
import { describe, expect } from "bun:test";
import { readFileSync } from "node:fs";
import { typed } from "../../src/index.ts";
import { application, ENGINES, errorOf, until } from "../fixtures/library.ts";
import { latch, output, sleep } from "../fixtures/output.ts";
import { ordinaryIf, rareTest, test } from "../support/matrix.ts";

const QUIET = { on_event() {} };

async function shop(engine: Parameters<typeof application>[0]) {
  const app = await application(engine);
  const outbox = app.outbox({ job: { result: typed() } });
  const add = async (options = {}) => outbox.enqueue(app.db, "job", {}, options);
  const progressOf = async (id) => (await outbox.get(id))?.progress;
  const table = (name: string) => (engine === "postgres" ? `${app.schema}.${name}` : name);
  return { ...app, outbox, add, progressOf, table };
}

/** Records the values of each write that this client makes apart from outcomes, and its time. */
function spyOnWrites({ outboxParts: { backend } }) {
  const writes: { values: string[]; beganMs: number; endedMs?: number }[] = [];
  const { open } = backend;
  backend.open = async (...args) => {
    const store = await open(...args);
    const storeProgress = (reports) => {
      const write = { values: reports.map(({ value }) => value), beganMs: performance.now() };
      writes.push(write);
      return store.storeProgress(reports).finally(() => (write.endedMs = performance.now()));
    };
    return { ...store, storeProgress };
  };
  return writes;
}

describe.each([...ENGINES, "memory"] as const)("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  test("wait passes each value on while the handler runs, and the last before the result", async () => {
    await using app = await shop(engine);
    const seen: unknown[] = [];
    const waiting = app.outbox.wait(await app.add(), { on_progress: (value) => seen.push(value) });
    await app.outbox.drain({
      async job({ progress }) {
        progress({ done: 1 });
        await until(() => seen.length === 1);
        progress({ done: 2 });
        await until(() => seen.length === 2);
        progress({ done: 3 });
        return "export.csv";
      },
    });

    expect(await waiting).toMatchObject({ progress: { done: 3 }, result: "export.csv" });
    expect(seen).toEqual([{ done: 1 }, { done: 2 }, { done: 3 }]);
  });

  rareTest.each(["work", "deliver"])("under %s, get has it before the end", async (way) => {
    await using app = await shop(engine);
    const answer = await app.add();
    const job = async ({ progress }) => {
      progress("half");
      await until(async () => (await app.progressOf(1)) === "half");
      progress("all");
    };
    const worker = way === "work" ? app.outbox.work({ job }) : null;
    if (worker === null) await app.outbox.deliver(answer, { job });
    expect(await app.outbox.wait(answer)).toMatchObject({ status: "delivered", progress: "all" });
    await worker?.stop();
  });
});

describe.each(ENGINES)("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  test("get and show have the value with its time, and neither lists nor the history do", async () => {
    await using app = await shop(engine);
    await app.add({ tenant_id: "acme" });
    await app.add();
    await app.outbox.drain({ job: (it) => it.dispatch.seq === 1 && it.progress({ at: "row-40" }) });

    const message = await app.outbox.forTenant("acme").get(1);
    expect(message.progress).toEqual({ at: "row-40" });
    expect(message.progress_at).toBeGreaterThan(message.created_at - 1);
    expect(message.progress_at).toBeLessThan(message.updated_at + 1);
    const silent = await app.outbox.get(2);
    expect(["progress", "progress_at"].filter((key) => key in silent)).toEqual([]);
    expect(message.history).toHaveLength(silent.history.length);

    expect((await app.cli("show", "1")).stdout).toMatch(/progress +{"at":"row-40"}\n +progress at/);
    const { progress, progress_at } = JSON.parse((await app.cli("show", "1", "--json")).stdout);
    expect([progress, progress_at]).toEqual([message.progress, message.progress_at]);
    const elsewhere = [message.history, await app.outbox.list({}, { bodies: true })];
    expect(JSON.stringify(elsewhere)).not.toContain("row-40");
  });

  test("it stays until an attempt reports another, and goes with its message", async () => {
    await using app = await shop(engine);
    const { id } = await app.add();
    const attempt = async (...values: unknown[]) => {
      const job = ({ progress }) => (values.forEach(progress), Promise.reject(new Error("down")));
      await app.outbox.drain({ job }, QUIET);
      await app.outbox.retry(id);
      return app.progressOf(id);
    };
    expect([await attempt(1, 2), await attempt(), await attempt(null)]).toEqual([2, 2, null]);

    const rows = async () => {
      const sql = `SELECT seq FROM ${app.table("dispatch_progress")}`;
      return engine === "postgres" ? (await app.db.query(sql)).rows : app.db.prepare(sql).all();
    };
    expect(await rows()).toHaveLength(1);
    await app.outbox.purge(id);
    expect(await rows()).toEqual([]);
  });

  rareTest("any JSON value of up to 4 KiB is stored, as it was at the call", async () => {
    await using app = await shop(engine);
    const changing = { done: 1 };
    const values = [0, "", false, "a\0'\\", [1, "ü"], "x".repeat(4_094), changing];
    const others = [new Date(0), "cut \ud83d", Object.assign(new Error("x"), { toJSON: () => 1 })];
    const all = [...values, ...others];
    for (const _ of all) await app.add();
    await app.outbox.drain({
      job({ dispatch, progress }) {
        progress(all[dispatch.seq - 1]);
        if (all[dispatch.seq - 1] === changing) changing.done += 1;
      },
    });

    expect(await Promise.all(all.map((_, index) => app.progressOf(index + 1)))).toEqual([
      ...values.slice(0, -1),
      { done: 1 },
      "1970-01-01T00:00:00.000Z",
      "cut \ufffd",
      { name: "Error", message: "x" },
    ]);
  });

  rareTest("an attempt that has lost its claim stores nothing", async () => {
    await using app = await shop(engine);
    await app.add();
    const writes = spyOnWrites(app.outbox);
    const [started, overtaken] = [latch(), latch()];
    const stale = async ({ progress }) => {
      started.open();
      await overtaken.opened;
      progress("stale");
      await until(() => writes.some(({ values, endedMs }) => endedMs && values[0] === `"stale"`));
      progress("stale at the end");
    };
    const first = app.outbox.drain({ job: stale }, { lease: "1h", ...QUIET });
    await started.opened;

    const monotonic = engine === "sqlite" ? ", lease_ends_s = 0" : "";
    await app.sql(`UPDATE ${app.table("dispatch_outbox")} SET next_attempt_at = 1 ${monotonic}`);
    const fresh = { job: ({ progress }) => progress("fresh") };
    await until(async () => (await app.outbox.drain(fresh, QUIET)).delivered === 1);
    overtaken.open();
    await first;
    expect(await app.progressOf(1)).toBe("fresh");
  });

  rareTest("a write that the database refuses is logged once, and fails no job", async () => {
    await using app = await shop(engine);
    using seen = output();
    await app.sql(
      engine === "sqlite"
        ? `CREATE TRIGGER refuses BEFORE INSERT ON dispatch_progress WHEN NEW.value = '13'
           BEGIN SELECT RAISE(ROLLBACK, 'unlucky'); END`
        : `ALTER TABLE ${app.table("dispatch_progress")} ADD CONSTRAINT unlucky CHECK (value <> '13')`,
    );
    const run = async (job) => {
      const answer = await app.add();
      expect(await app.outbox.drain({ job })).toMatchObject({ attempted: 1, delivered: 1 });
      expect(await app.outbox.get(answer.id)).toMatchObject({ status: "delivered", result: 7 });
    };
    await run(({ progress }) => (progress(13), 7));
    await until(() => seen.logs.length === 1);
    await run(({ progress }) => (progress(13), until(() => seen.logs.length === 2).then(() => 7)));

    await sleep(20);
    const line = expect.stringMatching(/^outbox: the progress of message \w+ .* stored: .*unlucky/);
    expect(seen.logs).toEqual([line, line]);
    if (engine === "postgres")
      await app.sql(`ALTER TABLE ${app.table("dispatch_progress")} DROP CONSTRAINT unlucky`);
  });

  rareTest("a tenant waits only for its own messages, and sees no progress of others", async () => {
    await using app = await shop(engine);
    const shared = { dedup_key: "k", on_duplicate: "replace", shared_key: true } as const;
    const own = await app.add({ tenant_id: "acme" });
    const others = [await app.add({ tenant_id: "other" }), await app.add()];
    others.push(await app.add({ tenant_id: "acme", ...shared }));
    await app.add({ tenant_id: "other", ...shared });

    const seen: unknown[] = [];
    const on_progress = (value) => seen.push(value);
    const wait = (answer) => app.outbox.forTenant("acme").wait(answer, { on_progress });
    const kinds = () => Promise.all(others.map((it) => wait(it).catch(({ kind }) => kind)));
    expect(await kinds()).toEqual(["no", "no", "no"]);

    await app.outbox.drain({ job: ({ dispatch, progress }) => (progress(dispatch.seq), 7) });
    expect(await kinds()).toEqual(["no", "no", "no"]);
    expect(await wait(own)).toMatchObject({ result: 7 });
    expect(seen).toEqual([own.seq]);
  });
});

test("a value that cannot be stored is logged once, and leaves the latest good one", async () => {
  await using app = await shop("memory");
  using seen = output();
  const cycle = { self: {} };
  cycle.self = cycle;
  const secret = new Error("no postgres://shop:hunter2secret@db/shop");
  const throwing = {
    get done() {
      throw secret;
    },
  };
  const cases = [
    ["é".repeat(2_048), "it has 4098 bytes, and the limit is 4096"],
    [undefined, "it is undefined, which has no JSON value"],
    [{ id: 1n }, "BigInt"],
    [cycle, "progress.self is a circular reference"],
    [{ ids: new Set() }, "progress.ids is of type Set"],
    [throwing, "no postgres://[hidden]@db/shop"],
  ] as const;

  for (const [value, why] of cases) {
    const { id } = await app.add();
    const job = ({ progress }) => [1, value, 2, value].forEach(progress);
    expect(await app.outbox.drain({ job }, QUIET)).toMatchObject({ delivered: 1 });
    expect(await app.progressOf(id)).toBe(2);

    const [line, ...more] = seen.logs.splice(0);
    expect(line).toContain(`outbox: the progress of message ${id} (kind job) cannot be stored: `);
    expect(line).toContain(why);
    expect([line?.includes("hunter2secret"), more]).toEqual([false, []]);
  }
});

rareTest("nor does a console that throws fail the job", async () => {
  await using app = await shop("memory");
  using _ = output();
  console.error = () => {
    throw new Error("EPIPE");
  };
  await app.add();
  const counts = await app.outbox.drain({ job: ({ progress }) => progress(1n) }, QUIET);
  expect(counts).toMatchObject({ delivered: 1, retried: 0 });
});

rareTest("a list that has outgrown the limit is not read again at each call", async () => {
  await using app = await shop("memory");
  using _ = output();
  await app.add();
  let reads = 0;
  const failed = Array.from({ length: 5_000 }, () => ({ toJSON: () => (reads += 1) }));
  const job = ({ progress }) => {
    for (let done = 0; done < 100; done += 1) progress({ done, failed });
  };
  await app.outbox.drain({ job });
  expect(reads).toBe(5_000);
});

test("a message can still be cloned, and a call after the attempt does nothing", async () => {
  await using app = await shop("memory");
  await app.add();
  const writes = spyOnWrites(app.outbox);
  let kept;
  const worker = app.outbox.work({ job: (message) => void (kept = message) });
  await app.outbox.wait(1);
  expect(structuredClone({ ...kept, signal: null })).toMatchObject({ kind: "job" });

  kept.progress("late");
  await sleep(20);
  await worker.stop();
  expect(writes).toEqual([]);
});

rareTest.each(["drain", "deliver"])("under %s, all handlers share rare writes", async (way) => {
  await using app = await shop("sqlite");
  const answers = [await app.add(), await app.add(), await app.add()];
  const writes = spyOnWrites(app.outbox);
  const isShared = () => writes.some(({ values }) => values.length === answers.length);
  const job = async ({ progress }) => {
    while (writes.length < 3 || !isShared()) {
      progress(performance.now());
      await sleep(1);
    }
  };
  if (way === "drain") await app.outbox.drain({ job });
  else await Promise.all(answers.map((each) => app.outbox.deliver(each, { job })));

  for (const index of [1, 2])
    expect(writes[index].beganMs - writes[index - 1].beganMs).toBeGreaterThan(245);
});

rareTest("nothing is written while the application's connection is in a transaction", async () => {
  await using app = await shop("sqlite");
  await app.add();
  const writes = spyOnWrites(app.outbox);
  let writesBeforeCommit;
  await app.outbox.drain({
    async job({ progress }) {
      await app.sql("BEGIN; SELECT count(*) FROM dispatch_outbox");
      progress(1);
      await sleep(50);
      writesBeforeCommit = writes.length;
      await app.sql("CREATE TABLE exports (id); COMMIT");
      await until(async () => (await app.progressOf(1)) === 1);
    },
  });
  expect(writesBeforeCommit).toBe(0);
});

rareTest("an erasure leaves no earlier value in the file", async () => {
  await using app = await shop("sqlite");
  await app.add({ user_id: "7" });
  await app.outbox.drain({
    async job({ progress }) {
      progress("first-row ".repeat(400));
      await until(async () => (await app.progressOf(1)) !== undefined);
      progress("last-row");
    },
  });
  await app.outbox.purge({ user_id: "7" });
  await app.sql("PRAGMA wal_checkpoint(TRUNCATE)");
  const { file } = app.db.prepare("PRAGMA database_list").get();
  expect(readFileSync(file, "latin1")).not.toMatch(/first-row|last-row/);
});

rareTest("a listener that fails causes one warning, and the wait goes on", async () => {
  await using app = await shop("memory");
  using seen = output();
  const answer = await app.add();
  let calls = 0;
  const on_progress = () => {
    calls += 1;
    if (calls === 1) throw new Error("the socket is closed");
    return Promise.reject(new Error("still closed"));
  };
  const waiting = app.outbox.wait(answer, { on_progress });
  await app.outbox.drain({
    job: ({ progress }) => (progress(1), until(() => calls === 1).then(() => progress(2))),
  });

  expect([(await waiting).status, calls]).toEqual(["delivered", 2]);
  await until(() => seen.warnings.length > 0);
  expect(seen.warnings).toEqual(["Error: the socket is closed"]);
  expect(await errorOf(() => app.outbox.wait(1, { on_progress: 1 }))).toContain("be a function");
});
