/** Runs the recipes for the library as they are printed, in Node. */
import { describe, expect, test } from "bun:test";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { blockWith, readerOf } from "../docs/pages.ts";
import { application, ENGINES, until } from "../fixtures/library.ts";
import { freshDatabase, SERVER_URL } from "../fixtures/postgres/database.ts";
import { Project, TARBALLS } from "./packed.ts";
import { MODULES } from "./project.ts";

type App = Awaited<ReturnType<typeof application>>;

const KINDS = { order_paid: { backoff: { base: "10ms" } } };

function fromPage(page: string, name: string): string {
  const { text } = blockWith(page, `// ~/shop/${name}.ts`);
  return new Bun.Transpiler({ loader: "ts" }).transformSync(text.replaceAll('.ts";', '.js";'));
}

const fromClientsPage = (name: string): string =>
  blockWith("docs/reference/clients.md", `// ${name}`).text;

/** Stands in for the manual's module, and opens the database of the test. */
function kindsModule(app: App): string {
  const [driver, db] =
    app.schema === undefined
      ? [
          '{ DatabaseSync } from "node:sqlite"',
          `new DatabaseSync("${Reflect.get(app.db, "filename")}")`,
        ]
      : ['pg from "pg"', `new pg.Pool({ connectionString: "${SERVER_URL}/postgres" })`];
  return `import { OutboxClient } from "outbox";
    import ${driver};
    export const pool = ${db};
    export const outbox = new OutboxClient(pool, ${JSON.stringify({ kinds: KINDS, schema: app.schema })});`;
}

function shop(files: Readonly<Record<string, string>>): Project {
  const project = new Project(files);
  symlinkSync(MODULES, project.file("node_modules"));
  return project;
}

function start(project: Project, args: string[], env: Readonly<Record<string, string>> = {}) {
  const child = Bun.spawn(["node", ...args], {
    cwd: project.path,
    env: { ...process.env, NEXT_TELEMETRY_DISABLED: "1", ...env },
  });
  let printed = "";
  void child.stdout
    .pipeThrough(new TextDecoderStream())
    .pipeTo(new WritableStream({ write: (text) => void (printed += text) }));
  return {
    printed: () => printed,
    async prints(text: string): Promise<void> {
      await until(() => printed.includes(text) || child.exitCode !== null);
      expect(printed).toContain(text);
    },
    end(signal: NodeJS.Signals): Promise<number> {
      child.kill(signal);
      return child.exited;
    },
    [Symbol.dispose]: () => child.kill("SIGKILL"),
  };
}

