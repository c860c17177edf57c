/** Stores each order with its messages. A worker in this process invoices it, and sends webhooks. */
import { randomBytes } from "node:crypto";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { OutboxClient, Permanent, webhook } from "outbox";
import pg from "pg";
import * as v from "valibot";

const Order = v.object({ order: v.number(), cents: v.number() });
const Endpoint = v.object({ url: v.pipe(v.string(), v.url()) });
const url = process.env["DATABASE_URL"] || fail("set DATABASE_URL to a PostgreSQL connection URL");
const port = Number(process.env["PORT"] || 3000);
if (!Number.isInteger(port) || port < 0 || port > 65_535) fail("set PORT to a port number");
const pool = new pg.Pool({ connectionString: url, connectionTimeoutMillis: 10_000 });
// Without both listeners, a lost connection would crash the process.
pool.on("connect", (client) => client.on("error", (error) => console.error(String(error))));
pool.on("error", () => {});

const outbox = new OutboxClient(pool, {
  kinds: { order_paid: { body: Order, max_attempts: 20 }, event: {} },
});
await outbox.install().catch((error) => fail(`cannot use DATABASE_URL: ${error.message}`));
await pool.query(`
  CREATE TABLE IF NOT EXISTS orders (id int PRIMARY KEY, cents int CHECK (cents > 0));
  CREATE TABLE IF NOT EXISTS invoices (order_id int, cents int);
  CREATE TABLE IF NOT EXISTS endpoints (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), url text, key text)`);

/** @type {import("outbox").Handlers<typeof outbox>} */
const handlers = {
  async order_paid({ id, body }) {
    const isNew = await transaction(async (tx) => {
      // A crash can repeat a message. The inbox skips the repeat.
      if (!(await outbox.inbox.record(tx, "billing", id))) return false;
      await tx.query("INSERT INTO invoices VALUES ($1, $2)", [body.order, body.cents]);
      return true;
    });
    if (isNew) console.log(`invoiced order ${body.order}`);
  },
  event: webhook(async ({ dispatch }) => {
    const sql = "SELECT url, key FROM endpoints WHERE id = $1";
    const [endpoint] = (await pool.query(sql, [dispatch.deliver_to])).rows;
    if (endpoint === undefined) throw new Permanent("the endpoint was deleted");
    const allow_private = process.env["ALLOW_PRIVATE"] === "1";
    return { url: endpoint.url, sign: endpoint.key, allow_private };
  }),
};
const worker = outbox.work(handlers, { catch_up: true, lease: "15s" });

/** @param {import("node:http").IncomingMessage} request */
async function pay(request) {
  const paid = v.parse(Order, await json(request));
  await transaction(async (tx) => {
    await outbox.enqueue(tx, "order_paid", paid);
    const event = { type: "order.paid", data: paid };
    for (const { id } of (await tx.query("SELECT id FROM endpoints")).rows)
      await outbox.enqueue(tx, "event", event, { deliver_to: id });
    // If this fails, the messages are rolled back too.
    await tx.query("INSERT INTO orders VALUES ($1, $2)", [paid.order, paid.cents]);
  });
  return "paid";
}

/**
 * Adds an endpoint for webhooks, and returns its signing key.
 * @param {import("node:http").IncomingMessage} request
 */
async function subscribe(request) {
  const endpoint = v.parse(Endpoint, await json(request));
  const key = `whsec_${randomBytes(32).toString("base64")}`;
  await pool.query("INSERT INTO endpoints (url, key) VALUES ($1, $2)", [endpoint.url, key]);
  return key;
}

const server = createServer((request, response) => {
  (request.url === "/endpoints" ? subscribe : pay)(request).then(
    (answer) => response.writeHead(201).end(`${answer}\n`),
    (error) => response.writeHead(statusOf(error)).end(`${error.message || error.code}\n`),
  );
});
server.on("error", (error) => fail(`${error.message}; set PORT to a free port`));
server.listen(port, "127.0.0.1", () => {
  const address = /** @type {import("node:net").AddressInfo} */ (server.address());
  console.log(`listening on http://127.0.0.1:${address.port}`);
});

for (const signal of ["SIGINT", "SIGTERM"])
  process.once(signal, () => server.close(() => void worker.stop({ grace: "10s" })));
await worker.done.catch((error) => fail(error.message));
await pool.end();

/**
 * @template T
 * @param {(tx: pg.PoolClient) => Promise<T>} work
 */
async function transaction(work) {
  const tx = await pool.connect();
  try {
    await tx.query("BEGIN");
    const result = await work(tx);
    await tx.query("COMMIT");
    return result;
  } catch (error) {
    await tx.query("ROLLBACK").catch(() => {}); // fails if the connection is lost
    throw error;
  } finally {
    tx.release();
  }
}

/** @param {unknown} error */
function statusOf(error) {
  // SQLSTATE classes 22 and 23 are invalid data and violated constraints.
  const isRejected = error instanceof pg.DatabaseError && /^2[23]/.test(error.code ?? "");
  return isRejected || error instanceof SyntaxError || v.isValiError(error) ? 400 : 503;
}

/**
 * @param {string} message
 * @returns {never}
 */
function fail(message) {
  console.error(message);
  process.exit(1);
}
