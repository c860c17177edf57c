/** The kinds that a client without `kinds` reserves, and a runner's routes that take them back. */
import { Database } from "bun:sqlite";
import { describe, expect, setDefaultTimeout } from "bun:test";
import { application, ENGINES, errorOf, until } from "../fixtures/library.ts";
import { ordinaryIf, rareTest } from "../support/matrix.ts";

setDefaultTimeout(60_000);

type App = Awaited<ReturnType<typeof application>>;

/** Runs a runner with a default route, and returns the kinds of all delivered messages. */
async function deliveredBy(app: App, routes = "{}"): Promise<string[]> {
  const config = app.write("o.yaml", `dispatch: { notify_template: ["true"], routes: ${routes} }`);
  expect(await app.cli("run", "--once", "--config", config)).toMatchObject({ code: 0 });
  const delivered = await app.outbox().list({ status: "delivered", oldest_first: true });
  return delivered.map(({ kind }) => kind);
}

describe.each([...ENGINES, "async sqlite"] as const)("%s", (client) => {
  const test = ordinaryIf(client === "sqlite");

  const open = (): Promise<App> => application(client === "postgres" ? client : "sqlite");
  const txOf = ({ db }: App): App["db"] => {
    if (client !== "async sqlite" || !(db instanceof Database)) return db;
    return {
      $queryRawUnsafe: async (sql: string, ...all: string[]) => db.query(sql).all(...all),
    } as never;
  };

  test("the default route takes only outbox's own kinds, and those with a destination", async () => {
    await using app = await open();
    const outbox = app.outbox();
    const own = ["note", "dead_letter", "revival_ping"];
    await outbox.enqueue(txOf(app), "reset", { token: "t" });
    await outbox.enqueue(txOf(app), "addressed", {}, { deliver_to: "ops" });
    await outbox.enqueueMany(
      txOf(app),
      ["batched", ...own].map((kind) => ({ kind, body: {} })),
    );

    expect(await deliveredBy(app)).toEqual(["addressed", ...own]);
    expect(await outbox.drain({ reset() {}, batched() {} })).toMatchObject({ delivered: 2 });
  });

  test("a runner that routes the kind by name gets it, also if it starts later", async () => {
    await using app = await open();
    const routes = `{ own: { notify_template: ["true"] }, plain: { timeout: 1m } }`;
    const messages = ["own", "plain", "other"].map((kind) => ({ kind, body: {} }));
    await app.outbox().enqueueMany(txOf(app), messages);
    expect(await deliveredBy(app, routes)).toEqual(["own", "plain"]);

    await app.outbox().enqueueMany(txOf(app), messages);
    expect([await app.outbox().release("own"), await app.outbox().release("plain")]).toEqual([
      false,
      false,
    ]);
    expect(await deliveredBy(app, routes)).toEqual(["own", "plain", "own", "plain"]);
  });

  rareTest("a runner keeps the kinds that its settings make outbox enqueue", async () => {
    await using app = await open();
    const config = app.write(
      "own.yaml",
      `defaults: { kind: plain, to: me }
schedules: { nightly: { every: 1d, kind: timed } }
dispatch:
  notify_template: ["true"]
  routes: { sms: { notify_template: ["false"], fallback: { kind: copy, after: 1h } } }`,
    );
    const kinds = ["plain", "timed", "copy"];
    const messages = [...kinds, "other"].map((kind) => ({ kind, body: {} }));
    for (let round = 0; round < 2; round += 1) {
      await app.outbox().enqueueMany(txOf(app), messages);
      expect(await app.cli("run", "--once", "--config", config)).toMatchObject({ code: 0 });
    }

    const waiting = await app.outbox().list({ status: "pending" });
    expect(waiting.map(({ kind }) => kind)).toEqual(["other", "other"]);
  });

  rareTest("a refused enqueue reserves nothing", async () => {
    await using app = await open();
    const outbox = app.outbox();
    const first = { dedup_key: "k", tenant_id: "a", deliver_to: "ops" };
    await outbox.enqueue(txOf(app), "addressed", {}, first);

    const other = { dedup_key: "k", tenant_id: "b" };
    const refused = { kind: "addressed", body: {}, ...other };
    const fresh = { kind: "addressed", body: {} };
    for (const messages of [[refused], [fresh, refused], [fresh, fresh, refused]])
      expect(await errorOf(() => outbox.enqueueMany(txOf(app), messages))).toContain("tenant");
    expect(await deliveredBy(app)).toEqual(["addressed"]);
  });

  rareTest("a route does not take a kind that is declared or handled afterwards", async () => {
    await using app = await open();
    const kinds = ["installed", "enqueued", "drained", "left"];
    await app.outbox().enqueueMany(
      txOf(app),
      kinds.map((kind) => ({ kind, body: {}, delay: "1h" })),
    );
    await app.outbox({ installed: {} }).install();
    await app.outbox({ enqueued: {} }).enqueue(txOf(app), "enqueued", {});
    await app.outbox().drain({ drained() {} });

    await app.outbox().enqueueMany(
      txOf(app),
      kinds.map((kind) => ({ kind, body: {} })),
    );
    const route = "{ timeout: 1m }";
    const routes = `{ installed: ${route}, enqueued: ${route}, drained: ${route}, left: null }`;
    expect(await deliveredBy(app, routes)).toEqual([]);
    expect(await deliveredBy(app)).toEqual([]);
  });

  rareTest("an enqueue reserves again after a rollback", async () => {
    await using app = await open();
    const outbox = app.outbox();
    await app.sql("BEGIN");
    await outbox.enqueue(txOf(app), "reset", {});
    await app.sql("ROLLBACK");
    expect(await outbox.release("reset")).toBe(false);

    await outbox.enqueue(txOf(app), "reset", {});
    expect(await deliveredBy(app)).toEqual([]);
  });
});

rareTest.each([...ENGINES])("%s: a worker's schedule reserves like an enqueue", async (engine) => {
  await using app = await application(engine);
  const outbox = app.outbox();
  const schedules = {
    a: { every: "1s", kind: "report" },
    b: { every: "1s", kind: "addressed", deliver_to: "ops" },
  } as const;
  const worker = outbox.work({ other() {} }, { schedules });
  await until(async () => (await outbox.count()).length === 2);
  await worker.stop();
  expect(new Set(await deliveredBy(app))).toEqual(new Set(["addressed"]));
});
