/** The library keeps the same books as the store, and sends through the handler transport. */
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { cancel, enqueue, get, install } from "../../../src/index.ts";
import { hostClock } from "../../../src/platform/host.ts";
import { handlerTransport } from "../../../src/transport/handler.ts";

function withClaim(): Database {
  const db = new Database(":memory:");
  install(db);
  enqueue(db, { kind: "k", deliver_to: "d" }, { claim: true, lease_seconds: 600 });
  return db;
}

test.each(["ID", "filter"])("cancel by %s respects a lease after the clock jumps ahead", (by) => {
  using db = withClaim();
  db.run("UPDATE dispatch_outbox SET next_attempt_at = next_attempt_at - 3600");
  if (by === "ID") cancel(db, 1);
  else cancel(db, { status: "delivering" });
  expect(get(db, 1)?.status).toBe("delivering");
});

test("a cancel is counted in the per-minute samples", () => {
  using db = withClaim();
  cancel(db, 1, { force: true });
  expect(db.query("SELECT 1 FROM dispatch_samples").all()).toHaveLength(1);
});

test("a timeout aborts the handler's signal, and any thrown value is a failed attempt", async () => {
  using db = withClaim();
  const dispatch = get(db, 1);
  if (dispatch === null) throw new Error("the message is missing");
  const transport = handlerTransport(async ({ signal }) => {
    await hostClock.sleep(600_000, signal);
    throw Object.create(null);
  }, hostClock);
  const { signal } = new AbortController();
  const options = { database: "", timeoutMs: 1, abort: signal, force: signal };
  expect((await transport.send(dispatch, options)).kind).toBe("failed");
});
