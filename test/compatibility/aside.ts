/** Part of `npm run test:upgrade`: release 0.4.0 beside lanes that this one has set aside. */
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { join } from "node:path";
import { BINARY } from "../support/home.ts";
import { sh, Workstation } from "../support/workstation.ts";
import { freshSchema } from "../fixtures/postgres/database.ts";
import { times } from "../fixtures/store/guards.ts";
import { buildRelease, runWith, succeed } from "./releases.ts";

const TENANTS = times(20, (n) => `t${n + 10}`);

export function asideOn(engine: string): void {
  test.each([
    ["a circuit", "the old runner alone"],
    ["a circuit", "the new runner"],
    ["a pace", "the old runner alone"],
    ["a pace", "both runners"],
  ])("after %s and commands of the old release, all is sent once by %s", async (block, runner) => {
    await using schema = engine === "SQLite" ? null : await freshSchema();
    using place = new Workstation();
    const database = schema?.address ?? place.file("aside.db");
    const configure = (wait: string): void => {
      const notify_template = sh('test -e "$HOME/up" && echo "$1" >> "$HOME/log"');
      const hook = {
        notify_template,
        per_destination: 1,
        ...(block === "a pace" && { pace: wait }),
      };
      const circuit = { failures: block === "a pace" ? 9 : 1, cooldown: wait };
      place.settings({ database, dispatch: { circuit, routes: { hook } } });
    };
    const asleep = async (): Promise<number> => {
      const sql = "SELECT count(*) AS n FROM outbox.dispatch_aside_lanes WHERE wakes_at > 0";
      if (schema !== null) return schema.db.value(sql);
      using db = new Database(database, { readonly: true });
      db.run("PRAGMA busy_timeout = 5000");
      return db.query<{ n: number }, []>(sql.replace("outbox.", "")).get()?.n ?? 0;
    };
    const old = runWith(join(await buildRelease("d43e6a65"), "dist/outbox"), place);
    const current = runWith(BINARY, place);
    const enqueueAll = async (): Promise<void> => {
      for (const to of TENANTS)
        await succeed(old, `enqueue --kind hook --to ${to} --max-attempts 1`);
    };
    configure("1h");
    await enqueueAll();
    await current(["run", "--once"]);
    await enqueueAll();
    {
      await using killed = Bun.spawn([BINARY, "run"], { env: place.env(), stderr: "ignore" });
      while ((await asleep()) < TENANTS.length) await Bun.sleep(50);
      killed.kill("SIGKILL");
    }

    await place.sh("touch up");
    const runners = { "the old runner alone": [old], "the new runner": [current] }[runner];
    const run = () =>
      Promise.all((runners ?? [old, current]).map((each) => succeed(each, "run --once")));
    await succeed(old, "enqueue --kind hook --to t15b");
    if (block === "a circuit") {
      await succeed(old, "resume --to t10");
      await run();
      expect(place.lines("log")).toHaveLength(2);
    }
    for (const line of ["cancel 30", "retry 30", "migrate"]) await succeed(old, line);
    configure("1ms");
    await run();
    expect(place.lines("log")).toHaveLength(TENANTS.length + 1);
    expect(JSON.parse(await succeed(old, "stats --json")).depth).toBe(0);
  });
}
