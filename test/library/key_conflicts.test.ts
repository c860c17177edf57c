/** A dedup key that meets a message of another tenant, kind or destination. */
import type { Database } from "bun:sqlite";
import { describe, expect, setDefaultTimeout } from "bun:test";
import { type EnqueueOptions, OutboxError } from "../../src/index.ts";
import { application, errorOf, until } from "../fixtures/library.ts";
import { output } from "../fixtures/output.ts";
import { ordinaryIf, rareTest, testMatrix } from "../support/matrix.ts";
import { sh, Workstation } from "../support/workstation.ts";

setDefaultTimeout(60_000);

type App = Awaited<ReturnType<typeof application>>;
type Fields = Pick<EnqueueOptions, "on_duplicate" | "dedup_window_seconds" | "tenant_id">;

const KEY = { dedup_key: "order:7" };
const ACME = { ...KEY, tenant_id: "acme" };
const GLOBEX = { ...KEY, tenant_id: "globex" };
const NO_WINDOW = { dedup_window_seconds: 0.000_001 };

/** The application's transaction. For `async sqlite`, it has the method of a Prisma client. */
function txOf(app: App, client: string): App["db"] {
  if (client !== "async sqlite") return app.db;
  const db = app.db as unknown as Database;
  const $queryRawUnsafe = async (sql: string, ...values: string[]) => db.query(sql).all(...values);
  return { $queryRawUnsafe } as never;
}

function enqueueInSql(app: App, fields: Fields): Promise<unknown> {
  const given = Object.entries({ kind: "mail", deliver_to: "mail", ...KEY, ...fields });
  const names = given.map(([name]) => name);
  const values = given.map(([, it]) => (typeof it === "string" ? `'${it}'` : String(it)));
  if (app.schema === undefined)
    return app.sql(
      `INSERT INTO dispatch_enqueue_dedup (${names.join()}) VALUES (${values.join()})`,
    );
  const named = names.map((name, at) => `${name} => ${values[at]}`);
  return app.sql(`SELECT ${app.schema}.enqueue(${named.join()})`);
}

async function enqueueInCli(app: App, ...lines: object[]): Promise<void> {
  const json = lines.map((line) => JSON.stringify({ kind: "mail", deliver_to: "mail", ...line }));
  const batch = app.write("batch.jsonl", json.join("\n"));
  const { code, stdout, stderr } = await app.cli("enqueue", "--batch", batch);
  if (code !== 0) throw new Error(`exit ${code}: ${stdout}${stderr}`);
}

async function stored(app: App): Promise<string[]> {
  const all = await app.outbox().list({ oldest_first: true });
  return all.map(({ tenant_id, status }) => `${tenant_id} ${status}`);
}

const OUTCOMES: [state: string, fields: Fields, isRefused: boolean][] = [
  ["pending", {}, true],
  ["pending", { on_duplicate: "replace" }, true],
  ["delivered", { on_duplicate: "keep_while_unfinished" }, false],
  ["pending", { on_duplicate: "keep" }, true],
  ["pending", { on_duplicate: "keep_while_unfinished" }, true],
  ["pending", { dedup_window_seconds: 3_600 }, true],
  ["pending", NO_WINDOW, false],
  ["pending", { on_duplicate: "replace", ...NO_WINDOW }, false],
  ["delivering", {}, true],
  ["delivering", { on_duplicate: "replace" }, true],
  ["delivering", { on_duplicate: "keep_while_unfinished" }, true],
  ["delivered", {}, true],
  ["delivered", { on_duplicate: "replace" }, false],
];

