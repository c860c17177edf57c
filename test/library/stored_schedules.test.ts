/** `schedule`, `unschedule` and `schedules`. test:integrations runs this on Node too. */
import { describe, expect } from "bun:test";
import { application, ENGINES, errorOf, until } from "../fixtures/library.ts";
import { sleep } from "../fixtures/output.ts";
import { rareTest, test } from "../support/matrix.ts";

const daily = { kind: "digest", cron: "0 9 * * *" } as const;
const namesOf = (all) => all.map(({ name }) => name);
const schemaOf = (validate) => ({ "~standard": { validate } });
const needsUser = (value) => (value.user ? { value } : { issues: [{ message: "needs a user" }] });

describe.each([...ENGINES])("%s", (engine) => {
  test("both changes commit or roll back with their transaction", async () => {
    await using app = await application(engine);
    const outbox = app.outbox({ digest: {} });
    const found = [];
    for (const change of ["schedule", "unschedule"])
      for (const end of ["ROLLBACK", "COMMIT"]) {
        await app.sql("BEGIN");
        found.push(await outbox[change](app.db, "s", daily));
        await app.sql(end);
        found.push((await outbox.schedules()).length);
      }
    const created = { outcome: "created" };
    expect(found).toEqual([created, 0, created, 1, true, 1, true, 0]);
    expect(await outbox.unschedule(app.db, "s")).toBe(false);
    expect(await outbox.release("digest")).toBe(true);
  });

  test("running workers find a new schedule, and handle each occurrence once", async () => {
    await using app = await application(engine);
    const outbox = app.outbox({ digest: { max_attempts: 3, deliver_to: "mail" } });
    const seen = [];
    const workers = [1, 2].map(() => outbox.work({ digest: (message) => seen.push(message) }));
    await until(async () => (await workers[1].health()).ok);

    const name = `digest: Zoë O'Neil <zoe@example.com>\n$1 ?`;
    const owner = { tenant_id: "acme", user_id: "7" };
    await outbox.schedule(app.db, name, { kind: "digest", every: "1s", body: { n: 1 }, ...owner });
    await until(() => seen.length >= 2);
    await Promise.all(workers.map((worker) => worker.stop()));

    const dispatch = { ...owner, deliver_to: "mail", max_attempts: 3 };
    expect(seen[0]).toMatchObject({ schedule: name, body: { n: 1 }, dispatch });
    const [{ created_at, last_message }] = await outbox.schedules();
    const counts = seen.map(({ scheduled_at }) => Math.round((scheduled_at - created_at) * 1_000));
    expect(counts.filter((ms) => ms < 1_000 || ms % 1_000 !== 0)).toEqual([]);
    expect(new Set(counts).size).toBe(counts.length);
    expect(await outbox.get(last_message.id)).toMatchObject(dispatch);
  });

  test("a list has each one's options and next time, in pages", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const options = { ...daily, timezone: "Asia/Tokyo", body: { n: 1 }, expires_in: "1h" };
    await outbox.schedule(app.db, "b", { ...options, tenant_id: "acme", user_id: "7" });
    await outbox.schedule(app.db, "a", daily);
    await outbox.schedule(app.db, "c", { kind: "poll", every: "90m", tenant_id: "acme" });

    const [a, b, c] = await outbox.schedules();
    expect(a).toMatchObject({ name: "a", timezone: "UTC", every: null, last_message: null });
    expect(b).toMatchObject({ ...options, deliver_to: "digest", paused: false, error: null });
    expect([a.next_at % 86_400, b.next_at % 86_400]).toEqual([9 * 3_600, 0]);
    expect(c).toMatchObject({ every: "1h30m", cron: null, timezone: null });
    expect(c.next_at - c.created_at).toBeCloseTo(5_400);

    for (const [filter, names] of [
      [{ tenant_id: "acme" }, ["b", "c"]],
      [{ tenant_id: "acme", limit: 1, after: "b" }, ["c"]],
      [{ limit: 2 }, ["a", "b"]],
      [{ limit: 0, user_id: "7" }, ["b"]],
      [{ kind: ["poll", "other"] }, ["c"]],
      [{ name: "a" }, ["a"]],
      [{ tenant_id: [] }, []],
    ])
      expect(namesOf(await outbox.schedules(filter))).toEqual(names);
    expect(await errorOf(() => outbox.schedules({ tenant_id: undefined }))).toContain("undefined");
    expect(await errorOf(() => outbox.schedules({ tenant: "acme" }))).toContain("unknown key");
  });

  test("a tenant can neither take, see nor remove the schedule of another", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    await outbox.schedule(app.db, "theirs", { ...daily, tenant_id: "other" });
    await outbox.schedule(app.db, "nobody's", daily);

    await app.sql("BEGIN");
    for (const [name, tenant_id] of [
      ["theirs", "acme"],
      ["theirs", undefined],
      ["nobody's", "acme"],
    ])
      expect(await errorOf(() => outbox.schedule(app.db, name, { ...daily, tenant_id }))).toMatch(
        /exists with another tenant_id$/,
      );
    await outbox.schedule(app.db, "own", { ...daily, tenant_id: "acme" });
    await app.sql("COMMIT");

    const acme = outbox.forTenant("acme");
    expect(namesOf(await acme.schedules())).toEqual(["own"]);
    expect(await acme.schedules({ tenant_id: "other" })).toEqual([]);
    const removed = [];
    for (const name of ["theirs", "nobody's", "own"])
      removed.push(await acme.unschedule(app.db, name));
    expect(removed).toEqual([false, false, true]);
    expect(namesOf(await outbox.schedules())).toEqual(["nobody's", "theirs"]);
  });

  test("a name keeps its kind until it is unscheduled", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const sync = { ...daily, kind: "sync" };
    await outbox.schedule(app.db, "s", daily);
    await outbox.schedule(app.db, "theirs", { ...daily, tenant_id: "other" });
    const before = await outbox.schedules();

    await app.sql("BEGIN");
    await expect((async () => outbox.schedule(app.db, "s", sync))()).rejects.toMatchObject({
      kind: "data",
      message: 'schedule "s" exists with another kind',
      hint: expect.stringContaining("unschedule it first in the same transaction"),
    });
    expect(await errorOf(() => outbox.schedule(app.db, "theirs", sync))).toMatch(/tenant_id$/);
    expect(await outbox.schedule(app.db, "s", daily)).toEqual({ outcome: "unchanged" });
    await app.sql("COMMIT");
    expect(await outbox.schedules()).toEqual(before);
    expect(await outbox.release("sync")).toBe(false);

    await app.sql("BEGIN");
    await outbox.unschedule(app.db, "s");
    expect(await outbox.schedule(app.db, "s", sync)).toEqual({ outcome: "created" });
    await app.sql("COMMIT");
    expect(await outbox.schedules({ name: "s" })).toMatchObject([{ kind: "sync" }]);
  });

  test("an edit keeps the user unless it names another or null", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    for (const [edit, outcome, user_id] of [
      [{ user_id: "ann" }, "created", "ann"],
      [{}, "unchanged", "ann"],
      [{ text: "new", user_id: undefined }, "changed", "ann"],
      [{ user_id: null }, "changed", null],
      [{}, "unchanged", null],
      [{ user_id: "bob" }, "changed", "bob"],
      [{ paused: true }, "changed", "bob"],
    ]) {
      expect(await outbox.schedule(app.db, "s", { ...daily, ...edit })).toEqual({ outcome });
      expect(await outbox.schedules()).toMatchObject([{ user_id }]);
    }
    expect(await outbox.purge({ user_id: "bob" })).toMatchObject({ schedules: 1 });
  });

  test("an entry of the list is unchanged when it is stored again", async () => {
    await using app = await application(engine);
    // A handler gets this schema's output, which would not be a valid input.
    const toCount = ({ n = "" }) =>
      typeof n === "string" ? { value: { n: n.length } } : { issues: [{ message: "no text" }] };
    const outbox = app.outbox({
      digest: { body: schemaOf(toCount) },
      poll: { deliver_to: "api", expires_in: "2h", retry_for: "1d" },
    });
    const body = { z: null, 2: [1.5e300, {}], at: new Date(0), n: "é\0\ud800".repeat(20_000) };
    for (const [at, options] of [
      daily,
      { ...daily, cron: "5/15 9 * JANUARY monday", timezone: "Asia/Tokyo", paused: true },
      { ...daily, cron: "@weekly", missed: "skip", replace: true, expires_in: "1.5 weeks" },
      { ...daily, to: "me", ordering_key: "o", user_id: "7", text: "hi", body },
      { kind: "poll", every: "90500ms", timezone: "Asia/Tokyo" },
      { kind: "poll", every: "1d", deliver_to: "poll", expires_in: "1s" },
    ].entries())
      await outbox.schedule(app.db, `s${at}`, { ...options, tenant_id: at < 2 ? null : "acme" });

    const entries = await outbox.schedules();
    const ofTenant = await outbox.forTenant("acme").schedules();
    for (const entry of [...entries, ...JSON.parse(JSON.stringify(entries)), ...ofTenant])
      expect(await outbox.schedule(app.db, entry.name, entry)).toEqual({ outcome: "unchanged" });
    const timeless = (all) => all.map((entry) => ({ ...entry, next_at: 0, due_at: 0 }));
    expect(timeless(await outbox.schedules())).toEqual(timeless(entries));
  });

  test("an entry keeps its attempt limit, unless the client declares another", async () => {
    await using app = await application(engine);
    const declaring = app.outbox({ once: { max_attempts: 1 }, long: { retry_for: "1d" } });
    for (const kind of ["once", "long"] as const)
      await declaring.schedule(app.db, kind, { kind, every: "1h" });

    for (const admin of [app.outbox(), app.outbox({ once: {}, long: {} })])
      for (const entry of await admin.schedules())
        expect(await admin.schedule(app.db, entry.name, entry)).toEqual({ outcome: "unchanged" });

    const [entry] = await declaring.schedules({ name: "once" });
    await app.outbox({ once: { max_attempts: 3 } }).schedule(app.db, "once", entry);
    expect((await declaring.schedules({ name: "once" }))[0]?.attempt_limit).toEqual({
      max_attempts: 3,
      retry_limit: "count",
    });
  });

  test("an entry of the list can be paused, edited and copied", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const options = { ...daily, body: { n: 1 }, timezone: "Asia/Tokyo", user_id: "7" };
    await outbox.schedule(app.db, "s", { ...options, expires_in: "1h" });
    const [entry] = await outbox.schedules();

    const state = { created_at: 1, last_at: 2, due_at: 3, error: "locked" };
    await outbox.schedule(app.db, "s", { ...entry, ...state, paused: true });
    await outbox.schedule(app.db, "t", { ...entry, to: "me", cron: null, every: "1h" });
    const unset = Object.fromEntries([...Object.keys(entry), "text", "to"].map((it) => [it, null]));
    await outbox.schedule(app.db, "u", { ...unset, ...daily });

    expect(await outbox.schedules()).toMatchObject([
      { ...options, paused: true, created_at: entry.created_at, last_at: null, error: null },
      { name: "t", deliver_to: "me", every: "1h", expires_in: "1h", user_id: "7", paused: false },
      { name: "u", deliver_to: "digest", timezone: "UTC", body: {}, missed: "latest" },
    ]);
    for (const pasued of [true, null])
      expect(await errorOf(() => outbox.schedule(app.db, "s", { ...entry, pasued }))).toContain(
        'unknown key "pasued"',
      );
  });

  test("a mistake is refused when it is written, and nothing is stored", async () => {
    await using app = await application(engine);
    const outbox = app.outbox({ digest: { body: schemaOf(needsUser) } });
    const valid = { ...daily, body: { user: 7 } };
    for (const [name, options, why] of [
      ["s", daily, "invalid JSON body for kind digest: needs a user"],
      ["s", { ...valid, kind: "diggest" }, 'unknown kind "diggest"'],
      ["s", { ...valid, cron: "0 9 31 2 *" }, "never fires"],
      ["s", { ...valid, every: "1h" }, "both cron and every"],
      ["s", { ...valid, timezone: "Berlin" }, 'unknown time zone "Berlin"'],
      ["s", { ...valid, cron: undefined, every: "1d", timezone: "Europe/London" }, "use cron"],
      ["s", { ...valid, pattern: "* * * * *" }, 'unknown key "pattern"'],
      ["s", { name: "digest", cron: "@daily" }, 'unknown key "name"'],
      ["s", { ...valid, kind: null }, "kind must be a string"],
      ["s", { ...valid, cron: null }, "needs cron or every"],
      ["s", null, "must be an object"],
      ["s", { ...valid, tenant_id: 7 }, "tenant_id must be a string"],
      ["s", undefined, "must be an object"],
      ["é".repeat(101), valid, "has 202 bytes; the limit is 200"],
      ["", valid, "is empty"],
      ["a\0", valid, "NUL"],
      [7, valid, "must be a string"],
    ])
      expect(await errorOf(() => outbox.schedule(app.db, name, options))).toContain(why);
    expect(await errorOf(() => outbox.unschedule(app.db, undefined))).toContain("must be a string");
    expect(await outbox.schedules()).toEqual([]);

    const hourly = { ...valid, cron: undefined, every: "1h", timezone: "Asia/Kolkata" };
    expect(await errorOf(() => outbox.schedule(app.db, "é".repeat(100), hourly))).toBe("no error");
    const inUtc = { ...hourly, every: "1d", timezone: "Etc/UTC" };
    expect(await errorOf(() => outbox.schedule(app.db, "s", inUtc))).toBe("no error");
  });

  rareTest("a schedule that the database refuses stops no other, and fails no drain", async () => {
    await using app = await application(engine);
    await app.sql(
      engine === "sqlite"
        ? `CREATE TRIGGER refuses BEFORE INSERT ON dispatch_outbox WHEN NEW.deliver_to = 'bad'
           BEGIN SELECT RAISE(ABORT, 'not today'); END`
        : `ALTER TABLE ${app.schema}.dispatch_outbox ADD CHECK (deliver_to <> 'bad')`,
    );
    const outbox = app.outbox();
    for (const to of ["bad", "good"])
      await outbox.schedule(app.db, to, { kind: "poll", every: "1s", to });

    const [seen, errors] = [[], []];
    const on_event = (event) => void (event.type === "error" && errors.push(String(event.error)));
    const poll = ({ schedule }) => seen.push(schedule);
    await until(() => outbox.drain({ poll }, { on_event }).then(() => seen.length >= 2));
    expect(new Set(seen)).toEqual(new Set(["good"]));
    expect(errors).toEqual([expect.stringContaining('cannot run stored schedule "bad"')]);
  });

  rareTest("a worker whose slots are full keeps firing", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const [started, gate] = [Promise.withResolvers(), Promise.withResolvers()];
    await outbox.enqueue(app.db, "poll", {});
    const poll = () => (started.resolve(), gate.promise);
    const worker = outbox.work({ poll }, { concurrency: 1 });
    await started.promise;
    await outbox.schedule(app.db, "s", { kind: "poll", every: "1s" });
    await until(async () => (await outbox.list({ status: "pending" })).length >= 2);

    expect(await outbox.unschedule(app.db, "s")).toBe(true);
    gate.resolve();
    expect(await worker.stop()).toMatchObject({ attempted: 1 });
    expect(await outbox.list({ status: "pending" })).toEqual([]);
  });

  rareTest("skip_waits does not chase a schedule", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    await outbox.schedule(app.db, "s", { kind: "poll", every: "1s" });
    await until(async () => (await outbox.schedules())[0].due_at !== null);
    const counts = await outbox.drain({ poll: () => sleep(1_100) }, { skip_waits: true });
    expect(counts).toMatchObject({ delivered: 1 });
  });
});

