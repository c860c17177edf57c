/** The dedup keys of occurrences and fallback copies never meet those of users. */
import { describe, expect, test } from "bun:test";
import type { EnqueueRequest } from "../../../src/core/request.ts";
import { Cron, own } from "../../fixtures/store/cron.ts";
import { forEachEngine } from "../../support/engines.ts";
import { FAILED, type World } from "../../support/world.ts";

const FIRST = "s@2026-01-01T00:01:00.000Z";
const MODES: [string, Partial<EnqueueRequest>][] = [
  ["plainly", {}],
  ["with replace", { on_duplicate: "replace" }],
  ["with a window", { dedup_window_seconds: 1 }],
];

/** Every receiver is down, so a message that is not pending was withdrawn. */
async function start(world: World, schedule: object | null): Promise<Cron> {
  const routes = { k: own("k", { fallback: { kind: "sms", after: "1m" } }), sms: own("sms") };
  const cron = new Cron(world, { ...own("default"), routes, circuit: { failures: 0 } });
  if (schedule !== null) cron.schedule({ s: { every: "1m", kind: "tick", ...schedule } });
  for (const kind of ["k", "sms", "tick", "user"]) cron.answers[kind] = FAILED;
  await cron.run();
  return cron;
}

async function pending(world: World): Promise<string[]> {
  const rows = await world.sql<{ seq: number; kind: string }>(
    `SELECT seq, kind FROM dispatch_outbox WHERE status = 'pending' ORDER BY seq`,
  );
  return rows.map(({ seq, kind }) => `${seq} ${kind}`);
}

forEachEngine((open, engine) => {
  describe.each(MODES)("a user's key, enqueued %s", (_, mode) => {
    test.each([
      [`schedule:${FIRST}`, false],
      ["schedule:s", true],
    ])("%s before the occurrence: both stay", async (dedup_key, replace) => {
      await using world = await open();
      const cron = await start(world, { replace });
      // An export has both of these fields.
      const { id } = await world.enqueue({
        kind: "user",
        dedup_key,
        schedule_run_id: FIRST,
        ...mode,
      });
      await cron.minutes(1);
      expect(await pending(world)).toEqual(["1 user", "2 tick"]);
      expect(await world.enqueue({ dedup_key })).toMatchObject({ outcome: "duplicate", id });
    });

    test.each([
      [`schedule:${FIRST}`, false, ["1 tick", "2 user", "3 tick"]],
      ["schedule:s", true, ["2 user", "3 tick"]],
    ])("%s after the occurrence: both stay", async (dedup_key, replace, later) => {
      await using world = await open();
      const cron = await start(world, { replace });
      await cron.minutes(1);
      await world.enqueue({ kind: "user", dedup_key, schedule_run_id: FIRST, ...mode });
      expect(await pending(world)).toEqual(["1 tick", "2 user"]);
      await cron.minutes(1);
      expect(await pending(world)).toEqual(later);
    });

    test.each([
      ["before", 0, ["1 k", "2 user", "3 sms"]],
      ["after", 2, ["1 k", "2 sms", "3 user"]],
    ])("%s a fallback copy: both stay", async (_when, minutes, expected) => {
      await using world = await open();
      const cron = await start(world, null);
      const { id } = await world.enqueue({ kind: "k" });
      await cron.minutes(minutes);
      await world.enqueue({ kind: "user", dedup_key: `fallback-of:${id}`, ...mode });
      await cron.minutes(4);
      expect(await pending(world)).toEqual(expected);
      const copy = await world.row((await world.store.find({ seq: 1 }))?.copy?.seq ?? 0);
      expect(copy).toMatchObject({ kind: "sms", dedup_key: `fallback-of:${id}` });
    });
  });

  test("a user's key that only begins like that of a copy does not prevent a copy", async () => {
    await using world = await open();
    const cron = await start(world, null);
    await world.enqueue({ kind: "k", dedup_key: "fallback-of:order-7" });
    await cron.minutes(4);
    expect(await pending(world)).toEqual(["1 k", "2 sms"]);
    expect(await world.store.find({ seq: 1 })).not.toHaveProperty("original");
  });

  test("a replacement in SQL leaves the occurrence alone", async () => {
    await using world = await open();
    await (await start(world, { replace: true })).minutes(1);
    await world.sql(
      engine === "sqlite"
        ? `INSERT INTO dispatch_enqueue_dedup (kind, deliver_to, dedup_key, on_duplicate)
           VALUES ('user', 'me', 'schedule:s', 'replace')`
        : `SELECT enqueue('user', 'me', dedup_key => 'schedule:s', on_duplicate => 'replace')`,
    );
    expect(await pending(world)).toEqual(["1 tick", "2 user"]);
  });

  test("a schedule replaces its message that holds the key as in 0.3.0", async () => {
    await using world = await open();
    const cron = await start(world, { replace: true });
    await cron.minutes(1);
    await world.sql(`UPDATE dispatch_outbox SET dedup_released = 0`);
    await cron.minutes(1);
    expect(await pending(world)).toEqual(["2 tick"]);
  });

  test("a schedule replaces its message from before a skipped occurrence", async () => {
    await using world = await open();
    const cron = await start(world, { every: "1h", replace: true, missed: "skip" });
    for (const seconds of [3_600, 4_200, 3_000]) {
      await world.advanceClock(seconds);
      await cron.run();
    }
    expect(await pending(world)).toEqual(["2 tick"]);
  });

  test("a copy takes its key along in a move, so it is not copied again", async () => {
    await using world = await open();
    const cron = await start(world, null);
    const { id } = await world.enqueue({ kind: "k" });
    await cron.minutes(2);
    const route = { from: "here", into: "there", name: "there" };
    const options = { route, which: [2], actor: "me", dryRun: true };
    const { moving } = await world.store.beginMove([2], options);
    expect(moving).toMatchObject([{ row: { dedup_key: `fallback-of:${id}` } }]);
  });
});
