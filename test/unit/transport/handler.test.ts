/** The transport that calls a function of the application. */
import { expect, test } from "bun:test";
import { hostClock } from "../../../src/platform/host.ts";
import { handlerTransport } from "../../../src/transport/handler.ts";
import { enqueueOne, memory, row } from "../../support/basics.ts";

test("a timeout aborts the handler's signal, and any thrown value is a failed attempt", async () => {
  using db = memory();
  const dispatch = row(db, enqueueOne(db).seq);
  const transport = handlerTransport(async ({ signal }) => {
    await hostClock.sleep(600_000, signal);
    throw Object.create(null);
  }, hostClock);
  const { signal } = new AbortController();
  const options = { database: "", timeoutMs: 1, abort: signal, force: signal };
  expect((await transport.send(dispatch, options)).kind).toBe("failed");
});
