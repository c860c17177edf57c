/** What `status` and the dashboard say about stored schedules. */
import { describe, expect } from "bun:test";
import { ENGINES } from "../../fixtures/library.ts";
import { output } from "../../fixtures/output.ts";
import { asUser } from "../../fixtures/postgres/connecting.ts";
import { freshRole, freshSchema } from "../../fixtures/postgres/database.ts";
import { ordinaryIf, rareTest } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";
import { Looking } from "../../web/looking.ts";
import { HOUR_S, ROUTE, storing } from "./stored.ts";

const NOTE = { kind: "note", deliver_to: "me" };

describe.each(ENGINES)("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  test("stored schedules that nobody fires are one problem, until a drain fires them", async () => {
    await using it = await storing(engine);
    for (const name of ["a", "b", "c"]) await it.store(name);
    await it.store("paused", { paused: true });
    expect(await it.home.runLine("status")).toContain("All is well");

    await it.makeDue(HOUR_S);
    const why = "Stored schedule a and 2 more are late: no worker is running for kind digest";
    expect(await it.home.runLine("status", { code: 1 })).toContain(why);
    expect(await it.home.runLine("status --json")).toContain(why);
    expect(await new Looking(it.home).overview()).toMatchObject({
      storedSchedules: 4,
      schedules: [],
      troubles: [{ why, needsAttention: true }],
    });

    await it.outbox.drain({ digest() {} });
    expect(await it.home.runLine("status")).toContain("All is well");
  });

  test("a stored schedule that cannot fire is a problem until it is forgotten", async () => {
    await using it = await storing(engine);
    await it.store("-a b");
    await it.makeDue(10);
    await it.sql(`UPDATE outbox.dispatch_stored_schedules SET body = 'broken'`);
    {
      using _ = output();
      await it.outbox.drain({ digest() {} });
    }

    const text = await it.home.runLine("status", { code: 1 });
    expect(text).toContain("Stored schedule '-a b' cannot fire");
    expect(text).toContain("outbox schedules forget -- '-a b'");
    expect(await it.home.runLine("schedules")).toMatch(/-a b +digest +every 1d +cannot fire/);

    await it.home.runInProcess(["schedules", "forget", "--quiet", "--", "-a b"]);
    expect(await it.home.runLine("status")).toContain("All is well");
  });

  rareTest("a schedule is not late while it has just become due, or after an edit", async () => {
    await using it = await storing(engine);
    await it.store("due");
    await it.makeDue(10);
    await it.store("edited");
    await it.store("edited", { every: "2d" });
    await it.sql(
      `UPDATE outbox.dispatch_stored_positions SET next_at = next_at - ${HOUR_S} WHERE revision = 2`,
    );
    expect(await it.home.runLine("status")).toContain("All is well");
  });

  rareTest("a paused schedule is not late", async () => {
    await using it = await storing(engine);
    await it.store("a");
    await it.makeDue(HOUR_S);
    await it.store("a", { paused: true });
    expect(await it.home.runLine("status")).toContain("All is well");
  });

  rareTest("late schedules need no attention while their kind is being fired", async () => {
    await using it = await storing(engine);
    await it.store("fired");
    await it.makeDue(HOUR_S);
    await it.outbox.drain({ digest() {} });
    await it.outbox.unschedule(it.app.db, "fired");
    await it.store("next");
    await it.makeDue(HOUR_S);

    const text = await it.home.runLine("status");
    expect(text).toContain("Some schedules are late.");
    expect(text).toContain("Stored schedule next is late: a worker is catching up");
  });

  rareTest("the problem names a missing runner, and then a missing route", async () => {
    await using it = await storing(engine, { dispatch: { routes: { other: ROUTE.dispatch } } });
    await it.store("a", NOTE);
    await it.makeDue(HOUR_S);
    const status = () => it.home.runLine("status", { code: 1 });
    expect(await status()).toContain("Stored schedule a is late: no runner is active");
    await it.home.runLine("run --once");
    expect(await status()).toMatch(/Stored schedule a is late: no .* kind note/);
  });

  rareTest("a runner that leaves a late schedule alone is reported", async () => {
    await using it = await storing(engine);
    await it.home.runLine("run --once");
    await it.store("a", NOTE);
    await it.makeDue(HOUR_S);
    const text = await it.home.runLine("status", { code: 1 });
    expect(text).toContain("the runner for kind note is not firing stored schedules");
    expect(text).toContain("migrate --grant ROLE run");
  });

  rareTest("a large number of late schedules is a lower bound", async () => {
    await using it = await storing(engine);
    for (let at = 0; at < 101; at++) await it.store(`user ${at}`);
    await it.makeDue(HOUR_S);
    expect(await it.home.runLine("status", { code: 1 })).toContain("and at least 99 more are late");
  });
});

rareTest(
  "an hourly cron gives its own kinds two intervals, but not those of handlers",
  async () => {
    await using it = await storing("sqlite");
    for (const hours of [-3, -2, -1, 0]) {
      await it.home.run(["run", "--once"]);
      await it.sql(`UPDATE dispatch_runners SET since = since - ${hours === 0 ? 0 : HOUR_S}`);
    }
    await it.store("note", NOTE);
    await it.store("digest");
    await it.makeDue(HOUR_S);
    const text = await it.home.runLine("status", { code: 1 });
    expect(text).toContain("Stored schedule digest is late");
    expect(text).not.toContain("Stored schedule note");
  },
);

rareTest.each(["dispatch_stored_schedules", "dispatch_stored_positions"])(
  "a role that may not read %s still gets status, schedules and the dashboard",
  async (table) => {
    await using schema = await freshSchema();
    const role = await freshRole();
    using home = new Workstation().settings({ ...ROUTE, database: schema.address });
    await home.runLine(`migrate --grant ${role} look`);
    await schema.db.run(`REVOKE ALL ON outbox.${table} FROM ${role};
      INSERT INTO outbox.dispatch_stored_schedules (name, id, kind, deliver_to, timing, paused,
        options, created_at, updated_at, first_at, body_length, body)
      VALUES ('a', '${"0".repeat(32)}', 'note', 'me', '{"every_ms":1000}', 0, '{}', 1, 1, 2, 2, '{}')`);

    home.settings({ ...ROUTE, database: asUser(role, schema.address) });
    expect(await home.runLine("status")).not.toContain("permission");
    expect(await home.runLine("schedules")).toContain("this role may not list stored schedules");
    expect(await new Looking(home).overview()).toMatchObject({ troubles: [] });
  },
);