describe.each([...ENGINES])("%s", (engine) => {
  test("batches fill up, a partial one is sent, and a failure or crash loses nothing", async () => {
    await using app = await application(engine);
    const outbox = app.outbox(KINDS);
    const enqueue = async (length: number) => {
      const messages = Array.from({ length }, () => ({ kind: "order_paid" as const, body: {} }));
      return (await outbox.enqueueMany(app.db, messages)).map(({ id }) => id);
    };
    const batches: string[][] = [];
    const accepted: string[] = [];
    using billing = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      async fetch(request) {
        const ids = ((await request.json()) as { id: string }[]).map(({ id }) => id);
        batches.push(ids);
        if (batches.length === 1) return new Promise<never>(() => {});
        if (batches.length === 2) return new Response("", { status: 503 });
        accepted.push(...ids);
        return new Response("");
      },
    });
    using project = shop({
      "kinds.js": kindsModule(app),
      "batch.js": fromPage("docs/reference/library.md", "batch"),
      "bulk.js": fromPage("docs/reference/library.md", "bulk").replace(
        "https://billing.example",
        billing.url.origin,
      ),
    });
    const isDone = async () => (await outbox.stats()).depth === 0;

    const ids = await enqueue(250);
    using crashing = start(project, ["bulk.js"]);
    await until(() => batches.length > 0);
    await crashing.end("SIGKILL");
    expect((await outbox.stats()).status).toMatchObject({ delivering: 100, delivered: 0 });

    using _ = start(project, ["bulk.js"]);
    await until(isDone);
    expect(accepted.toSorted()).toEqual(ids.toSorted());
    expect(Math.max(...batches.map(({ length }) => length))).toBe(100);

    const alone = await enqueue(1);
    await until(isDone);
    expect(batches.at(-1)).toEqual(alone);
    await billing.stop(true);
  });

  test.each([
    ["the recipe keeps the last attempt", "{ grace }", 2, "pending", 1],
    ["without refund, a deploy uses it up", "{ grace, refund: false }", 2, "dead_letter", 2],
    ["the recipe uses up the only attempt", "{ grace }", 1, "dead_letter", 1],
    ["with refund, a deploy keeps the only attempt", "{ grace, refund: true }", 1, "pending", 0],
  ])("%s", async (_, option, max_attempts, status, attempt) => {
    await using app = await application(engine);
    const outbox = app.outbox(KINDS);
    using project = shop({
      "kinds.js": kindsModule(app),
      "deploy.js": fromPage("docs/workers.md", "deploy").replace("{ grace }", option),
      "main.js": `import { setTimeout } from "node:timers/promises";
        import { workUntilSigterm } from "./deploy.js";
        import { pool } from "./kinds.js";
        async function order_paid({ body, attempt, signal }) {
          if (body.fails || attempt < ${max_attempts}) throw new Error("an ordinary failure");
          console.log("handling");
          await setTimeout(600_000, null, { signal });
        }
        await workUntilSigterm({ order_paid }, "50ms");
        await pool.end?.();`,
    });
    const once = { max_attempts: 1 };
    const failing = await outbox.enqueue(app.db, "order_paid", { fails: true }, once);
    const { id } = await outbox.enqueue(app.db, "order_paid", {}, { max_attempts });
    using worker = start(project, ["main.js"]);
    await worker.prints("handling");
    expect(await worker.end("SIGTERM")).toBe(0);
    expect(await outbox.get(id)).toMatchObject({ status, attempt });
    expect(await outbox.get(failing.id)).toMatchObject({ status: "dead_letter" });
    const { delivered } = await outbox.drain({ order_paid() {} }, { skip_waits: true });
    expect(delivered).toBe(status === "pending" ? 1 : 0);
  });

  test.each([
    ["Node", "node"],
    ["Bun", process.execPath],
  ])("on %s, a worker is monitored and pauses for its provider", async (_, runtime) => {
    await using app = await application(engine);
    const mail = fromPage("docs/workers.md", "mail")
      .replace("new OutboxClient(pool, {", `$& schema: ${JSON.stringify(app.schema)},`)
      .replace('pace: "10/s"', '$&, name: "mail-1"');
    using project = shop({
      "kinds.js": kindsModule(app),
      "monitor.js": fromPage("docs/workers.md", "monitor"),
      "mail.js": mail,
      "main.js": `import assert from "node:assert/strict";
        import { once } from "node:events";
        import { setTimeout } from "node:timers/promises";
        import { pool } from "./kinds.js";
        import { outbox, start } from "./mail.js";
        import { monitor } from "./monitor.js";
        const { fetch } = globalThis;
        globalThis.fetch = async () => new Response("", { status: 429, headers: { "retry-after": "3600" } });
        await outbox.enqueue(pool, "receipt", {});
        const worker = start();
        const server = monitor(worker, 0);
        await once(server, "listening");
        const get = (path) => fetch("http://127.0.0.1:" + server.address().port + path);
        while ((await outbox.list({ error: "retry requested" })).length === 0) await setTimeout(10);
        assert.equal(await (await get("/healthz")).text(), '{"ok":true,"reason":null}');
        assert.match(await (await get("/metrics")).text(), /^outbox_runner_active.* 1$/m);
        await worker.stop();
        assert.equal((await get("/healthz")).status, 503);
        await outbox.enqueue(pool, "digest", {});
        assert.equal((await outbox.drain({ digest() {} })).attempted, 0);
        assert.equal(JSON.parse((await outbox.get(1)).metadata).worker, "mail-1");
        server.close();
        server.closeAllConnections();
        await pool.end?.();
        console.log("passed");`,
    });
    expect(await project.run(runtime, "main.js")).toContain("passed\n");
  });
});

