/** Stored schedules beside an application's open transactions, and under each role. */
import { describe, expect } from "bun:test";
import { grant } from "../../src/store/postgres/grants.ts";
import { until } from "../fixtures/library.ts";
import { asUser } from "../fixtures/postgres/connecting.ts";
import { freshRole, Session } from "../fixtures/postgres/database.ts";
import { Cron, own } from "../fixtures/store/cron.ts";
import { schedulesOf } from "../fixtures/store/stored_schedules.ts";
import { rareTest, test } from "../support/matrix.ts";
import { PostgresWorld } from "../support/postgres_world.ts";
import { FAILED } from "../support/world.ts";

const HOURLY = { every: "1h" };
const SLOW_RETRY = { ...FAILED, retryAfterMs: 86_400_000 };

/** Returns the schedules whose messages a run has attempted. A lock that it waits for fails it. */
async function fired(world: PostgresWorld, seconds: number, answer?: object): Promise<string[]> {
  await world.advanceClock(seconds);
  const cron = new Cron(world, own("default"));
  cron.answers["k"] = answer;
  await cron.run();
  return cron.sent.map((row) => String(row.schedule_run_id).replace(/@.*/, "")).toSorted();
}

const reasons = async (world: PostgresWorld): Promise<string[]> =>
  (await world.sql("SELECT reason_code FROM dispatch_outbox ORDER BY seq")).map((row) =>
    row.reason_code.replace(/.*\./, ""),
  );

