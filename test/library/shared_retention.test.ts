/** Workers and runners with different retention on one database. */
import { describe, expect, setDefaultTimeout, spyOn } from "bun:test";
import { application, ENGINES } from "../fixtures/library.ts";
import { Permanent } from "../../src/index.ts";
import { onceOnPostgres } from "../support/long.ts";

setDefaultTimeout(60_000);

const LONG = { delivered: "90d" };

/** Has one delivered message and one dead letter. */
async function shop(engine) {
  const app = await application(engine);
  const outbox = app.outbox();
  const table = (name) => (app.schema ? `${app.schema}.${name}` : name);
  const bad = () => Promise.reject(new Permanent("no"));
  for (const kind of ["good", "bad"]) await outbox.enqueue(app.db, kind, {});
  await outbox.drain({ good() {}, bad }, { on_event() {} });
  const left = async () => (await outbox.list({ oldest_first: true })).map(({ kind }) => kind);
  return {
    ...app,
    outbox,
    async age(days) {
      const seconds = days * 86_400;
      await app.sql(`UPDATE ${table("dispatch_outbox")} SET updated_at = updated_at - ${seconds}`);
      await app.sql(`UPDATE ${table("dispatch_told")} SET told_at = told_at - ${seconds}`);
    },
    /** Registers as `outbox run` did before it recorded its periods. */
    olderRunner: (once) =>
      app.sql(`INSERT INTO ${table("dispatch_runners")}
        (holder, once, since, version, path ${app.schema ? ", seen_at" : ""})
        VALUES ('elsewhere 1 1', ${once}, 1, '0.6.0', '/bin' ${app.schema ? `, ${table("clock()")}` : ""})`),
    /** What `config show` prints on stderr for a file with these periods. */
    async configNotes(retention) {
      const config = app.write("shown.yaml", JSON.stringify({ retention }));
      const { code, stderr } = await app.cli("config", "show", "--config", config);
      expect(code).toBe(0);
      return stderr;
    },
    workerWithoutOption: () => outbox.drain({ other() {} }).then(left),
    /** These two sweep, and return the kinds that are left. */
    worker: (retention = {}) => outbox.drain({ other() {} }, { retention }).then(left),
    async runner(retention = {}) {
      // Real runs are separate processes, each with its own record.
      await app.sql(`UPDATE ${table("dispatch_runners")} SET holder = 'earlier 1 ' || id`);
      const settings = { dispatch: { notify_template: ["true"] }, retention };
      const config = app.write("outbox.yaml", JSON.stringify(settings));
      expect(await app.cli("run", "--once", "--config", config)).toMatchObject({ code: 0 });
      return left();
    },
  };
}