test("Next.js lets a handler finish after SIGTERM, but only with the variable", async () => {
  await using app = await application("postgres");
  const outbox = app.outbox(KINDS);
  using project = new Project({
    "kinds.js": `${kindsModule(app)}\nawait outbox.install();`,
    "instrumentation.js": fromClientsPage("instrumentation.js"),
    "worker.js": fromClientsPage("worker.js"),
    "handlers.js": `export const handlers = {
      async order_paid() {
        console.log("handling");
        await new Promise((resolve) => process.once("SIGUSR2", resolve));
      },
    };
    process.on("SIGTERM", () => console.log("stopping"));`,
    "app/pay/route.js": `import { outbox, pool } from "../../kinds.js";
      export const POST = async () => Response.json(await outbox.enqueue(pool, "order_paid", {}));`,
    // Turbopack follows links only below its root.
    "next.config.js": 'export default { turbopack: { root: "/" } };',
  });
  await project.unpack(TARBALLS.library);
  for (const name of ["next", "react", "react-dom", "pg"])
    symlinkSync(join(MODULES, name), project.file(`node_modules/${name}`));
  const next = join(MODULES, "next/dist/bin/next");
  await project.run("env", "NEXT_TELEMETRY_DISABLED=1", "node", next, "build");

  async function statusAfterSigterm(env: Readonly<Record<string, string>>): Promise<unknown> {
    using server = start(project, [next, "start", "-H", "127.0.0.1", "-p", "0"], env);
    await server.prints("Ready");
    const [url] = /http:\/\/127\.0\.0\.1:\d+/.exec(server.printed()) ?? [];
    const response = await fetch(`${url}/pay`, { method: "POST" });
    const { id } = (await response.json()) as { id: string };
    await server.prints("handling");
    const exited = server.end("SIGTERM");
    if ("NEXT_MANUAL_SIG_HANDLE" in env) {
      await server.prints("stopping");
      expect((await fetch(`${url}/pay`)).status).toBe(405); // the server has not closed
      expect(await server.end("SIGUSR2")).toBe(0);
    }
    await exited;
    return (await outbox.get(id))?.status;
  }
  expect(await statusAfterSigterm({ NEXT_MANUAL_SIG_HANDLE: "true" })).toBe("delivered");
  expect(await statusAfterSigterm({})).toBe("delivering");
});

test("PGlite commits, rolls back, retries, and runs the queries of handlers", async () => {
  using project = shop({
    "pglite.js": fromClientsPage("pglite.js"),
    "main.js": `import assert from "node:assert/strict";
      import { close, outbox, pool } from "./pglite.js";
      for (const end of ["COMMIT", "ROLLBACK"]) {
        const tx = await pool.connect();
        await tx.query("BEGIN");
        await outbox.enqueueMany(tx, Array(30).fill({ kind: "paid", body: {} }));
        await tx.query(end);
        tx.release();
      }
      async function paid({ id, attempt }) {
        assert.deepEqual((await pool.query("SELECT $1::text AS id", [id])).rows, [{ id }]);
        if (attempt === 1) throw new Error("try again");
      }
      const { retried, delivered } = await outbox.drain({ paid }, { skip_waits: true, on_event() {} });
      console.log(retried, delivered, (await outbox.list()).length);
      await close();`,
  });
  expect(await project.run("node", "main.js")).toBe("30 30 30\n");
});

test("the service of the library guide enqueues, handles and stops, on PostgreSQL", async () => {
  await using database = await freshDatabase();
  const invoices: string[] = [];
  using billing = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: ({ url }) => Response.json(invoices.push(new URL(url).pathname)),
  });
  const files = ["kinds.ts", "enqueue.ts", "worker.ts"].map((name) => {
    const { text } = blockWith("docs/library.md", `// ~/shop/${name}`);
    return [name, text.replace("https://billing.example", billing.url.origin)];
  });
  using project = shop(Object.fromEntries(files));
  await project.run("env", `DATABASE_URL=${database.address}`, "node", "enqueue.ts");
  using worker = start(project, ["worker.ts"], { DATABASE_URL: database.address });
  await worker.prints("text to +15550100");
  await until(() => invoices.length > 0);
  expect(await worker.end("SIGTERM")).toBe(0);
  expect(invoices).toEqual(["/invoices/7"]);
});

