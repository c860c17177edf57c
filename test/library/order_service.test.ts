/** Kills and restarts the order service of the guide. */
import { expect, test } from "bun:test";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { Place } from "../cli/outbox.ts";
import { blockWith } from "../docs/pages.ts";
import { ROOT } from "../docs/reader.ts";
import { until } from "../fixtures/library.ts";
import { freshDatabase, Session } from "../fixtures/postgres/database.ts";

async function start(cwd: string, url: string) {
  const env = { DATABASE_URL: url, PORT: "0" };
  const child = Bun.spawn([process.execPath, "orders.ts"], { cwd, env, stderr: "inherit" });
  const { value } = await child.stdout.getReader().read();
  const port = /port: (\d+)/.exec(new TextDecoder().decode(value))?.[1];
  expect(port).toBeDefined();
  const pay = (order: number, cents: number): Promise<number | null> =>
    fetch(`http://127.0.0.1:${port}`, {
      method: "POST",
      body: JSON.stringify({ order, cents }),
    }).then(
      ({ status }) => status,
      () => null,
    );
  return { child, pay, [Symbol.dispose]: () => child.kill("SIGKILL") };
}

test("after SIGKILL, every committed order has one invoice and no other order has any", async () => {
  using place = new Place();
  await using database = await freshDatabase();
  await using blocker = new Session(database.address);
  const count = (rows: string): Promise<number> =>
    database.db.value(`SELECT count(*) FROM ${rows}`);
  const blocked = (table: string): Promise<number> =>
    count(`pg_locks WHERE NOT granted AND relation = '${table}'::regclass`);
  const source = blockWith("docs/library.md", "createServer(")
    .text.replace('from "outbox"', `from "${join(ROOT, "src/index.ts")}"`)
    .replace('"15s"', '"1s"');
  await Bun.write(join(place.home, "orders.ts"), source);
  symlinkSync(join(ROOT, "node_modules"), join(place.home, "node_modules"));

  using first = await start(place.home, database.address);
  expect([await first.pay(1, 100), await first.pay(99, -1)]).toEqual([201, 400]);
  await until(async () => (await count("invoices")) === 1);
  // The kill finds eight handlers running, two messages waiting and one enqueue uncommitted.
  await blocker.run("BEGIN; LOCK invoices");
  for (let order = 2; order <= 11; order += 1) expect(await first.pay(order, 100)).toBe(201);
  await blocker.run("LOCK orders");
  const uncommitted = first.pay(98, 100);
  await until(async () => (await blocked("invoices")) === 8 && (await blocked("orders")) === 1);
  first.child.kill("SIGKILL");
  expect(await uncommitted).toBeNull();
  await blocker.run("ROLLBACK");

  using second = await start(place.home, database.address);
  expect(await second.pay(12, 100)).toBe(201);
  await until(
    async () => (await count("outbox.dispatch_outbox WHERE status <> 'delivered'")) === 0,
  );
  const expected = Array.from({ length: 12 }, (_, index) => ({ id: index + 1 }));
  expect(await database.db.all("SELECT id FROM orders ORDER BY 1")).toEqual(expected);
  expect(await database.db.all("SELECT order_id AS id FROM invoices ORDER BY 1")).toEqual(expected);
  second.child.kill("SIGTERM");
  expect(await second.child.exited).toBe(0); // nothing is left open
}, 60_000);