describe.each(["sqlite", "async sqlite", "postgres"])("%s", (client) => {
  const test = ordinaryIf(client === "sqlite");

  const open = (): Promise<App> => application(client === "postgres" ? client : "sqlite");
  const ways = (app: App): ((fields: Fields) => unknown)[] => [
    (fields) => app.outbox().enqueue(txOf(app, client), "mail", {}, { ...KEY, ...fields }),
    (fields) => enqueueInSql(app, fields),
    (fields) => enqueueInCli(app, { ...KEY, ...fields }),
  ];

  testMatrix(client === "sqlite" ? 3 : 0, OUTCOMES)(
    "another tenant's key, whose message is %s, with %j: refused is %p",
    async (state, fields, isRefused) => {
      for (const way of [0, 1, 2]) {
        await using app = await open();
        const outbox = app.outbox();
        const { id } = await outbox.enqueue(app.db, "mail", {}, ACME);
        const gate = Promise.withResolvers<void>();
        if (state === "delivered") await outbox.drain({ mail() {} });
        const running = state === "delivering" && outbox.drain({ mail: () => gate.promise });
        await until(async () => (await outbox.get(id))?.status === state);
        await Bun.sleep(2); // leaves the shortest window

        const error = await errorOf(() => ways(app)[way]?.({ ...fields, tenant_id: "globex" }));
        expect(error).toMatch(isRefused ? /another tenant/ : /^no error$/);
        expect(error).not.toMatch(RegExp(`acme|${id}`));
        expect(await stored(app)).toEqual([
          `acme ${state}`,
          ...(isRefused ? [] : ["globex pending"]),
        ]);
        expect((await outbox.get(id))?.expires_at).toBeNull();
        gate.resolve();
        await running;
      }
    },
  );

  rareTest("the same tenant, or none on either side, is no conflict", async () => {
    await using app = await open();
    for (const enqueue of ways(app)) {
      for (const tenant of [
        { tenant_id: "acme" },
        { tenant_id: "acme" },
        {},
        { tenant_id: "globex" },
      ]) {
        await enqueue(tenant);
        await enqueue({ ...tenant, on_duplicate: "replace" });
      }
      await enqueue({ on_duplicate: "replace" });
    }
    expect((await stored(app)).filter((it) => it.endsWith("pending"))).toEqual(["null pending"]);
  });

  rareTest("replace does not reach another tenant's message that has lost the key", async () => {
    await using app = await open();
    await app.outbox().enqueue(app.db, "mail", {}, ACME);
    await Bun.sleep(2);
    await app.outbox().enqueue(app.db, "mail", {}, { ...GLOBEX, ...NO_WINDOW });
    for (const enqueue of ways(app)) {
      const error = await errorOf(() => enqueue({ ...GLOBEX, on_duplicate: "replace" }));
      expect(error).toContain("another tenant");
    }
    expect(await stored(app)).toEqual(["acme pending", "globex pending"]);
  });

  rareTest("another tenant's expired message gives up its key, and is not replaced", async () => {
    for (const way of [0, 1, 2]) {
      await using app = await open();
      await app.outbox().enqueue(app.db, "mail", {}, { ...ACME, expires_at: 1.5e9 });
      await ways(app)[way]?.({ ...GLOBEX, on_duplicate: "keep_while_unfinished" });
      expect(await stored(app)).toEqual(["acme pending", "globex pending"]);
    }
  });

  test("a refused batch stores nothing, and the transaction goes on", async () => {
    await using app = await open();
    const outbox = app.outbox();
    const tx = txOf(app, client);
    const mail = (fields: EnqueueOptions) => ({ kind: "mail", body: {}, ...fields });
    await app.sql("BEGIN");
    await outbox.enqueue(tx, "mail", {}, ACME);

    const batches = [
      [{}, GLOBEX],
      [{}, {}, GLOBEX],
      [
        { ...ACME, on_duplicate: "replace" },
        { ...GLOBEX, on_duplicate: "replace" },
      ],
      [{}, { dedup_key: "new", tenant_id: "acme" }, { dedup_key: "new", tenant_id: "globex" }],
      [{}, { dedup_key: "new" }, { dedup_key: "new", deliver_to: "other" }],
    ] as const;
    for (const batch of batches) {
      const error = await Promise.try(() => outbox.enqueueMany(tx, batch.map(mail))).catch(
        (it) => it,
      );
      expect(error).toBeInstanceOf(OutboxError);
      expect(error).toMatchObject({ kind: "data", hint: expect.stringContaining("in the key") });
    }

    await outbox.enqueue(tx, "mail", {}, { dedup_key: "new", tenant_id: "initech" });
    await app.sql("COMMIT");
    expect(await stored(app)).toEqual(["acme pending", "initech pending"]);
  });

  test("a repeat with another kind or destination is dropped only on request", async () => {
    await using app = await open();
    using seen = output();
    const outbox = app.outbox();
    const tx = txOf(app, client);
    const { id } = await outbox.enqueue(tx, "mail", {}, KEY);

    for (const [kind, deliver_to] of [
      ["invoice", "mail"],
      ["mail", "other"],
    ] as const) {
      const repeat = (fields: Fields) =>
        outbox.enqueue(tx, kind, {}, { ...KEY, deliver_to, ...fields });
      for (const fields of [
        {},
        { on_duplicate: "keep_while_unfinished" },
        { dedup_window_seconds: 3_600 },
      ] as const)
        expect(await errorOf(() => repeat(fields))).toContain("another kind or destination");
      expect(await repeat({ on_duplicate: "keep" })).toMatchObject({ id, outcome: "duplicate" });
      await enqueueInSql(app, { kind, deliver_to } as Fields);
      await enqueueInCli(app, { ...KEY, kind, deliver_to });
    }
    expect(seen.warnings).toEqual([]);

    await outbox.enqueue(tx, "invoice", {}, { ...KEY, on_duplicate: "replace" });
    expect(await stored(app)).toEqual(["null expired", "null pending"]);
  });

  rareTest("the key of a ping is exempt, but not a user's key with the same text", async () => {
    await using app = await open();
    const outbox = app.outbox();
    const tx = txOf(app, client);
    const ping = { dedup_key: "revival:seat:0", deliver_to: "seat" };
    const enqueue = (tenant_id: string) =>
      outbox.enqueue(tx, "revival_ping", {}, { ...ping, tenant_id });
    const { id } = await enqueue("acme");
    expect(await errorOf(() => enqueue("globex"))).toContain("another tenant");

    process.env["OUTBOX_TENANT_ID"] = "globex";
    try {
      expect(await outbox.revive(tx, ["seat"], { reset_epoch: 0 })).toMatchObject([{ id }]);
    } finally {
      delete process.env["OUTBOX_TENANT_ID"];
    }
  });
});