describe.each([...ENGINES])("%s", (engine) => {
  const test = onceOnPostgres(engine);

  test.each([
    ["worker", "worker"],
    ["worker", "runner"],
    ["runner", "worker"],
  ])("the setting of a stopped %s holds for a %s without it", async (setter, other) => {
    await using app = await shop(engine);
    await app[setter](LONG);
    await app.age(29.9);
    expect(await app[other]()).toEqual(["good", "bad"]);
    await app.age(0.2);
    expect(await app[other]({ inbox: "1d" })).toEqual(["good"]);
    await app.age(59.8);
    expect(await app[other]()).toEqual(["good"]);
    await app.age(0.2);
    expect(await app[other]()).toEqual([]);
  });

  test("releasing a kind does not end a worker's default retention", async () => {
    await using app = await shop(engine);
    await app.outbox.work({ other() {} }).stop();
    expect(await app.outbox.release("good")).toBe(true);
    await app.age(8);
    await app.outbox.drain({ other() {} });
    expect(await app.outbox.list()).toMatchObject([{ kind: "bad" }]);
  });

  test.each([
    [{}, 7],
    [{ delivered: "2d" }, 2],
    [{ delivered: "20d" }, 20],
  ])("a worker follows the periods %j of a runner whose record is gone", async (periods, days) => {
    await using app = await shop(engine);
    await app.runner({ delivered: "1d" });
    await app.runner(periods);
    await app.sql(`DELETE FROM ${app.schema ?? "main"}.dispatch_runners`);
    await app.age(days - 0.1);
    expect(await app.workerWithoutOption()).toEqual(["good", "bad"]);
    await app.age(0.2);
    expect(await app.workerWithoutOption()).toEqual(["bad"]);
  });

  test.each([
    ["has ended", 1, ["bad"]],
    ["is active", 0, ["good", "bad"]],
  ])("a new runner follows an older one that %s", async (_, once, left) => {
    await using app = await shop(engine);
    using logged = spyOn(console, "error").mockImplementation(() => {});
    await app.olderRunner(once);
    await app.runner();
    await app.age(8);
    expect(await app.workerWithoutOption()).toEqual(left);
    expect(logged).toHaveBeenCalledTimes(left.length === 2 ? 1 : 0);
  });

  test("only a worker that deletes nothing says so, once, and its advice works", async () => {
    await using app = await shop(engine);
    using logged = spyOn(console, "error").mockImplementation(() => {});
    await app.olderRunner(1);
    await app.age(8);
    expect(await app.workerWithoutOption()).toEqual(["good", "bad"]);
    expect(await app.workerWithoutOption()).toEqual(["good", "bad"]);
    expect(await app.worker({})).toEqual(["bad"]);
    expect(logged.mock.calls).toEqual([[expect.stringMatching(/deletes no old.*retention: \{\}/)]]);
    expect((await app.cli("status")).stdout).not.toContain("delete nothing");
  });

  test("config show names the periods that workers follow, until they are the file's", async () => {
    await using app = await shop(engine);
    const periods = { delivered: "90d", dead_letter: "30d", inbox: "30d" };
    expect(await app.configNotes(periods)).toMatch(/workers.*: retention.delivered is 7d; /);
    await app.runner({ delivered: "2d", inbox: "0" });
    expect(await app.configNotes(periods)).toMatch(
      /workers.*: retention.delivered is 2d, retention.inbox is forever; .*outbox run/,
    );
    await app.runner(periods);
    expect(await app.configNotes(periods)).toBe("");

    // The database now remembers 90 days, which another run does not shorten.
    await app.runner({ delivered: "2d" });
    expect(await app.configNotes({ delivered: "2d" })).toMatch(/workers.*delivered is 90d\n$/);
    await app.olderRunner(1);
    expect(await app.configNotes(periods)).toMatch(/workers.*delete nothing/);
  });

  test("config show does not mention workers if the database has none", async () => {
    await using app = await shop(engine);
    await app.runner({ delivered: "2d" });
    for (const kind of ["good", "bad"]) await app.outbox.release(kind);
    expect(await app.configNotes(LONG)).toBe("");
  });

  test("the short period of a visiting runner does not replace that of an active one", async () => {
    await using app = await shop(engine);
    await app.runner();
    await app.sql(`UPDATE ${app.schema ?? "main"}.dispatch_runners SET holder = 'a 1 1', once = 0`);
    await app.runner({ delivered: "1d" });
    await app.age(2);
    expect(await app.workerWithoutOption()).toEqual(["good", "bad"]);
  });

  test("a worker leaves retention to an older runner that sent nothing, and whose record is gone", async () => {
    await using app = await shop(engine);
    await app.runner();
    await app.olderRunner(1);
    await app.sql(`DELETE FROM ${app.schema ?? "main"}.dispatch_runners`);
    await app.age(8);
    await app.outbox.drain({ other() {} });
    expect(await app.outbox.list()).toHaveLength(2);
    expect(await app.worker({})).toEqual(["bad"]);
  });

  test("a shorter setting wins while it runs, and changes no default", async () => {
    await using app = await shop(engine);
    await app.worker({ dead_letter: "0" });
    await app.worker({ dead_letter: "40d", delivered: "1d" });
    await app.age(6.9);
    expect(await app.worker()).toEqual(["good", "bad"]);
    await app.age(1_000);
    expect(await app.worker()).toEqual(["bad"]);
    expect(await app.worker({ dead_letter: "40d" })).toEqual([]);
  });

  test.each(["worker", "runner"])("a %s returns one period to its default", async (setter) => {
    await using app = await shop(engine);
    await app.worker({ delivered: "90d", dead_letter: "90d" });
    await app.worker({ delivered: "60d" });
    await app[setter]({ delivered: "168h" });
    await app.age(7.1);
    expect(await app.worker()).toEqual(["bad"]);
    await app.age(30);
    expect(await app.worker()).toEqual(["bad"]);
  });

  test("a setting counts although its worker was never idle", async () => {
    await using app = await shop(engine);
    await app.outbox.enqueue(app.db, "busy", {});
    const worker = app.outbox.work({ busy: () => void worker.stop() }, { retention: LONG });
    await worker.done;
    await app.age(8);
    await app.outbox.drain({ busy() {} });
    expect(await app.outbox.list()).toHaveLength(3);
  });
});
