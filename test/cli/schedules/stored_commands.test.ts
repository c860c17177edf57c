/** `schedules`, `move` and `run --dry-run` with stored schedules. */
import { describe, expect } from "bun:test";
import { ENGINES } from "../../fixtures/library.ts";
import { inProcess } from "../../support/in_process.ts";
import { ordinaryIf, rareTest } from "../../support/matrix.ts";
import { ROUTE, storing } from "./stored.ts";

const TEA = { ...ROUTE, schedules: { tea: { every: "1d", kind: "note", to: "me" } } };

describe.each(ENGINES)("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  test("schedules lists the stored ones up to a limit, without bodies or secrets", async () => {
    await using it = await storing(engine);
    const deliver_to = "https://ann:hunter2@hooks.example/in";
    await it.store("a\u202eb", { body: { token: "hunter2" }, deliver_to, tenant_id: "acme" });
    await it.store("b", { paused: true });
    await it.store("c");

    const text = await it.home.runLine("schedules --limit 2");
    expect(text).toMatch(/^STORED .*\na\\u\{202e\}b +digest +every 1d .*\nb .* paused /);
    expect(text).toEndWith("1 more stored schedule; use --limit 0 to list all");

    const lines = await it.home.jsonInProcess(["schedules", "--limit", "0"]);
    expect(lines).toMatchObject([
      { stored: true, tenant_id: "acme", every_ms: 86_400_000 },
      { name: "b", paused: true, next_at: null },
      { name: "c" },
    ]);
    expect(JSON.stringify(lines)).not.toContain("hunter2");
  });

  test("schedules run enqueues its message, and schedules forget cancels that", async () => {
    await using it = await storing(engine, {});
    await it.store("ann@example.com", { body: { n: 1 }, user_id: "ann" });
    expect(await it.home.runLine("schedules run ann@example.com")).toMatch(/^[0-9a-f]{32}$/);
    expect(await it.outbox.list()).toMatchObject([{ status: "pending", user_id: "ann" }]);

    const removed = await it.home.runLine("schedules forget ann@example.com");
    expect(removed).toBe("stored schedule ann@example.com removed");
    expect(await it.names()).toEqual([]);
    expect(await it.outbox.list()).toMatchObject([{ status: "expired" }]);
    expect(await it.home.runLine("audit")).toMatch(
      /removed stored schedule ann@example.com\n.*ran stored schedule ann@example.com, which/,
    );
  });

  test("a dry run lists the due schedules of its kinds, and counts the others", async () => {
    await using it = await storing(engine);
    await it.store("mine", { kind: "note", deliver_to: "me" });
    await it.store("theirs");
    expect(await it.home.runLine("run --once --dry-run")).toContain("nothing is due");

    await it.makeDue(10);
    const text = await it.home.runLine("run --once --dry-run");
    expect(text).toMatch(/note +me +enqueue for schedule mine/);
    expect(text).toContain("would skip: 1 from stored schedules");
    expect(await it.outbox.list()).toEqual([]);
  });

  test("move says that it leaves stored schedules behind", async () => {
    await using other = await storing("sqlite");
    await using it = await storing(engine, { ...ROUTE, sources: { other: other.app.path } });
    await it.store("a", { tenant_id: "acme" });
    expect(await it.home.runLine("move --all --into other")).toContain(
      "1 stored schedule stays behind",
    );
    expect(await it.home.runLine("move --tenant-id b --into other")).not.toContain("schedule");
  });

  rareTest("with OUTBOX_DB, run does not reach into another source", async () => {
    await using other = await storing(engine);
    await using it = await storing("sqlite", { ...ROUTE, sources: { other: other.app.path } });
    await other.store("x");
    const env = it.home.env({ OUTBOX_DB: it.app.path });
    const run = await inProcess(["schedules", "run", "x"], { cwd: it.home.home, env });
    expect(run).toMatchObject({ code: 1, stderr: expect.stringContaining("none is stored") });
    expect(await other.outbox.list()).toEqual([]);
  });

  rareTest("a name of the settings is ambiguous to run, and cannot be forgotten", async () => {
    await using it = await storing(engine);
    await it.store("tea");
    await it.home.runLine("schedules run tea");
    it.home.settings({ ...TEA, database: it.app.path });
    expect(await it.home.jsonInProcess(["schedules"], { stderr: /^/ })).toMatchObject([
      { in_settings: true, last_manual_run: null },
      { stored: true },
    ]);

    expect(await it.home.runLine("schedules run tea", { code: 2 })).toContain(
      "belongs to the settings; give one of them another name",
    );
    await it.home.runLine("schedules forget tea");
    expect(await it.home.runLine("schedules forget tea", { code: 1 })).toContain(
      "is not stored, but belongs to the settings; remove it with outbox config edit",
    );
    expect(await it.home.runLine("schedules forget coffee", { code: 1 })).toContain(
      "no stored schedule is named coffee",
    );
    await it.home.runLine("schedules run tea");
  });

  rareTest("a name of a worker is ambiguous to run, and cannot be forgotten", async () => {
    await using it = await storing(engine);
    const schedules = { tea: { kind: "digest", every: "1d" } } as const;
    await it.outbox.drain({ digest() {} }, { schedules });
    expect(await it.home.runLine("schedules forget tea", { code: 1 })).toContain("to a worker");
    await it.store("tea");
    expect(await it.home.runLine("schedules run tea", { code: 2 })).toContain("to a worker");
  });
});

rareTest.each(["run", "forget"])(
  "schedules %s needs --source if a name is in two",
  async (verb) => {
    await using other = await storing("postgres");
    await using it = await storing("sqlite", { ...ROUTE, sources: { other: other.app.path } });
    await it.store("a");
    await other.store("a");
    expect(await it.home.runLine("schedules")).toMatch(/\ndefault +a .*\nother +a /);
    expect(await it.home.runLine(`schedules ${verb} a`, { code: 2 })).toContain(
      `default, other; choose one with --source, as in: outbox schedules ${verb} a --source default`,
    );

    await it.home.runLine(`schedules ${verb} a --source other`);
    const states = [await other.names(), (await other.outbox.list()).length];
    expect(states).toEqual(verb === "run" ? [["a"], 1] : [[], 0]);
    expect([await it.names(), await it.outbox.list()]).toEqual([["a"], []]);
  },
);

rareTest("schedules forget does not assume that an unreadable source lacks the name", async () => {
  await using it = await storing("sqlite");
  const broken = it.app.write("broken.db", "not a database".repeat(100));
  it.home.settings({ database: it.app.path, sources: { broken } });
  await it.store("a");
  expect(await it.home.runLine("schedules forget a", { code: "any" })).toContain(
    "cannot tell whether source broken stores a schedule a too",
  );
  expect(await it.names()).toEqual(["a"]);
});
