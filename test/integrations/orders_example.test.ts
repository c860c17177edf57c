/** Runs, kills and restarts examples/orders. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { admin, freshDatabase, Session } from "../fixtures/postgres/database.ts";
import { freePort } from "../fixtures/postgres/server.ts";
import { type Example, installExample, Program, until } from "./examples.ts";

let example: Example;
beforeAll(async () => {
  example = await installExample("orders");
});
afterAll(() => example.remove());

async function start(cwd: string, url: string) {
  const child = new Program("node orders.js", cwd, { DATABASE_URL: url, PORT: "0" });
  await child.prints("\n");
  const port = /listening on http:\/\/127\.0\.0\.1:(\d+)/.exec(child.output)?.[1];
  expect(port).toBeDefined();
  const post = (body: string): Promise<number | null> =>
    fetch(`http://127.0.0.1:${port}`, { method: "POST", body }).then(
      ({ status }) => status,
      () => null,
    );
  const pay = (order: number, cents: number) => post(JSON.stringify({ order, cents }));
  return { child, post, pay, [Symbol.asyncDispose]: () => child[Symbol.asyncDispose]() };
}

test("the order service passes the type check and the linter", async () => {
  expect(await example.check()).toBe("");
});

test("the order service runs as its README shows, and stops on Ctrl-C", async () => {
  await using database = await freshDatabase();
  const [cwd, PORT] = [example.copy(), String(freePort())];
  const local = (text: string): string =>
    text.replace("postgres://localhost/shop", database.address).replace(":3000", `:${PORT}`);
  for (const { command, shown } of example.steps("node orders.js")) {
    await using service = new Program(local(command), cwd, { PORT });
    await service.prints("listening");
    const [customer = { command: "", shown: "" }] = example.steps("node receiver.js");
    await using receiver = new Program(customer.command, cwd, { PORT });
    await receiver.prints("subscribed");
    for (const step of example.steps("curl")) {
      await using curl = new Program(local(step.command), cwd);
      await curl.shows(step.shown);
    }
    await service.shows(local(shown));
    await receiver.shows(customer.shown);
    expect(await service.exit("SIGINT")).toBe(0);
  }
});

test("after SIGKILL, every committed order has one invoice and no other has any", async () => {
  await using database = await freshDatabase();
  await using blocker = new Session(database.address);
  const count = (rows: string): Promise<number> =>
    database.db.value(`SELECT count(*) FROM ${rows}`);
  const blocked = (table: string): Promise<number> =>
    count(`pg_locks WHERE NOT granted AND relation = '${table}'::regclass`);
  const cwd = example.copy({ "orders.js": { '"15s"': '"1s"' } });

  await using first = await start(cwd, database.address);
  expect([await first.pay(1, 100), await first.pay(99, -1)]).toEqual([201, 400]);
  await until(async () => (await count("invoices")) === 1);
  // The kill finds eight handlers running, two messages waiting and one enqueue uncommitted.
  await blocker.run("BEGIN; LOCK invoices");
  for (let order = 2; order <= 11; order += 1) expect(await first.pay(order, 100)).toBe(201);
  await blocker.run("LOCK orders");
  const uncommitted = first.pay(98, 100);
  await until(async () => (await blocked("invoices")) === 8 && (await blocked("orders")) === 1);
  await first.child.exit("SIGKILL");
  expect(await uncommitted).toBeNull();
  await blocker.run("ROLLBACK");

  await using second = await start(cwd, database.address);
  expect(await second.pay(12, 100)).toBe(201);
  await until(
    async () => (await count("outbox.dispatch_outbox WHERE status <> 'delivered'")) === 0,
  );
  const expected = Array.from({ length: 12 }, (_, index) => ({ id: index + 1 }));
  expect(await database.db.all("SELECT id FROM orders ORDER BY 1")).toEqual(expected);
  expect(await database.db.all("SELECT order_id AS id FROM invoices ORDER BY 1")).toEqual(expected);
  expect(await second.child.exit("SIGTERM")).toBe(0); // nothing is left open
});

test("a bad order gets 400, and a lost connection gets 503 without a crash", async () => {
  await using database = await freshDatabase();
  await using service = await start(example.copy(), database.address);
  expect(await service.pay(1, 100)).toBe(201);
  for (const body of ["", "{", "[]", '{"order":1,"cents":1}', '{"order":1.5,"cents":1}'])
    expect([body, await service.post(body)]).toEqual([body, 400]);

  await database.db.run("BEGIN; LOCK orders");
  const interrupted = service.pay(2, 100);
  const terminate = `SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity
    WHERE datname = '${database.name}' AND query LIKE 'INSERT INTO orders%' AND state = 'active'`;
  await until(async () => (await admin.value(terminate)) === 1);
  expect(await interrupted).toBe(503);
  await database.db.run("ROLLBACK");
  expect(await service.pay(2, 100)).toBe(201);
  await service.child.prints("invoiced order 2");
});

test("the order service names what keeps it from starting, in one line", async () => {
  await using database = await freshDatabase();
  using taken = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
  const cwd = example.copy();
  for (const [variables, error] of [
    [{}, /^set DATABASE_URL .*\n$/],
    [{ DATABASE_URL: `postgres://u@127.0.0.1:${freePort()}/a` }, /DATABASE_URL: .*refused.*\n$/i],
    [{ DATABASE_URL: database.address, PORT: String(taken.port) }, /in use.*set PORT.*\n$/],
    [{ DATABASE_URL: database.address, PORT: "http" }, /^set PORT .*\n$/],
  ] as const) {
    await using service = new Program("node orders.js", cwd, variables);
    expect(await service.exit()).toBe(1);
    expect(service.output).toMatch(error);
  }
});
