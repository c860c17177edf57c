/** A waiting fallback copy ends once its key has newer news, or is cancelled. */
import { expect } from "bun:test";
import { apply } from "../../../src/app/operator/operations.ts";
import type { Outcome } from "../../../src/core/dispatch.ts";
import { Cron, own } from "../../fixtures/store/cron.ts";
import { forEachEngine } from "../../support/engines.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { FAILED, OK, only, REPORT, type World } from "../../support/world.ts";

const SETTINGS = {
  ...own("default"),
  routes: { price: own("shop", { fallback: { kind: "sms" } }), sms: own("sms") },
};
const REJECTED: Outcome = { kind: "rejected", report: REPORT, error: "HTTP 410" };
const PRICE = { kind: "price", dedup_key: "price", on_duplicate: "replace" } as const;
const REPORTS = { ...PRICE, dedup_key: "exec:0123456789abcdef", dedup_window_seconds: 0.000_001 };
const COPY = 2;

/** Message 1 is a dead letter, whose copy has failed once. From then on, both receivers work. */
async function withWaitingCopy(world: World, message: object = PRICE): Promise<Cron> {
  const cron = new Cron(world, SETTINGS);
  Object.assign(cron.answers, { price: REJECTED, sms: FAILED });
  await cron.run();
  await world.enqueue(message);
  await cron.run();
  expect(await world.row(COPY)).toMatchObject({ kind: "sms", status: "pending", attempt: 1 });

  Object.assign(cron.answers, { price: OK, sms: OK });
  await world.advanceClock(1);
  return cron;
}

function cancel(world: World, dedupKey: string, dryRun = false) {
  const options = { actor: "me", clock: world.deps.clock, dryRun };
  return apply(world.store, { verb: "cancel", filter: { dedupKey: [dedupKey] } }, options);
}

forEachEngine((open) => {
  test("the copy of a dead letter does not arrive after the replacement", async () => {
    await using world = await open();
    const cron = await withWaitingCopy(world);
    const { id } = await world.enqueue(PRICE);
    expect([...(await cron.run()), ...(await cron.minutes(3))]).toEqual([3]);
    expect(await world.row(COPY)).toMatchObject({
      reason_code: "dispatch.expired.replaced",
      reason_summary: `replaced by ${id}`,
    });
    expect(await world.breaches()).toEqual([]);
  });

  test("the copy is still sent while the replacement has not arrived", async () => {
    await using world = await open();
    const cron = await withWaitingCopy(world);
    cron.answers["price"] = FAILED;
    await world.enqueue(PRICE);
    expect(await cron.minutes(2)).toEqual([COPY]);
  });

  rareTest("a later replacement ends it too, also of a kind without a fallback", async () => {
    await using world = await open();
    const cron = await withWaitingCopy(world);
    await world.enqueueAll([PRICE, { ...PRICE, kind: "plain" }, { ...PRICE, kind: "plain" }]);
    expect([...(await cron.run()), ...(await cron.minutes(3))]).toEqual([5]);
  });

  rareTest("so does one that arrives although it was replaced during its attempt", async () => {
    await using world = await open();
    await withWaitingCopy(world);
    await world.enqueue(PRICE);
    const running = only(await world.claim());
    await world.enqueue({ ...PRICE, not_before: world.now + 3_600 });
    await world.settle(running);
    expect((await world.row(COPY)).status).toBe("expired");
  });

  rareTest("a copy that is being sent is not repeated", async () => {
    await using world = await open();
    await withWaitingCopy(world);
    await world.advanceClock(60);
    const copy = only(await world.claim());
    await world.enqueue(PRICE);
    await world.settle(only(await world.claim()));
    expect((await world.settle(copy, FAILED)).move.reason).toBe("dispatch.expired.replaced");
  });

  rareTest("a replacement that needs an acknowledgement ends it with that", async () => {
    await using world = await open();
    const cron = await withWaitingCopy(world);
    const { seq, ack_token } = await world.enqueue({ ...PRICE, ack_required: true });
    await cron.run();
    expect((await world.row(COPY)).status).toBe("pending");
    await world.store.ack({ seq }, ack_token ?? "");
    expect((await world.row(COPY)).status).toBe("expired");
  });

  rareTest("a message that takes the key without replace leaves it", async () => {
    await using world = await open();
    const cron = await withWaitingCopy(world);
    await world.enqueue({ ...PRICE, on_duplicate: "keep_while_unfinished" });
    expect([...(await cron.run()), ...(await cron.minutes(3))]).toEqual([3, COPY]);
  });

  test.each([
    ["recovered", [3, COPY]],
    ["succeeded", [3, COPY]],
    ["failed", [3]],
  ])("after a job's report with the event %s, these arrive: %j", async (event, arrived) => {
    await using world = await open();
    const cron = await withWaitingCopy(world, { ...REPORTS, body: { event: "failed" } });
    await world.enqueue({ ...REPORTS, body: { event, output: '"event":"recovered"' } });
    expect([...(await cron.run()), ...(await cron.minutes(3))]).toEqual(arrived);
  });

  test("cancelByKey ends the copy of a dead letter, which keeps its key", async () => {
    await using world = await open();
    const cron = await withWaitingCopy(world);
    expect(await world.store.cancelByKey("other")).toEqual({ changed: 0, refused: 0 });
    expect(await world.store.cancelByKey("price")).toEqual({ changed: 1, refused: 0 });
    expect(await world.store.cancelByKey("price")).toEqual({ changed: 0, refused: 0 });

    expect(await cron.minutes(3)).toEqual([]);
    expect((await world.row(COPY)).reason_code).toBe("dispatch.expired.cancelled");
    expect((await world.enqueue({ dedup_key: "price" })).outcome).toBe("duplicate");
  });

  test("a cancel by the filter of the dedup key ends it too, and a dry run counts it", async () => {
    await using world = await open();
    const cron = await withWaitingCopy(world);
    expect((await cancel(world, "other")).changed).toBe(0);
    expect((await cancel(world, "price", true)).changed).toBe(1);
    expect((await cancel(world, "price")).changed).toBe(1);
    expect(await cron.minutes(3)).toEqual([]);
  });

  rareTest("cancelling a replacement without a fallback ends the copy before it", async () => {
    await using world = await open();
    const cron = await withWaitingCopy(world);
    await world.enqueue({ ...PRICE, kind: "plain" });
    expect(await world.store.cancelByKey("price")).toEqual({ changed: 1, refused: 0 });
    expect(await cron.minutes(3)).toEqual([]);
  });
});
