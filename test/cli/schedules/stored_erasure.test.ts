/** The erasure of a tenant or user deletes their stored schedules. */
import { describe, expect } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { ENGINES } from "../../fixtures/library.ts";
import { ordinaryIf, rareTest, test } from "../../support/matrix.ts";
import { Serving } from "../../web/serving.ts";
import { ROUTE, storing } from "./stored.ts";

const ANN = { tenant_id: "acme", user_id: "ann" };

describe.each(ENGINES)("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  test("an erasure deletes and counts the schedules, and their waiting messages", async () => {
    await using it = await storing(engine);
    await it.store("ann@example.com", ANN);
    await it.store("bob", { tenant_id: "acme", user_id: "bob" });
    await it.store("other ann", { tenant_id: "other", user_id: "ann" });
    await it.home.runLine("schedules run bob");

    const acme = it.outbox.forTenant("acme");
    const onlySchedule = { changed: 0, refused: 0, schedules: 1 };
    expect(await acme.purge({ user_id: "ann" }, { dry_run: true })).toEqual(onlySchedule);
    expect(await acme.purge({ user_id: "ann" })).toEqual(onlySchedule);
    expect(await it.outbox.purge({ tenant_id: "acme" })).toEqual({ ...onlySchedule, changed: 1 });
    expect([await it.names(), await it.outbox.list()]).toEqual([["other ann"], []]);

    const audit = await it.home.runLine("audit");
    expect(audit).toContain("purged 1 stored schedule (--tenant-id acme --user-id ann)");
    expect(await it.home.runLine("audit --json")).not.toContain("example.com");
  });

  test("purge says how many schedules it deletes, and no other purge deletes any", async () => {
    await using it = await storing(engine);
    await it.store("a", ANN);
    await it.store("b", ANN);
    for (const flags of ["--all", "--user-id ann --kind digest", "--user-id ann --before 1d"])
      expect(await it.home.runLine(`purge ${flags}`)).toBe("0 messages purged");

    expect(await it.home.runLine("purge --user-id ann --dry-run")).toBe(
      "0 messages would be purged; 2 stored schedules would be deleted",
    );
    expect(await it.home.jsonInProcess(["purge", "--user-id", "ann"])).toMatchObject([
      { changed: 0, schedules: 2 },
    ]);
    expect(await it.names()).toEqual([]);
  });

  rareTest("an erasure deletes more schedules than fit into a batch", async () => {
    await using it = await storing(engine);
    for (let at = 0; at < 501; at++) await it.store(`user ${at}`, ANN);
    expect(await it.outbox.purge(ANN)).toMatchObject({ schedules: 501 });
    expect(await it.names()).toEqual([]);
  });

  rareTest("the dashboard erases the schedules that it has counted", async () => {
    await using it = await storing(engine);
    await it.store("a", ANN);
    await using web = await Serving.start(it.home);
    const preview = await web.preview("verb=purge&user-id=ann");
    expect(preview).toMatchObject({ title: "1 stored schedule will be purged", schedules: 1 });

    await it.store("later", ANN);
    await it.sql(
      `UPDATE outbox.dispatch_stored_schedules SET created_at = created_at + 60 WHERE name = 'later'`,
    );
    expect(await web.change(preview)).toEqual({
      isDone: false,
      says: [
        "0 messages purged; 1 stored schedule deleted",
        expect.stringMatching(/^1 stored schedule arrived after the preview/),
      ],
    });
    expect(await it.names()).toEqual(["later"]);
  });
});

rareTest("an erasure is incomplete while another source has schedules", async () => {
  await using other = await storing("postgres");
  await using it = await storing("sqlite", { ...ROUTE, sources: { other: other.app.path } });
  await it.store("a", ANN);
  await other.store("b", ANN);

  const text = await it.home.runLine("purge --user-id ann --json", { code: 1 });
  expect(text).toContain(`"other_sources":[{"source":"other","matching":0,"schedules":1}]`);
  expect(text).toContain("1 stored schedule in other sources left unchanged: 1 in other");

  await it.store("a", ANN);
  expect(await it.home.runLine("purge --user-id ann --source default --source other")).toBe(
    "0 messages purged; 2 stored schedules deleted",
  );
});

test.each(["library", "command"])("the %s erases a schedule from the SQLite file", async (how) => {
  await using it = await storing("sqlite");
  await it.store("needle@example.com", { ...ANN, body: { text: "needle" } });
  const files = [it.app.path, `${it.app.path}-wal`];
  const hasTrace = () =>
    files.some((file) => existsSync(file) && readFileSync(file).includes("needle"));
  expect(hasTrace()).toBe(true);

  await (how === "library" ? it.outbox.purge(ANN) : it.home.runLine("purge --user-id ann"));
  expect(hasTrace()).toBe(false);
});
