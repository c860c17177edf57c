/** An application's trigger that no longer fits its tables is not mistaken for damage to ours. */
import { describe, expect } from "bun:test";
import { application, errorOf } from "../fixtures/library.ts";
import { rareTest, testMatrix } from "../support/matrix.ts";
import { refusal } from "../store/refusal.ts";

type App = Awaited<ReturnType<typeof application>>;

const trigger = (body: string, name = "app"): string =>
  `CREATE TRIGGER ${name} AFTER INSERT ON dispatch_outbox BEGIN ${body}; END`;

/** Returns the errors of the command line and of the library for an enqueue. */
async function errorsOf(app: App): Promise<string[]> {
  const { code, stderr } = await app.cli("enqueue", "--kind", "k", "--to", "me");
  expect(code).toBe(74);
  const library = await refusal(() => app.outbox().enqueue(app.db, "k", {}));
  expect(library).toStartWith("io: ");
  return [stderr, library];
}

describe("SQLite", () => {
  const TABLES = `CREATE TABLE orders (id); CREATE TABLE dispatch_log (id NOT NULL);
    CREATE TABLE users (status); CREATE TABLE "Order Log" (id);
    CREATE TRIGGER unrelated AFTER INSERT ON users BEGIN SELECT NEW.status; END`;

  testMatrix(1, [
    [trigger("UPDATE orders SET status = 'sent'"), /trigger app .*table orders .*: status/],
    [trigger("INSERT INTO orders (note) VALUES (1)"), /trigger app .*orders has no column/],
    [trigger("INSERT INTO orders (status) VALUES (1)"), /orders has no column named status/],
    [trigger("INSERT INTO dispatch_log (kind) VALUES (1)"), /dispatch_log has no column/],
    [trigger("INSERT INTO dispatch_log VALUES (NULL)"), /custom trigger.*dispatch_log\.id/],
    [trigger("SELECT orders.status FROM orders"), /table orders .*orders\.status/],
    [trigger("SELECT o.kind FROM ORDERS o"), /table orders .*o\.kind/],
    [trigger('UPDATE "order log" SET Status = 1'), /table Order Log .*Status/],
    [trigger("SELECT NEW.note"), /trigger app on dispatch_outbox.*NEW\.note/],
    [trigger("DELETE FROM status"), /trigger app .*no such table: main\.status/],
    [trigger("DELETE FROM dispatch_gone"), /trigger app .*main\.dispatch_gone/],
    [trigger("INSERT INTO orders VALUES (1, 2)"), /trigger app .*orders has 1 columns/],
    [trigger("INSERT INTO orders (id) VALUES (1, 2)"), /table orders .*2 values for 1/],
    [trigger("INSERT INTO admin_events (kind) VALUES (1)"), /trigger app .*no column named kind/],
    [
      `CREATE VIEW open_orders AS SELECT status FROM orders;
         ${trigger("SELECT * FROM open_orders")}`,
      /in view open_orders, .*table orders .*: status/,
    ],
    [
      `CREATE TRIGGER second AFTER INSERT ON orders BEGIN SELECT NEW.status; END;
         ${trigger("DELETE FROM dispatch_log", "fine")}; ${trigger("INSERT INTO orders VALUES (1)")}`,
      /failed in trigger second on orders, [^,]*\(no such column: NEW\.status/,
    ],
    [
      `ALTER TABLE dispatch_outbox ADD COLUMN shop TEXT; ${trigger("UPDATE orders SET status = 1")}`,
      /trigger app .*table orders/,
    ],
  ])("the error names the application's code: %s", async (sql, named) => {
    await using app = await application("sqlite");
    await app.sql(`${TABLES}; ${sql}`);
    for (const error of await errorsOf(app)) {
      expect(error).toMatch(named);
      expect(error).not.toMatch(/restore|bug|unrelated/);
    }
  });

  rareTest(
    "a temporary trigger in an open transaction is named, and the transaction goes on",
    async () => {
      await using app = await application("memory");
      const sql = trigger("UPDATE orders SET status = 1").replace("TRIGGER", "TEMP TRIGGER");
      await app.sql(`BEGIN; CREATE TABLE orders (id); ${sql}`);
      expect(await refusal(() => app.outbox().enqueue(app.db, "k", {}))).toContain("table orders");
      await app.sql("INSERT INTO orders VALUES (1); COMMIT");
    },
  );

  rareTest("an ORM's error about a table that resembles ours is passed on", async () => {
    await using app = await application("sqlite");
    await app.sql(trigger("DELETE FROM dispatch_log"));
    const prisma = {
      $queryRawUnsafe: async (sql: string, ...values: string[]) => app.db.query(sql).all(...values),
    };
    const error = await errorOf(() => app.outbox().enqueue(prisma as never, "k", {}));
    expect(error).toContain("no such table: main.dispatch_log");
  });

  rareTest("a trigger behind a foreign key is named", async () => {
    await using app = await application("sqlite");
    await app.sql(`CREATE TABLE links (seq REFERENCES dispatch_outbox (seq) ON DELETE CASCADE);
      CREATE TRIGGER app AFTER DELETE ON links BEGIN SELECT OLD.status; END`);
    await app.outbox().enqueue(app.db, "k", {});
    expect((await app.cli("purge", "1")).stderr).toContain("trigger app on links");
  });

  rareTest.each([
    "DROP TABLE status_transitions",
    "ALTER TABLE dispatch_outbox RENAME COLUMN holder TO owner",
    "DROP TABLE status_transitions; CREATE TABLE status_transitions (id)",
  ])("damage to our tables still asks for a restore: %s", async (damage) => {
    await using app = await application("sqlite");
    const uses = trigger("SELECT kind, dispatch_id FROM status_transitions, orders");
    await app.sql(`CREATE TABLE orders (kind); ${damage}; ${uses}`);
    for (const error of await errorsOf(app))
      expect(error).toMatch(/invalid outbox.*restore a backup/);
  });
});

describe("PostgreSQL", () => {
  /** Runs the test with a trigger whose function, in the schema `APP`, has this statement. */
  async function withTrigger(body: string, check: (app: App) => Promise<void>): Promise<void> {
    await using app = await application("postgres");
    const own = `${app.schema}_app`;
    const statement = body.replace("APP", own).replace("OURS", String(app.schema));
    await app.sql(`CREATE SCHEMA ${own}; CREATE TABLE ${own}.orders (id int);
      CREATE FUNCTION ${own}.note() RETURNS trigger LANGUAGE plpgsql
        AS $$ BEGIN ${statement}; RETURN NEW; END $$;
      CREATE TRIGGER app AFTER INSERT ON ${app.schema}.dispatch_outbox
        FOR EACH ROW EXECUTE FUNCTION ${own}.note()`);
    try {
      await check(app);
    } finally {
      await app.sql(`DROP SCHEMA ${own} CASCADE`);
    }
  }

  testMatrix(1, [
    ["UPDATE APP.orders SET status = 1", "42703"],
    ["DELETE FROM APP.dispatch_log", "42P01"],
    ["DELETE FROM orders", "42P01"],
    ["PERFORM NEW.note", "42703"],
    ["PERFORM APP.gone()", "42883"],
  ])("the error names the application's function: %s", (body, state) =>
    withTrigger(body, async (app) => {
      const { code, stderr } = await app.cli("enqueue", "--kind", "k", "--to", "me");
      expect(code).toBe(74);
      expect(stderr).toContain(`custom function ${app.schema}_app.note (`);
      expect(stderr).not.toContain("restore");

      const error = await app
        .outbox()
        .enqueue(app.db, "k", {})
        .catch((thrown) => thrown);
      expect(error).toMatchObject({ code: state });
    }),
  );

  const BROKEN = "BEGIN DELETE FROM dropped; RETURN NEW; END";
  const plpgsql = (name: string, body = BROKEN): string =>
    `CREATE FUNCTION APP.${name}() RETURNS trigger LANGUAGE plpgsql SET search_path = APP
       AS $f$ ${body} $f$;
     CREATE TRIGGER app AFTER INSERT ON OURS.dispatch_outbox
       FOR EACH ROW EXECUTE FUNCTION APP.${name}()`;

  /** Returns an application that has run this SQL, in which `APP` and `OURS` are the schemas. */
  async function applicationWith(sql: string) {
    const app = await application("postgres");
    const own = `${app.schema}_app`;
    const run = (text: string) =>
      app.sql(text.replaceAll("APP", own).replaceAll("OURS", String(app.schema)));
    await run(`CREATE SCHEMA APP; ${sql}`);
    return {
      ...app,
      run,
      async [Symbol.asyncDispose]() {
        await run("DROP SCHEMA APP CASCADE");
        await app[Symbol.asyncDispose]();
      },
    };
  }

  testMatrix(1, [
    ["is in its search path", plpgsql("audit"), "audit"],
    ["needs quotes", plpgsql('"Audit (v1.2)"'), '"Audit (v1.2)"'],
    ["has the name of one of ours, which takes arguments", plpgsql("refuse"), "refuse"],
    [
      "fails in an expression",
      plpgsql("audit", "DECLARE n int; BEGIN n := outbox_gone(1); RETURN NEW; END"),
      "audit",
    ],
    [
      "fails in a DO block",
      plpgsql("audit", "BEGIN DO $$ BEGIN DELETE FROM dropped; END $$; RETURN NEW; END"),
      "audit",
    ],
    [
      "does not compile",
      `SET LOCAL check_function_bodies = off;
         ${plpgsql("audit", "DECLARE it dropped%ROWTYPE; BEGIN RETURN NEW; END")}`,
      "audit",
    ],
    [
      "is written in SQL",
      `SET LOCAL check_function_bodies = off;
         CREATE FUNCTION APP.is_known(text) RETURNS boolean LANGUAGE sql AS 'SELECT true FROM dropped';
         ${plpgsql("audit").replace("EXECUTE", "WHEN (APP.is_known(NEW.kind)) EXECUTE")}`,
      "is_known",
    ],
  ])("the error names a function without its schema if it %s", async (_, sql, name) => {
    await using app = await applicationWith(sql);
    const { code, stderr } = await app.cli("enqueue", "--kind", "k", "--to", "me");
    expect([code, stderr]).toEqual([74, expect.stringContaining(`custom function ${name} (`)]);
    expect(stderr).not.toContain("restore");

    const enqueue = app.outbox().enqueue(app.db, "k", {});
    expect(await enqueue.catch((thrown) => thrown.code)).toMatch(/^42/);
  });

  rareTest.each([
    ["PL/pgSQL", "plpgsql AS 'BEGIN DELETE FROM dropped; END'"],
    ["an expression", "plpgsql AS 'DECLARE n int; BEGIN n := gone(1); END'"],
    ["SQL", "sql AS 'DELETE FROM dropped'"],
  ])("our function is damaged, also if a trigger has it in its path: %s", async (_, definition) => {
    const caller = plpgsql("audit", "BEGIN PERFORM recount(); RETURN NEW; END");
    await using app = await applicationWith(`SET LOCAL check_function_bodies = off;
      ALTER FUNCTION OURS.recount RENAME TO intact;
      CREATE FUNCTION OURS.recount() RETURNS void LANGUAGE ${definition};
      ${caller.replace("search_path = APP", "search_path = OURS, APP")}`);

    const { stderr } = await app.cli("enqueue", "--kind", "k", "--to", "me");
    await app.run("DROP FUNCTION OURS.recount; ALTER FUNCTION OURS.intact RENAME TO recount");
    expect(stderr).toMatch(/invalid outbox schema \(.*(?:dropped|gone)[^]*restore the database/);
  });

  rareTest("if the error names no function, a trigger is suspected before a restore", async () => {
    await using app = await application("postgres");
    await app.sql(`CREATE TRIGGER app BEFORE INSERT ON ${app.schema}.dispatch_outbox FOR EACH ROW
      EXECUTE FUNCTION tsvector_update_trigger(gone, 'pg_catalog.simple', kind)`);
    const { stderr } = await app.cli("enqueue", "--kind", "k", "--to", "me");
    expect(stderr).toMatch(/custom triggers.*if there are none, restore/);
  });

  rareTest(
    "a missing table of ours asks for a restore, even if a trigger is the first to use it",
    () =>
      withTrigger("DELETE FROM OURS.dispatch_gone", async (app) => {
        const { stderr } = await app.cli("enqueue", "--kind", "k", "--to", "me");
        expect(stderr).toContain("restore the database");
      }),
  );
});

rareTest.each(["pg_catalog", "APP"])(
  "a trigger that fails for one message does not block the outcomes of others, with search_path = %s",
  async (path) => {
    await using app = await application("postgres");
    const config = app.write("outbox.yaml", `dispatch: { notify_template: ["true"] }`);
    for (const kind of ["bad", "good"]) await app.cli("enqueue", "--kind", kind, "--to", "me");
    await app.sql(`CREATE SCHEMA ${app.schema}_app;
    CREATE FUNCTION ${app.schema}_app.note() RETURNS trigger LANGUAGE plpgsql
      SET search_path = ${path.replace("APP", `${app.schema}_app`)}
      AS $$ BEGIN DELETE FROM dropped; RETURN NULL; END $$;
    CREATE TRIGGER app AFTER UPDATE ON ${app.schema}.dispatch_outbox FOR EACH ROW
      WHEN (NEW.kind = 'bad' AND NEW.status = 'delivered') EXECUTE FUNCTION ${app.schema}_app.note()`);

    const { code, stderr } = await app.cli("run", "--once", "--config", config);
    await app.sql(`DROP SCHEMA ${app.schema}_app CASCADE`);
    expect((await app.outbox().stats()).status).toMatchObject({ delivered: 1, delivering: 1 });
    expect([code, stderr]).toEqual([74, expect.stringContaining("custom function")]);
  },
  120_000,
);
