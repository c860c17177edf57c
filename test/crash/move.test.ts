/**
 * `outbox move` of the built program, killed between its steps while runners send from both
 * databases: each message is sent once, and those of a key in their order.
 */
import { Database } from "bun:sqlite";
import { expect, setDefaultTimeout, test } from "bun:test";
import { breaches } from "../store/invariants.ts";
import { sh, until, Workstation } from "../support/workstation.ts";

setDefaultTimeout(60_000);

const MOVE = ["move", "--into", "shop"];
/** Where it is killed. Whoever holds a lock keeps it there for as long as needed. */
const CUTS = ["set aside", "entered", "set aside", "entered"] as const;
const EACH = 6;

test("a move that is killed between any steps loses nothing, repeats nothing, and keeps the order", async () => {
  using place = new Workstation();
  const shop = place.file("shop.db");
  place.settings({
    database: place.database,
    sources: { shop },
    dispatch: { notify_template: sh('echo "$1 $OUTBOX_DB" >> "$HOME/log"') },
  });
  await place.runInProcess(["enqueue", "--kind", "k", "--to", "d", "--source", "shop"], {
    stdout: /./,
  });
  await place.enqueue({});
  // These can only be sent from there.
  await place.runInProcess(["hold", "--to", "seat-2", "--source", "default"], {
    stdout: /./,
    stderr: /no recent message/,
  });
  const runner = place.background("run");
  using here = new Database(place.database, { readwrite: true, create: false });
  using there = new Database(shop, { readwrite: true, create: false });
  for (const db of [here, there]) db.run("PRAGMA busy_timeout = 10000");
  const counted = (db: Database, sql: string): number => db.query(sql).all().length;
  const beginMove = (): number => counted(here, "SELECT 1 FROM dispatch_moving");
  const entered = (): number => counted(there, "SELECT 1 FROM admin_events");

  for (const [round, cut] of CUTS.entries()) {
    await place.enqueue(
      ...Array.from({ length: EACH }, (_, at) => ({
        deliver_to: `seat-${2 - (at % 2)}`,
        ordering_key: `${round}-${at % 3}`,
      })),
    );
    const before = entered();
    there.run("BEGIN IMMEDIATE");
    const move = place.background(...MOVE, "--all");
    await until(() => beginMove() > 0);
    if (cut === "entered") {
      here.run("BEGIN IMMEDIATE");
      there.run("ROLLBACK");
      await until(() => entered() > before);
    }
    move.kill("SIGKILL");
    await move.exited;
    (cut === "entered" ? here : there).run("ROLLBACK");
    expect(beginMove()).toBeGreaterThan(0);
    await place.run(MOVE, { stdout: /^[1-9]\d* messages? moved to shop\n$/ });
  }
  await place.runInProcess(["resume", "--all", "--force"], { stdout: /./ });
  await until(() => place.lines("log").length >= CUTS.length * EACH + 2);
  runner.kill("SIGTERM");
  expect(await runner.exited).toBe(0);

  const log = place.lines("log").map((line) => line.split(" "));
  const sent = log.map(([id = ""]) => id);
  expect(new Set(sent).size).toBe(sent.length);
  expect(log.filter(([, path]) => path === shop).length).toBeGreaterThan(EACH);
  const keyed = [here, there].flatMap((db) =>
    db
      .query<{ id: string; ordering_key: string }, []>(
        "SELECT id, ordering_key FROM dispatch_outbox WHERE ordering_key IS NOT NULL",
      )
      .all(),
  );
  expect(keyed).toHaveLength(CUTS.length * EACH);
  for (const mates of Map.groupBy(keyed, ({ ordering_key: key }) => key).values()) {
    // Ids are ordered by time.
    const ids = mates.map(({ id }) => id).toSorted();
    expect(sent.filter((id) => ids.includes(id))).toEqual(ids);
  }
  for (const db of [here, there]) {
    expect(breaches(db, Date.now() / 1_000)).toEqual([]);
    expect(counted(db, "SELECT 1 FROM dispatch_moving")).toBe(0);
    expect(counted(db, "SELECT 1 FROM dispatch_holds")).toBe(0);
  }
});
