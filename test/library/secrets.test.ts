/** Secrets in the errors of handlers and the responses to webhooks. This runs on Node too. */
import { describe, expect } from "bun:test";
import { RetryAfter, Snooze, webhook, type WorkerEvent } from "../../src/index.ts";
import { customers } from "../fixtures/customers.ts";
import { application, ENGINES, until } from "../fixtures/library.ts";
import { output } from "../fixtures/output.ts";
import { ordinaryIf, rareTest } from "../support/matrix.ts";

const REQUEST_ID = "7f3c9a1e5b2d48c6a0e1f2b3c4d5e6f7";
const ERROR = `request ${REQUEST_ID} to https://app:SESAME-1@crm.example/ failed`;
const HIDDEN = `request ${REQUEST_ID} to https://[hidden]@crm.example/ failed`;

function withVariable(name: string, value: string): Disposable {
  process.env[name] = value;
  return { [Symbol.dispose]: () => void delete process.env[name] };
}

describe.each([...ENGINES])("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  test("a handler's error is stored and logged without secrets, and with its IDs", async () => {
    await using app = await application(engine);
    using seen = output();
    using _ = withVariable("CRM_TOKEN", "SESAME-2");
    const outbox = app.outbox({ sync: { max_attempts: 1 } });
    await outbox.enqueue(app.db, "sync", {});
    const cause = Object.assign(new Error("SESAME-2 was refused"), { code: "token=SESAME-3" });
    await outbox.drain({ sync: () => Promise.reject(new Error(ERROR, { cause })) });

    const message = await outbox.get(1);
    expect(message?.last_error).toBe(HIDDEN);
    expect(seen.logs.join()).toContain("[hidden] was refused");
    expect(JSON.stringify([message, await outbox.attempts(1), seen])).not.toContain("SESAME");
  });

  rareTest("on_event gets the error itself, and rethrowing it prints no secret", async () => {
    await using app = await application(engine);
    using seen = output();
    const outbox = app.outbox();
    await outbox.enqueue(app.db, "sync", {});
    const error = new Error(ERROR);
    const { stack } = error;
    const events: WorkerEvent[] = [];
    const on_event = (event: WorkerEvent): never => {
      events.push(event);
      throw event.error;
    };
    await outbox.drain({ sync: () => Promise.reject(error) }, { on_event });

    expect(events[0]?.error).toBe(error);
    expect([error.message, error.stack]).toEqual([ERROR, stack]);
    expect(events).toMatchObject([{ dispatch: { last_error: HIDDEN } }]);
    await until(() => seen.warnings.length > 0);
    expect(seen.warnings).toEqual([`Error: ${HIDDEN}`]);
  });

  rareTest.each<[string, unknown]>([
    ["a string", ERROR],
    ["an object", { password: "SESAME-1" }],
    ["RetryAfter", Object.assign(new RetryAfter("1h"), { message: ERROR })],
    ["Snooze", Object.assign(new Snooze("1h"), { message: ERROR })],
  ])("deliver hides the secret in %s", async (_, thrown) => {
    await using app = await application(engine);
    using seen = output();
    const outbox = app.outbox();
    const enqueued = await outbox.enqueue(app.db, "sync", {});
    const result = await outbox.deliver(enqueued, { sync: () => Promise.reject(thrown) });

    const all = JSON.stringify([result, await outbox.get(1), await outbox.attempts(1), seen]);
    expect(all).toContain("[hidden]");
    expect(all).not.toContain("SESAME");
  });

  rareTest.each([200, 500])("a webhook's response %i is stored without secrets", async (status) => {
    await using app = await application(engine);
    using seen = output();
    using server = await customers(() => [status, {}, `{"access_token":"SESAME-1","id":7}`]);
    const outbox = app.outbox();
    await outbox.enqueue(app.db, "event", {}, { deliver_to: "acme" });
    await outbox.drain({ event: webhook(() => ({ url: server.origin, allow_private: true })) });

    const attempts = await outbox.attempts(1);
    expect(attempts[0]?.http?.body).toBe(`{"access_token":"[hidden]","id":7}`);
    expect(JSON.stringify([await outbox.get(1), attempts, seen])).not.toContain("SESAME");
  });
});
