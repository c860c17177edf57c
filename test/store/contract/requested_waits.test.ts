/** A command or handler asks for its own wait, under `retry_for` and under `max_attempts`. */
import { expect, test } from "bun:test";
import type { EnqueueRequest } from "../../../src/core/request.ts";
import { Cron } from "../../fixtures/store/cron.ts";
import { RETRY } from "../../fixtures/store/reading.ts";
import { forEachEngine } from "../../support/engines.ts";
import { FAILED } from "../../support/world.ts";

/** The backoffs of six attempts are 2, 4, 8, 8 and 8 seconds. */
const TIMED = { retry_for: "30s" };
const BASE = {
  notify_template: ["send"],
  backoff: { base: "1s", max: "8s", jitter: 0 },
  circuit: { failures: 0 },
};
const asking = (seconds: number) => ({ ...FAILED, retryAfterMs: seconds * 1_000 });

forEachEngine((open) => {
  async function failing(
    settings: object,
    answer: Cron["answers"][string],
    max_attempts = 6,
    retry_limit: EnqueueRequest["retry_limit"] = "time",
  ) {
    const world = await open();
    const cron = new Cron(world, { ...BASE, ...settings });
    cron.answers["k"] = answer;
    await world.enqueue({ kind: "k", max_attempts, retry_limit });
    const row = () => world.row(1);
    /** Returns after how many seconds the message has ended. */
    const lifetime = async (everyS = 1) => {
      for (let at = 0; at < 100; at += everyS) {
        await cron.run();
        if ((await row()).status === "dead_letter") return at;
        await world.advanceClock(everyS);
      }
      return Infinity;
    };
    return {
      world,
      cron,
      row,
      lifetime,
      [Symbol.asyncDispose]: () => world[Symbol.asyncDispose](),
    };
  }

  test.each([
    [1, 1, 30],
    [3, 1, 33],
    [7, 1, 42],
    [8, 1, 40],
    [9, 1, 45],
    [0.1, 2, 30],
    [0.1, 8, 40],
  ])("waits of %d s with a run every %d s last %d s", async (waitS, everyS, lastsS) => {
    await using it = await failing(TIMED, asking(waitS));
    expect(await it.lifetime(everyS)).toBe(lastsS);
    expect(it.cron.sent).toHaveLength(lastsS / Math.max(waitS, everyS) + 1);
    expect(await it.row()).toMatchObject({ attempt: 6, last_error: FAILED.error });
  });

  test("an old message has the whole time, and has it again after a retry", async () => {
    await using it = await failing(TIMED, asking(2));
    await it.world.advanceClock(86_401);
    expect(await it.lifetime(2)).toBe(30);
    await it.world.store.retry({ seq: 1 }, RETRY);
    expect(await it.lifetime(2)).toBe(30);
  });

  test("ordinary failures between the waits do not change the time", async () => {
    let calls = 0;
    await using it = await failing(TIMED, () => (calls++ % 2 === 0 ? asking(1) : FAILED));
    expect(await it.lifetime()).toBe(30);
  });

  test.each([
    ["max_attempts", { max_attempts: 6 }, 6, 5],
    ["neither setting", {}, 6, 5],
    ["a route's max_attempts", { ...TIMED, routes: { k: { max_attempts: 6 } } }, 6, 5],
    ["a route's retry_for", { max_attempts: 6, routes: { k: TIMED } }, 6, 30],
    ["an inherited retry_for", { ...TIMED, routes: { k: { timeout: "1m" } } }, 6, 30],
    ["a producer's lower limit", TIMED, 5, 4],
    ["a limit below the default", { retry_for: "1h" }, 7, 6],
    ["a retry_for that was raised since", { retry_for: "1h" }, 8, 46],
  ])(
    "without a stored type of limit, waits of a second with %s",
    async (_, settings, attempts, lastsS) => {
      await using it = await failing(settings, asking(1), attempts, "unknown");
      expect(await it.lifetime()).toBe(lastsS);
    },
  );

  test.each([1, 7, 8, 9, 20])("a count of %d bounds the runs under retry_for", async (attempts) => {
    await using it = await failing({ retry_for: "1m" }, asking(1), attempts, "count");
    await it.lifetime();
    expect(it.cron.sent).toHaveLength(attempts);
    await it.world.store.retry({ seq: 1 }, RETRY);
    await it.lifetime();
    expect(it.cron.sent).toHaveLength(2 * attempts);
  });

  test.each([{}, { max_attempts: 3 }, { retry_for: "3d" }])(
    "a time holds under %j",
    async (settings) => {
      await using it = await failing(settings, asking(1));
      expect(await it.lifetime()).toBe(30);
    },
  );

  test("an uncounted attempt is still a failure, and has a shortest wait", async () => {
    const backoff = { base: "1h", max: "1h" };
    await using it = await failing({ retry_for: "5h", backoff }, asking(0.001));
    await it.cron.minutes(3);
    const row = await it.row();
    expect(row).toMatchObject({ attempt: 1, reason_code: "dispatch.pending.retry_backoff" });
    expect(row.reason_summary).toEndWith("is not counted; retrying in 1s (retry-after)");
    expect(row.next_attempt_at - row.updated_at).toBe(1);
  });

  test.each([0, 25, 86_425])(
    "HTTP pauses under cron end a message that is %d s old",
    async (ageS) => {
      const backoff = { base: "1m", max: "4m" };
      await using it = await failing({ backoff }, { ...asking(20), throttled: true }, 3);
      await it.world.advanceClock(ageS);
      await it.cron.minutes(6);
      expect((await it.row()).status).toBe("pending");
      await it.cron.minutes(5);
      expect((await it.row()).status).toBe("dead_letter");
    },
  );

  test("the quick retry after a connection reset is not a requested wait", async () => {
    const reset = { ...asking(1), report: { ...FAILED.report, isUnanswered: true as const } };
    await using it = await failing(TIMED, ({ attempt }) => (attempt === 1 ? reset : FAILED));
    await it.lifetime();
    expect(it.cron.sent.map(({ attempt }) => attempt)).toEqual([1, 2, 3, 4, 5, 6]);
  });
});
