/**
 * `outbox move` of the built program from and to PostgreSQL, killed within its steps while a runner
 * sends from both databases: each message is sent once, and those of a key in their order.
 */
import { Database } from "bun:sqlite";
import { expect, setDefaultTimeout, test } from "bun:test";
import { sh, Workstation } from "../support/workstation.ts";
import { freshSchema } from "../fixtures/postgres/database.ts";

setDefaultTimeout(60_000);

interface Side extends AsyncDisposable {
  readonly path: string;
  /** The statement that keeps a move from committing its audit rows until a ROLLBACK. */
  readonly lock: string;
  sql(text: string): Promise<unknown[]>;
}

const SIDES = {
  async SQLite(place: Workstation): Promise<Side> {
    const path = place.database;
    await place.enqueue({});
    await place.runInProcess(["purge", "1"], { stdout: /./ });
    const db = new Database(path);
    db.run("PRAGMA busy_timeout = 30000");
    const sql = async (text: string): Promise<unknown[]> => db.query(text).all();
    return { path, lock: "BEGIN IMMEDIATE", sql, [Symbol.asyncDispose]: async () => db.close() };
  },
  async PostgreSQL(): Promise<Side> {
    const schema = await freshSchema();
    await schema.db.run(`SET search_path = ${schema.name}`);
    const lock = "BEGIN; LOCK admin_events IN SHARE MODE";
    return { ...schema, path: schema.address, lock, sql: (text) => schema.db.all(text) };
  },
};

async function untilRows(side: Side, from: string, atLeast: number): Promise<void> {
  while ((await side.sql(`SELECT 1 FROM ${from}`)).length < atLeast) await Bun.sleep(20);
}

test.each([
  ["SQLite", "PostgreSQL"],
  ["PostgreSQL", "SQLite"],
  ["PostgreSQL", "PostgreSQL"],
] as const)("a killed move from %s to %s sends each once and in order", async (from, into) => {
  using place = new Workstation();
  await using here = await SIDES[from](place);
  await using there = await SIDES[into](place);
  place.settings({
    database: here.path,
    sources: { team: there.path },
    dispatch: { notify_template: sh('echo "$1 $OUTBOX_DB" >> "$HOME/log"') },
  });
  const runner = place.background("run");
  const expected: string[] = [];
  for (const cut of ["set aside", "entered"]) {
    await place.runInProcess(["hold", "--all", "--source", "default"], {
      stdout: /./,
      stderr: /^/,
    });
    for (let at = 0; at < 3; at += 1) {
      const enqueue = ["enqueue", "--kind", "k", "--to", "d", "--ordering-key", "k"];
      const id = await place.runInProcess(enqueue, { stdout: /./, stderr: /^/ });
      expected.push(`${id.trim()} ${there.path}`);
    }
    await there.sql(there.lock);
    const move = place.background("move", "--all", "--into", "team");
    await untilRows(here, "dispatch_holds WHERE moving_to IS NOT NULL", 1);
    // From now on, only the move keeps the runner from sending them from here.
    await here.sql("DELETE FROM dispatch_holds WHERE moving_to IS NULL");
    if (cut === "entered") {
      await here.sql(here.lock);
      await there.sql("ROLLBACK");
      await untilRows(there, "dispatch_outbox", expected.length);
    }
    move.kill("SIGKILL");
    await move.exited;
    await (cut === "entered" ? here : there).sql("ROLLBACK");
    await place.run(["move", "--into", "team"], { stdout: /^3 messages moved to team\n$/ });
  }
  await untilRows(there, "dispatch_outbox WHERE status = 'delivered'", expected.length);
  runner.kill("SIGTERM");
  expect(await runner.exited).toBe(0);
  expect(place.lines("log")).toEqual(expected);
  expect(
    await here.sql("SELECT 1 FROM dispatch_outbox UNION SELECT 1 FROM dispatch_holds"),
  ).toEqual([]);
});