test("the webhook guide sends, rotates a key and refuses a stray field, as it says", async () => {
  const files = ["events", "send", "receiver", "try", "webhook-worker"].map((name) => [
    `${name}.ts`,
    blockWith("docs/customer-webhooks.md", `// ~/shop/${name}.ts`).text,
  ]);
  using project = shop({
    ...Object.fromEntries(files),
    "main.js": `import assert from "node:assert/strict";
      import { once } from "node:events";
      import { db, outbox, pay } from "./events.ts";
      import { receiver } from "./receiver.ts";
      import { event } from "./send.ts";
      const [old, next] = [1, 2].map((byte) => "whsec_" + Buffer.alloc(32, byte).toString("base64"));
      for (const [id, key] of [["ep_1", old], ["ep_2", next]]) {
        const server = receiver(key).listen(0, "127.0.0.1").unref();
        await once(server, "listening");
        const url = "http://127.0.0.1:" + server.address().port;
        db.prepare("REPLACE INTO endpoints VALUES (?, 'acme', ?, ?, NULL)").run(id, url, old);
      }
      const send = async () => (await outbox.drain({ event }, { on_event() {} })).delivered;
      pay("acme", 8);
      assert.equal(await send(), 1);
      const [failed] = await outbox.list();
      assert.equal(failed.last_error, "HTTP 401: bad signature");
      assert.equal(Math.round((failed.expires_at - failed.created_at) / 86_400), 3);
      db.prepare("UPDATE endpoints SET old_key = key, key = ?").run(next);
      pay("acme", 8);
      assert.equal(await send(), 2);
      await (await import("./webhook-worker.ts")).worker.stop();
      const leaking = { type: "order.paid", data: { order: 9, password_hash: "x" } };
      for (const body of [leaking, { ...leaking, data: { order: 9 }, password_hash: "x" }])
        assert.throws(() => outbox.enqueue(db, "event", body, { deliver_to: "ep_1" }), /password_hash/);
      pay("acme", 9);
      db.exec("DELETE FROM endpoints WHERE id = 'ep_2'");
      assert.equal(await send(), 1);
      assert.equal((await outbox.list())[0].last_error, "the endpoint was deleted");`,
  });
  const received = (...orders: number[]): string =>
    orders.map((order) => `received {"type":"order.paid","data":{"order":${order}}}\n`).join("");
  const node = ["env", "ALLOW_PRIVATE=1", "node", "--no-warnings"];
  expect(await project.run(...node, "try.ts")).toBe(received(7));
  expect(await project.run(...node, "main.js")).toBe(received(8, 8, 8, 9));
});

test("the Drizzle example commits its message with the order", async () => {
  await using database = await freshDatabase();
  await database.db.run("CREATE TABLE orders AS SELECT 7 AS id, false AS paid");
  using project = shop({ "pay.js": blockWith("docs/orms.md", "// pay.js").text });
  await project.run("env", `DATABASE_URL=${database.address}`, "node", "pay.js");
  const stored = await database.db.all("SELECT paid, kind FROM orders, outbox.dispatch_outbox");
  expect(stored).toEqual([{ paid: true, kind: "order_paid" }]);
});

test.each([
  ["README.md", "shop.mjs", "{ order: 7 }\n"],
  ["docs/library.md", "first.ts", 'invoice for {"order":7}\n'],
])(
  "the first program of %s runs after its install step, with npm and Node",
  async (page, name, said) => {
    using reader = readerOf(page);
    const [pack = "", install = ""] = blockWith(page, "npm install").text.split("\n");
    expect(reader.sh(pack).code).toBe(0);
    const { text } = blockWith(page, `// ~/shop/${name}`);
    reader.write(`~/shop/${name}`, text);
    const env = { HOME: reader.home, PATH: `${process.env["PATH"]}`, npm_config_offline: "true" };
    expect(reader.sh(install, env)).toMatchObject({ code: 0 });
    const run = Bun.$`node --no-warnings ${name} 2>&1`;
    expect(await run.cwd(reader.path("~/shop")).env(env).text()).toBe(said);
  },
);
