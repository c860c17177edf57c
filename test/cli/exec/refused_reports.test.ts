/** A report that its receiver refuses with 400 does not block the job's later messages. */
import { describe, expect, test } from "bun:test";
import { customers } from "../../fixtures/customers.ts";
import { DAY, monitored } from "./monitored.ts";
import { onceOnPostgres } from "../../support/long.ts";

/** A job whose receiver answers `status` to the reports with this title, and accepts the others. */
async function refusing(engine: string, title: string, status = 400, flags = {}) {
  const arrived: string[] = [];
  const server = await customers(({ body }) => {
    const sent: string = JSON.parse(body).title;
    if (sent === `job ${title}`) return status;
    arrived.push(sent);
    return 204;
  });
  const route = { http: { url: server.origin, body: { title: "{title}" } } };
  const job = await monitored(engine, flags, route);
  return {
    ...job,
    async arrived() {
      await job.home.runLine("run --once");
      return arrived;
    },
    reasons: async () => (await job.home.listField("reason_code")).map(String).toSorted(),
    async [Symbol.asyncDispose]() {
      server[Symbol.dispose]();
      await job[Symbol.asyncDispose]();
    },
  };
}

const REPLACED = ["dispatch.delivered.transport_ok", "dispatch.expired.replaced"];

describe.each(["SQLite", "PostgreSQL"])("%s", (engine) => {
  const test = onceOnPostgres(engine);

  test("the next report replaces a refused one at once", async () => {
    await using job = await refusing(engine, "failed");
    await job.fails();
    expect(await job.arrived()).toEqual([]);
    expect(await job.reasons()).toEqual(["dispatch.pending.retry_backoff"]);
    await job.succeeds();
    expect(await job.arrived()).toEqual(["job recovered"]);
    expect(await job.reasons()).toEqual(REPLACED);
  });

  test("a report that is already waiting replaces it when it is refused", async () => {
    await using job = await refusing(engine, "failed");
    await job.fails();
    await job.succeeds();
    expect(await job.arrived()).toEqual(["job recovered"]);
    expect(await job.reasons()).toEqual(REPLACED);
  });

  test("--always replaces a refused report too", async () => {
    await using job = await refusing(engine, "succeeded", 400, { reportsAlways: true });
    await job.succeeds();
    await job.arrived();
    await job.fails();
    expect(await job.arrived()).toEqual(["job failed"]);
  });

  test("a report that got another status keeps its place", async () => {
    await using job = await refusing(engine, "failed", 500);
    await job.fails();
    await job.arrived();
    await job.succeeds();
    await job.home.runLine("retry 1");
    expect(await job.arrived()).toEqual([]);
    expect(await job.reasons()).not.toContain("dispatch.expired.replaced");
  });

  test("the overdue alert replaces a refused recovery, but only once it is due", async () => {
    await using job = await refusing(engine, "recovered", 400, { overdueS: DAY });
    await job.fails();
    await job.succeeds();
    expect(await job.arrived()).toEqual(["job failed"]);
    expect(await job.reasons()).toContain("dispatch.pending.retry_backoff");
    await job.fire();
    await job.home.runLine("retry --failing");
    expect(await job.arrived()).toEqual(["job failed", "job is overdue"]);
  });

  test("other messages of one ordering key are not replaced", async () => {
    await using job = await refusing(engine, "failed");
    for (const title of ["job failed", "second"])
      await job.home.runInProcess([
        ..."enqueue --quiet --kind k --to me --ordering-key one --body".split(" "),
        JSON.stringify({ title }),
      ]);
    expect(await job.arrived()).toEqual([]);
    expect(await job.reasons()).toEqual([
      "dispatch.pending.enqueued",
      "dispatch.pending.retry_backoff",
    ]);
  });
});

test("for a role that may only enqueue, the runner replaces it at its next attempt", async () => {
  await using job = await refusing("the enqueue role", "failed");
  await job.fails();
  await job.arrived();
  await job.succeeds();
  await job.home.runLine("retry 1");
  expect(await job.arrived()).toEqual(["job recovered"]);
});
