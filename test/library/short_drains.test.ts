/** Drains that are stopped early, as by a time limit, still reach every destination. */
import { describe, expect, spyOn } from "bun:test";
import { hostClock } from "../../src/platform/host.ts";
import { application, ENGINES } from "../fixtures/library.ts";
import { times } from "../fixtures/store/guards.ts";
import { onceOnPostgres } from "../support/long.ts";

/**
 * Stops the monotonic clock during synchronous work. On a busy machine, SQLite's claim would
 * otherwise reach its time limit, and a drain would start fewer destinations.
 */
function withInstantClaims(): Disposable {
  let stoppedAt: number | null = null;
  return spyOn(hostClock, "monotonicMs").mockImplementation(() => {
    if (stoppedAt === null) queueMicrotask(() => (stoppedAt = null));
    return (stoppedAt ??= performance.now());
  });
}

describe.each([...ENGINES])("%s", (engine) => {
  const test = onceOnPostgres(engine);

  test.each([
    [40, {}],
    [12, {}],
    [40, { priority: "low" }],
    [40, { concurrency: 2 }],
    [96, { pace: "1ms" }],
  ] as const)("%i destinations with a backlog, and the options %j", async (count, hook) => {
    using _ = withInstantClaims();
    await using app = await application(engine);
    const outbox = app.outbox({ hook });
    for (let n = 0; n < count; n += 1)
      await outbox.enqueueMany(
        app.db,
        times(24, () => ({ kind: "hook" as const, body: {}, deliver_to: `t${n + 10}` })),
      );
    const served = new Set<string>();
    for (let drains = 0; drains < count / 2 && served.size < count; drains += 1) {
      const end = new AbortController();
      let handled = 0;
      await outbox.drain(
        {
          hook({ dispatch }) {
            served.add(dispatch.deliver_to);
            if ((handled += 1) >= 4) end.abort();
          },
        },
        { signal: end.signal, concurrency: 4 },
      );
    }
    expect(served.size).toBe(count);
  });
});
