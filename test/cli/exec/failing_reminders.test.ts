/** A job keeps failing, and so does the route of its reports, which replace each other. */
import { expect, setDefaultTimeout } from "bun:test";
import { rmSync, writeFileSync } from "node:fs";
import { asUser } from "../../fixtures/postgres/connecting.ts";
import { freshRole, freshSchema } from "../../fixtures/postgres/database.ts";
import { ID } from "../../support/home.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";
import { monitored } from "./monitored.ts";

setDefaultTimeout(60_000);

const MINUTE = 60;
const SERIES = "outbox.dispatch_failing_series";

test("status reports its reminders, and the newest arrives before the recovery", async () => {
  await using job = await monitored("SQLite", { remindS: 10 * MINUTE });
  const { home } = job;
  writeFileSync(home.file("broken"), "");
  const status = () => home.runLine("status", { code: "any" });

  await job.fails();
  await job.received();
  let minutes = 0;
  for (; minutes < 120 && !(await status()).includes("Reports of"); minutes += 10) {
    await job.fails(10 * MINUTE);
    await job.received();
  }
  // By default, one message is retried for 91 minutes.
  expect(minutes).toBe(100);
  expect(await home.runLine("status", { code: 1 })).toMatch(
    /Reports of job job have been failing for at least .*there may never be a dead letter/s,
  );
  expect(await home.runLine("status --prometheus -")).toMatch(/^outbox_failing_series\S* 1$/m);

  rmSync(home.file("broken"));
  await job.succeeds(10 * MINUTE);
  expect(await job.received()).toBe("is still failing,recovered");
  expect(await home.listField("seq", "--status dead_letter")).toEqual([]);
  expect(await home.runLine("status --prometheus -")).toMatch(/^outbox_failing_series\S* 0$/m);
});

rareTest.each([
  ["from migrate --grant keeps", "SELECT 1", 1],
  ["without the table of series does not keep", "REVOKE ALL ON TABLE_NAME FROM ROLE", 0],
])("a runner's role %s the series, and stores the failure", async (_, change, kept) => {
  await using schema = await freshSchema();
  const dispatch = { notify_template: ["false"] };
  using home = new Workstation().settings({ database: schema.address, dispatch });
  const role = await freshRole();
  await home.runLine(`migrate --grant ${role} run`);
  await schema.db.run(change.replace("TABLE_NAME", SERIES).replace("ROLE", role));

  const report = ["--dedup-key", "exec:0123456789abcdef", "--kind", "note", "--to", "me"];
  await home.run(["enqueue", ...report, "--body", '{"event":"failed","down_since":1}'], {
    stdout: ID,
  });
  await home.runLine(`run --once --db ${asUser(role, schema.address)}`);
  expect(await home.listField("reason_code")).toEqual(["dispatch.pending.retry_backoff"]);
  expect(await schema.db.value(`SELECT count(*)::int FROM ${SERIES}`)).toBe(kept);
  const metrics = await home.runLine(`status --prometheus - --db ${asUser(role, schema.address)}`);
  expect(metrics).toMatch(/^outbox_source_up\S* 1$/m);
  expect(metrics.includes("outbox_failing_series")).toBe(kept === 1);
});