describe("an open transaction", () => {
  test("that repeats a schedule has written and locked nothing", async () => {
    await using world = await PostgresWorld.open();
    await schedulesOf(world).store("s", { ...HOURLY, user_id: "7" }, { reserves: "assumed" });
    await schedulesOf(world).store("t", { ...HOURLY, kind: "t" }, { reserves: "confirmed" });
    const tx = await world.begin();
    await tx.run("SET TRANSACTION READ ONLY");
    await schedulesOf(world, tx).store("s", HOURLY, { reserves: "assumed" });
    await schedulesOf(world, tx).store("t", { ...HOURLY, kind: "t" }, { reserves: "confirmed" });
    expect(await tx.value("SELECT pg_current_xact_id_if_assigned()::text")).toBeNull();
  });

  test.each([
    ["an edit", (it) => it.store("a", { ...HOURLY, text: "new" }), "COMMIT", ["a"]],
    ["a removal", (it) => it.remove("a"), "COMMIT", []],
    ["a removal", (it) => it.remove("a"), "ROLLBACK", ["a"]],
  ])("with %s delays only that schedule, until its %#", async (_, change, end, later) => {
    await using world = await PostgresWorld.open();
    for (const name of ["a", "b"]) await schedulesOf(world).store(name, HOURLY);
    const tx = await world.begin();
    await change(schedulesOf(world, tx));
    expect(await fired(world, 3_600)).toEqual(["b"]);
    await tx.run(end);
    expect(await fired(world, 1)).toEqual(later);
    expect(await fired(world, 1)).toEqual([]);
  });

  test.each([
    ["ordering key", `SELECT outbox.lock_keys('{a}')`],
    ["last message", `SELECT FROM outbox.dispatch_outbox WHERE ordering_key = 'a' FOR UPDATE`],
  ])("that has locked its %s delays only that schedule", async (_, lock) => {
    await using world = await PostgresWorld.open();
    for (const name of ["a", "b"])
      await schedulesOf(world).store(name, { ...HOURLY, ordering_key: name, replace: true });
    await fired(world, 3_600);
    const tx = await world.begin();
    await tx.run(lock);
    expect(await fired(world, 3_600)).toEqual(["b"]);
    const errors = async () => (await world.store.storedSchedules({ limit: 1 }))[0].error;
    expect(await errors()).toBeNull();
    expect(await fired(world, 300)).toEqual([]);
    expect(await errors()).toContain("an open transaction has locked");
    await tx.run("COMMIT");
    expect(await fired(world, 1)).toEqual(["a"]);
  });

  /** Makes a second call wait for a transaction, and returns its outcome after the commit. */
  async function behind(world: PostgresWorld, first: (it) => Promise<unknown>, options: object) {
    const [one, other] = [await world.begin(), await world.begin()];
    const pid = await other.value<number>("SELECT pg_backend_pid()");
    await first(schedulesOf(world, one));
    const outcome = schedulesOf(world, other).store("s", options);
    await until(() => world.db.value(`SELECT pg_blocking_pids(${pid}) <> '{}'`));
    await one.run("COMMIT");
    return outcome.finally(() => other.run("COMMIT"));
  }

  test("that takes a name makes a waiting call of another kind fail", async () => {
    await using world = await PostgresWorld.open();
    const sync = { ...HOURLY, kind: "sync" };
    expect(await behind(world, (it) => it.store("s", HOURLY), sync)).toBe("other kind");

    const replace = (it) => it.remove("s").then(() => it.store("s", sync));
    expect(await behind(world, replace, { every: "2h" })).toBe("other kind");
    expect(await world.store.storedSchedule("s")).toMatchObject({ kind: "sync", revision: 1 });
  });

  test("that changes the user keeps it against a waiting edit that omits the user", async () => {
    await using world = await PostgresWorld.open();
    await schedulesOf(world).store("s", { ...HOURLY, user_id: "ann" });
    const toBob = (it) => it.store("s", { ...HOURLY, user_id: "bob" });
    expect(await behind(world, toBob, { every: "2h" })).toBe("changed");
    expect(await world.store.storedSchedule("s")).toMatchObject({ user_id: "bob" });
  });

  rareTest("that has locked more than a batch does not keep a runner from the others", async () => {
    await using world = await PostgresWorld.open();
    for (let n = 0; n < 250; n++) await schedulesOf(world).store(`s${n}`, HOURLY);
    await world.advanceClock(1);
    await schedulesOf(world).store("free", HOURLY);
    const tx = await world.begin();
    await tx.run(`SELECT FROM outbox.dispatch_stored_schedules WHERE name <> 'free' FOR UPDATE`);
    expect(await fired(world, 3_600)).toEqual(["free"]);
    await tx.run("COMMIT");
    expect(await fired(world, 1)).toHaveLength(250);
  });

  describe.each(["REPEATABLE READ", "SERIALIZABLE"])("under %s", (level) => {
    async function withSnapshot(world: PostgresWorld) {
      const tx = await world.begin();
      await tx.run(`SET TRANSACTION ISOLATION LEVEL ${level}`);
      await tx.run("SELECT FROM outbox.dispatch_stored_schedules");
      return tx;
    }

    test("can edit a schedule that has fired since its snapshot", async () => {
      await using world = await PostgresWorld.open();
      await schedulesOf(world).store("s", HOURLY);
      const tx = await withSnapshot(world);
      expect(await fired(world, 3_600)).toEqual(["s"]);
      expect(await schedulesOf(world, tx).store("s", { every: "30m" })).toBe("changed");
      await tx.run("COMMIT");
      expect(await fired(world, 1)).toEqual([]);
      expect(await fired(world, 1_800)).toEqual(["s"]);
    });

    test.each([false, true])("can remove it, and a runner cancels the rest", async (replace) => {
      await using world = await PostgresWorld.open();
      await schedulesOf(world).store("s", { ...HOURLY, replace });
      await fired(world, 3_600, SLOW_RETRY);
      const tx = await withSnapshot(world);
      await fired(world, 3_600, SLOW_RETRY);
      expect(await schedulesOf(world, tx).remove("s")).toBe(true);
      await tx.run("COMMIT");

      expect(await fired(world, 86_400)).toEqual([]);
      expect(await reasons(world)).toEqual([replace ? "replaced" : "cancelled", "cancelled"]);
      expect(await world.count("dispatch_stored_positions")).toBe(0);
    });
  });
});

