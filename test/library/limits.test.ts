/** `concurrency` and `pace` of a kind. test:integrations runs this on Node too. */
import { describe, expect } from "bun:test";
import { application, ENGINES, until } from "../fixtures/library.ts";
import { latch, sleep } from "../fixtures/output.ts";
import { ordinaryIf } from "../support/matrix.ts";

function batch<Kind extends string>(kind: Kind, length: number, to?: (n: number) => string) {
  return Array.from({ length }, (_, n) => ({ kind, body: {}, deliver_to: to?.(n) }));
}

describe.each([...ENGINES])("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  test.each([
    ["one destination in two workers", 2, undefined],
    ["many destinations in one worker", 1, (n: number) => `customer ${n}`],
  ] as const)("concurrency holds for %s, and other kinds go on", async (_, count, to) => {
    await using app = await application(engine);
    const outbox = app.outbox({ slow: { concurrency: 2 }, quick: {} });
    await outbox.enqueueMany(app.db, [...batch("slow", 12, to), ...batch("quick", 20)]);
    const gate = latch();
    const attempts: number[] = [];
    let [running, most, quick] = [0, 0, 0];
    const handlers = {
      async slow({ attempt }: { attempt: number }) {
        most = Math.max(most, (running += 1));
        await gate.opened.then(() => sleep(2));
        running -= 1;
        attempts.push(attempt);
      },
      quick: () => (quick += 1),
    };
    const workers = Array.from({ length: count }, () => outbox.work(handlers));
    await until(() => quick === 20 && running >= 2);
    gate.open();
    await until(() => attempts.length === 12);
    const counts = await Promise.all(workers.map((worker) => worker.stop()));
    expect([most, new Set(attempts)]).toEqual([2, new Set([1])]);
    // Only the first claim may bring messages that have to be given back.
    expect(counts.reduce((sum, { attempted }) => sum + attempted, 0)).toBeLessThanOrEqual(32 + 6);
  });

  test("pace spaces the starts of one kind, and skip_waits ignores it", async () => {
    await using app = await application(engine);
    const outbox = app.outbox({ sms: { pace: "100ms" }, rare: { pace: "1h" } });
    await outbox.enqueueMany(app.db, [...batch("sms", 3), ...batch("rare", 3)]);
    const starts: number[] = [];
    await outbox.drain({ sms: ({ dispatch }) => starts.push(dispatch.updated_at) });
    expect(starts).toHaveLength(3);
    for (const at of [1, 2])
      expect(Number(starts[at]) - Number(starts[at - 1])).toBeGreaterThan(0.099);
    expect(await outbox.drain({ rare() {} }, { skip_waits: true })).toMatchObject({ delivered: 3 });
  });
});
