/** Three real runners share the schedules of a PostgreSQL database, and are killed in turn. */
import { expect, test } from "bun:test";
import { occurrenceOf } from "../../src/core/stored_text.ts";
import { until, Workstation } from "../support/workstation.ts";
import { freshRole, freshSchema } from "../fixtures/postgres/database.ts";

const NAMES = Array.from({ length: 20 }, (_, n) => `s${n}`);

test("each occurrence becomes one message", async () => {
  await using schema = await freshSchema();
  const role = await freshRole();
  const database = schema.address.replace(/\/\/[^@]+@/, `//${role}@`);
  // With `replace`, no dedup key can hide a repetition.
  const every = { every: "1s", kind: "k", replace: true };
  const schedules = Object.fromEntries(NAMES.map((name) => [name, every]));
  using all = new DisposableStack();
  const hosts = [1, 2, 3].map(() =>
    all
      .use(new Workstation())
      .settings({ database, dispatch: { notify_template: ["true"] }, schedules }),
  );
  await hosts[0]?.runLine(`migrate --db ${schema.address} --grant ${role} run`);
  const runners = hosts.map((host) => host.background("run"));
  const fired = () =>
    schema.db.all<{ schedule_run_id: string; created_at: number }>(
      "SELECT schedule_run_id, created_at FROM outbox.dispatch_outbox ORDER BY seq",
    );
  await until(async () => (await fired()).length > 0);
  // The kills fall from 0 to 44 ms after an occurrence, while the runners are racing for it.
  for (let round = 0; round < 12; round++) {
    await Bun.sleep(1_000 - (Date.now() % 1_000) + round * 4);
    runners.shift()?.kill("SIGKILL");
    runners.push((hosts[round % 3] as Workstation).background("run"));
  }
  const rows = (await fired()).map((row) => ({ ...row, ...occurrenceOf(row) }));
  expect(new Set(rows.map((row) => row.schedule_run_id)).size).toBe(rows.length);
  for (const name of NAMES) {
    const own = rows.filter(({ schedule }) => schedule === name);
    expect(own.length).toBeGreaterThan(3);
    // An occurrence may be missing only if the machine was so busy that the next one was due.
    const isGap = own.map(
      (row, at) => Number(row.scheduled_at) - Number(own[at - 1]?.scheduled_at) > 1,
    );
    expect(own.filter((row) => row.created_at < Number(row.scheduled_at))).toEqual([]);
    expect(isGap.filter(Boolean).length).toBeLessThan(own.length / 2);
  }
});