describe("roles", () => {
  async function start() {
    const world = await PostgresWorld.open(undefined, { isShared: false });
    const sessions = new AsyncDisposableStack();
    const roleWith = async (right) => {
      const name = await freshRole();
      await grant(world.client, name, right);
      const address = asUser(name, world.path);
      return { name, address, ...schedulesOf(world, sessions.use(new Session(address))) };
    };
    const dispose = () => sessions.disposeAsync().then(() => world[Symbol.asyncDispose]());
    return { world, roleWith, [Symbol.asyncDispose]: dispose };
  }

  /** Runs once as a role, and returns what has arrived. */
  async function runAs(world: PostgresWorld, address: string): Promise<number[]> {
    const store = await world.connect(address);
    return new Cron(Object.create(world, { store: { value: store } }), own("default")).run();
  }

  test("enqueue changes its own schedules, look lists them, and run fires them", async () => {
    await using it = await start();
    const { world, roleWith } = it;
    const [shop, blog] = [await roleWith("enqueue"), await roleWith("enqueue")];
    const [look, run] = [await roleWith("look"), await roleWith("run")];

    expect(await shop.store("s", HOURLY, { reserves: "confirmed" })).toBe("created");
    expect(await world.count("dispatch_handler_kinds")).toBe(0);
    for (const refused of [blog.store("s", { every: "2h" }), blog.remove("s")].map((it) =>
      it.catch(String),
    ))
      expect(await refused).toContain("a schedule that another role stored");
    expect(await look.remove("s").catch(String)).toContain("permission denied");
    const list = async ({ address }) =>
      (await world.connect(address)).storedSchedules({ limit: 9 });
    expect(await list(look)).toMatchObject([{ name: "s" }]);
    expect(await list(blog).catch(String)).toContain("permission denied");

    await world.advanceClock(3_600);
    expect(await runAs(world, run.address)).toEqual([1]);
    expect(await run.store("s", { every: "2h" })).toBe("changed");
    expect(await shop.remove("s")).toBe(true);
  });

  rareTest("the members of a group share its schedules, and any may repeat one", async () => {
    await using it = await start();
    const { world } = it;
    const [group, other] = [await it.roleWith("enqueue"), await it.roleWith("enqueue")];
    const asMember = async (change) => {
      const login = await freshRole();
      await world.db.run(`GRANT ${group.name} TO ${login}`);
      await using session = new Session(asUser(login, world.path));
      return await change(schedulesOf(world, session));
    };

    expect(await asMember((as) => as.store("s", HOURLY))).toBe("created");
    expect(await other.store("s", HOURLY)).toBe("unchanged");
    expect(await other.remove("s").catch(String)).toContain("another role");
    expect(await asMember((as) => as.store("s", { every: "2h" }))).toBe("changed");
    expect(await asMember((as) => as.remove("s"))).toBe(true);

    await schedulesOf(world).store("seeded", HOURLY);
    expect(await asMember((as) => as.remove("seeded")).catch(String)).toContain("another role");
  });

  rareTest.each([
    "ALL ON outbox.dispatch_stored_schedules, outbox.dispatch_stored_positions",
    "ALL ON outbox.dispatch_stored_schedules",
    "INSERT, UPDATE, DELETE ON outbox.dispatch_stored_schedules, outbox.dispatch_stored_positions",
    "ALL ON FUNCTION outbox.stored_kinds",
    "ALL ON FUNCTION outbox.advance_stored_schedules",
  ])("one without %s keeps delivering, and leaves the schedules alone", async (privileges) => {
    await using it = await start();
    const { world } = it;
    const older = await it.roleWith("run");
    await world.db.run(`REVOKE ${privileges} FROM ${older.name}, PUBLIC`);
    await schedulesOf(world).store("s", HOURLY);
    await world.enqueue();
    await world.advanceClock(3_600);
    expect(await runAs(world, older.address)).toEqual([1]);
    expect(await fired(world, 1)).toEqual(["s"]);
  });
});
