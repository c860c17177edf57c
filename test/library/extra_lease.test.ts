/** Handlers that are running on PostgreSQL during an outage that outlasts their lease. */
import { expect, setDefaultTimeout } from "bun:test";
import pg from "pg";
import { OutboxClient } from "../../src/index.ts";
import { until } from "../fixtures/library.ts";
import { latch } from "../fixtures/output.ts";
import { Relay } from "../fixtures/postgres/relay.ts";
import { testMatrix } from "../support/matrix.ts";
import { PostgresWorld } from "../support/postgres_world.ts";

setDefaultTimeout(60_000);

/** The server's clock is set by hand, so a lease ends only when the test says so. */
const OPTIONS = { lease: "1s", on_event() {} };

async function behindRelay(world: PostgresWorld) {
  await using stack = new AsyncDisposableStack();
  const relay = stack.use(await Relay.to(world.path));
  const url = new URL(relay.address);
  const schema = url.searchParams.get("schema") ?? "";
  url.search = "";
  const pool = stack.adopt(new pg.Pool({ connectionString: url.href }), (it) => it.end());
  pool.on("error", () => {});
  const outbox = new OutboxClient(pool, { schema });
  return Object.assign(stack.move(), { relay, outbox });
}

const CASES = [
  ["work", "is still running", 8],
  ["work", "has succeeded", 1],
  ["drain", "is still running", 1],
  ["drain", "has succeeded", 8],
  ["deliver", "is still running", 8],
  ["deliver", "has succeeded", 1],
] as const;

testMatrix(1, CASES)(
  "%s keeps the claim of a handler that %s, with max_attempts %d",
  async (method, state, max_attempts) => {
    await using world = await PostgresWorld.open();
    await using holder = await behindRelay(world);
    await using other = await behindRelay(world);
    await using workers = new AsyncDisposableStack();
    const answer = await world.enqueue({ kind: "k", max_attempts });
    await world.advanceClock(60); // a drain takes only what was due before it connected

    const finish = latch();
    const signals: AbortSignal[] = [];
    const handlers = {
      async k({ signal }) {
        signals.push(signal);
        await finish.opened;
      },
      marker() {},
    };
    const work = ({ outbox }) =>
      workers.adopt(outbox.work(handlers, OPTIONS), (worker) => {
        finish.open();
        holder.relay.isRefusing = false;
        return worker.stop();
      });
    const holding = {
      work: () => void work(holder),
      drain: () => holder.outbox.drain(handlers, OPTIONS),
      deliver: () => holder.outbox.deliver(answer, handlers, OPTIONS),
    }[method]();
    await until(() => signals.length === 1);
    work(other);
    await until(
      async () => (await world.count("dispatch_runners")) === (method === "work" ? 2 : 1),
    );

    await Promise.all([holder.relay.goDown(), other.relay.goDown()]);
    await world.advanceClock(60);
    if (state === "has succeeded") finish.open();

    // The idle worker is the first to reach the server again.
    const marker = await world.enqueue({ kind: "marker", deliver_to: "elsewhere" });
    other.relay.isRefusing = false;
    await until(async () => (await world.row(marker.seq)).status === "delivered");
    expect(await world.row(answer.seq)).toMatchObject({ status: "delivering", attempt: 1 });

    holder.relay.isRefusing = false;
    if (state === "is still running") {
      await world.advanceClock(0.5);
      await until(async () => (await world.row(answer.seq)).next_attempt_at === world.now + 1);
      finish.open();
    }
    await holding;
    await until(async () => (await world.row(answer.seq)).status === "delivered");
    expect(signals.map(({ aborted }) => aborted)).toEqual([false]);
  },
);