describe.each(["sqlite", "postgres"] as const)("the command line on %s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  test("exits 65 for another tenant's key, and stores no line of the batch", async () => {
    await using app = await application(engine);
    await app.cli("init");
    await enqueueInCli(app, ACME);
    const line = "enqueue --kind k --to d --dedup-key order:7 --tenant-id globex";
    for (const flags of ["", " --now", " --on-duplicate fail", " --on-duplicate replace --now"])
      expect(await app.cli(...(line + flags).split(" "))).toMatchObject({
        code: 65,
        stdout: "",
        stderr: expect.stringMatching(/"order:7" is already used by another tenant.*tenant ID/s),
      });

    const many = Array.from({ length: 600 }, () => ({}));
    expect(await errorOf(() => enqueueInCli(app, ...many, GLOBEX))).toContain("exit 65");
    expect(await stored(app)).toEqual(["acme pending"]);
  });

  rareTest("a move leaves a message in its source if another tenant has its key", async () => {
    await using app = await application(engine);
    const config = app.write("o.yaml", "{ database: $OUTBOX_DB, sources: { other: other.db } }");
    const run = (line: string) => app.cli(...line.split(" "), "--config", config);
    await enqueueInCli(app, ACME);
    await run("enqueue --source other --kind k --to d --dedup-key order:7 --tenant-id globex");

    await run("move --all --source other --into default");
    await run("move --all --into other");
    expect(await stored(app)).toEqual(["acme pending"]);
    expect((await run("ls --json --source other --status pending")).stdout).toContain("globex");
  });
});

rareTest("the keys of exec are exempt", async () => {
  using home = new Workstation().settings({ dispatch: { notify_template: sh("exit 1") } });
  for (const tenant of ["acme", "globex"]) {
    const env = { OUTBOX_TENANT_ID: tenant };
    await home.runUnchecked(
      ["exec", "--name", "a", "--overdue", "1h", "--", "sh", "-c", `test ${tenant} = acme`],
      { env },
    );
  }
  const alerts = await home.json(["ls", "--search", "overdue_s"]);
  expect(alerts.map(({ tenant_id, status }) => [tenant_id, status].join(" ")).toSorted()).toEqual([
    "acme expired",
    "globex pending",
  ]);
});

rareTest.each([
  {},
  { on_duplicate: "replace" },
  { on_duplicate: "keep_while_unfinished" },
] as const)("on PostgreSQL, the loser of a race for a key is refused, with %j", async (fields) => {
  for (const others of [0, 2]) {
    await using app = await application("postgres");
    await using rival = app.pool({ max: 1, application_name: app.schema });
    await using observer = app.pool({ max: 1 });
    const outbox = app.outbox({ mail: {} });
    await app.sql("BEGIN");
    await outbox.enqueue(app.db, "mail", {}, ACME);

    const batch = [...Array.from({ length: others }, () => ({})), { ...GLOBEX, ...fields }];
    const messages = batch.map((it) => ({ kind: "mail" as const, body: {}, ...it }));
    const loser = errorOf(() => outbox.enqueueMany(rival, messages));
    const waits = `SELECT FROM pg_stat_activity WHERE application_name = $1 AND wait_event_type = 'Lock'`;
    await until(async () => (await observer.query(waits, [app.schema])).rowCount === 1);
    await app.sql("COMMIT");

    expect(await loser).toContain("another tenant");
    expect(await stored(app)).toEqual(["acme pending"]);
  }
});