test("on SQLite, an unchanged schedule needs no write lock, and the calls are synchronous", async () => {
  await using app = await application("sqlite");
  const outbox = app.outbox({ digest: {} });
  expect(outbox.schedule(app.db, "s", { ...daily, user_id: "7" })).toEqual({ outcome: "created" });
  await app.sql("PRAGMA query_only = ON");
  expect(outbox.schedule(app.db, "s", { ...daily, timezone: "UTC", paused: false })).toEqual({
    outcome: "unchanged",
  });
  await app.sql("PRAGMA query_only = OFF");
  expect(outbox.unschedule(app.db, "s")).toBe(true);
});

test("on SQLite, the kind and the user also stay in an asynchronous transaction", async () => {
  await using app = await application("sqlite");
  const outbox = app.outbox();
  const prisma = {
    $queryRawUnsafe: async (sql, ...values) => {
      const statement = app.db.prepare(sql);
      return statement.reader === false ? (statement.run(...values), []) : statement.all(...values);
    },
  };

  await app.sql("BEGIN");
  await outbox.schedule(prisma, "s", { ...daily, user_id: "7" });
  const sync = { ...daily, kind: "sync" };
  expect(await errorOf(() => outbox.schedule(prisma, "s", sync))).toMatch(/another kind$/);
  expect(await outbox.schedule(prisma, "s", daily)).toEqual({ outcome: "unchanged" });
  await outbox.schedule(prisma, "s", { ...daily, paused: true });
  await app.sql("COMMIT");
  expect(await outbox.schedules()).toMatchObject([{ kind: "digest", user_id: "7", paused: true }]);
});

rareTest("on PostgreSQL, a slow validation stores nothing after a rollback", async () => {
  await using app = await application("postgres");
  const validated = Promise.withResolvers();
  const outbox = app.outbox({ digest: { body: schemaOf(() => validated.promise) } });
  await app.sql("BEGIN");
  const stored = errorOf(() => outbox.schedule(app.db, "s", daily));
  await app.sql("ROLLBACK");
  validated.resolve({ value: {} });
  expect(await stored).toContain("the transaction ended");
  expect(await outbox.schedules()).toEqual([]);
});
