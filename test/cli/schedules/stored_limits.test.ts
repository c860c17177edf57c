/** Which attempt limit the occurrences of a stored schedule get after a deploy. */
import { describe, expect } from "bun:test";
import { webhook } from "../../../src/index.ts";
import { ENGINES, until } from "../../fixtures/library.ts";
import { ordinaryIf, rareTest } from "../../support/matrix.ts";
import { storing } from "./stored.ts";

const DAILY = { kind: "k", every: "1d" } as const;
const counted = (max_attempts: number) => ({
  max_attempts,
  retry_limit: "count",
  limit_is_default: null,
});
const THREE_DAYS = { max_attempts: 149, retry_limit: "time", limit_is_default: null };
const DEFAULT = { max_attempts: 8, limit_is_default: 1 };

describe.each(ENGINES)("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  test("a drain applies its kind's limit, but the stored destination and expiry", async () => {
    await using it = await storing(engine);
    const before = it.app.outbox({ k: { deliver_to: "old", expires_in: "1h" } });
    await before.schedule(it.app.db, "s", DAILY);
    await it.makeDue(10);

    const after = it.app.outbox({ k: { max_attempts: 1, deliver_to: "new", expires_in: "9h" } });
    const k = () => Promise.reject(new Error("declined"));
    const counts = await after.drain({ k }, { skip_waits: true, on_event() {} });
    expect(counts).toMatchObject({ attempted: 1 });

    const [{ id }] = await after.list();
    const message = await after.get(id);
    expect(message).toMatchObject({ ...counted(1), status: "dead_letter", deliver_to: "old" });
    expect(message.expires_at - message.created_at).toBeCloseTo(3_600, -3);
  });

  rareTest("a worker applies the limit that it declares, and else the stored one", async () => {
    await using it = await storing(engine);
    // The options of each kind when its schedule is stored, those of the worker, and the result.
    const kinds = Object.entries({
      lower: [{ max_attempts: 5 }, { max_attempts: 2 }, counted(2)],
      higher: [{ max_attempts: 1 }, { max_attempts: 20 }, counted(20)],
      eight: [{}, { max_attempts: 8 }, counted(8)],
      to_time: [{ max_attempts: 1 }, { retry_for: "3d" }, THREE_DAYS],
      to_count: [{ retry_for: "3d" }, { max_attempts: 3 }, counted(3)],
      lost_count: [{ max_attempts: 2 }, {}, counted(2)],
      lost_time: [{ retry_for: "3d" }, {}, THREE_DAYS],
      never: [{}, {}, DEFAULT],
      hook: [{ max_attempts: 2 }, {}, counted(2)],
    });
    const column = (at: number) => Object.fromEntries(kinds.map(([kind, row]) => [kind, row[at]]));
    const [before, after] = [it.app.outbox(column(0)), it.app.outbox(column(1))];
    for (const [kind] of kinds) await before.schedule(it.app.db, kind, { ...DAILY, kind });
    await it.makeDue(10);

    // On hold, the occurrences show the limits with which they were enqueued.
    await after.hold({ all: true });
    const handlers = Object.fromEntries(kinds.map(([kind]) => [kind, () => {}]));
    const hook = webhook(() => Promise.reject(new Error("its kind is on hold")));
    const worker = after.work({ ...handlers, hook });
    await until(async () => (await after.list()).length === kinds.length);
    await worker.stop();

    const found = {};
    for (const { id, kind } of await after.list()) found[kind] = await after.get(id);
    expect(found).toMatchObject(column(2));
  });

  rareTest("a worker without kinds, a runner and a manual run apply the stored limit", async () => {
    const routes = { routed: { max_attempts: 30 } };
    const dispatch = { notify_template: ["true"], max_attempts: 20, routes };
    await using it = await storing(engine, { dispatch });
    const once = { max_attempts: 1, handler: false };
    const outbox = it.app.outbox({ k: { max_attempts: 1 }, routed: once, other: once });
    for (const kind of ["k", "routed", "other"] as const)
      await outbox.schedule(it.app.db, kind, { ...DAILY, kind });
    await it.makeDue(10);

    await it.home.runLine("schedules run routed");
    await it.home.runLine("run --once");
    await it.app.outbox().drain({ k() {} });
    const delivered = { status: "delivered", max_attempts: 1 };
    expect(await outbox.list()).toMatchObject(Array.from({ length: 4 }, () => delivered));
  });
});
