/** Maintenance alone, without a runner or a source. */
import { expect, test } from "bun:test";
import { OutboxError } from "../../../../src/core/errors.ts";
import { hostClock } from "../../../../src/platform/host.ts";
import { Connection } from "../../../../src/runner/connection.ts";
import { Maintenance } from "../../../../src/runner/tasks/maintenance.ts";
import type { Plan } from "../../../../src/runner/plan.ts";

test("a database that cannot be opened forbids a claim, until the source stops claiming", async () => {
  const error = new OutboxError("io", "cannot open the database", "");
  const source = {
    name: "default",
    path: "outbox.db",
    naming: { source: null, flags: "" },
    deps: { clock: hostClock, onEvent: () => {}, isWatched: false },
    connection: new Connection(hostClock, () => Promise.reject(error)),
    outage: { current: null },
    drain: null,
    claimsNoMore: false,
  };
  const task = {
    name: "schedules",
    isDue: () => true,
    dueInMs: () => 0,
    run: async () => ({ hasMore: true }),
    rest: () => {},
  } as const;
  const maintenance = new Maintenance(source, [task]);
  expect(await maintenance.run({} as Plan, "before claim")).toBe(error);
  source.claimsNoMore = true;
  expect(await maintenance.run({} as Plan, "before claim")).toBe(false);
});
