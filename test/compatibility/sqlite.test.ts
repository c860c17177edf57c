/** Replays what `record.ts` recorded from each release. It needs no git history. */
import { Database } from "bun:sqlite";
import { describe, expect, test } from "bun:test";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { hostClock } from "../../src/platform/host.ts";
import * as library from "../../src/index.ts";
import { inProcess } from "../support/in_process.ts";
import { Workstation } from "../support/workstation.ts";
import { Serving } from "../web/serving.ts";
import { fixtureOf, RELEASES, type Run } from "./releases.ts";
import { exportsOf, flagsOf, namesIn, type Recording, SETTINGS } from "./scenario.ts";

const PING = { kind: "k", deliver_to: "d" };
const CALLS: readonly (readonly [string, (db: Database) => unknown, unknown])[] = [
  ["get", (db) => library.get(db, 11)?.status, "delivering"],
  ["list", (db) => new Set(library.list(db).map(({ status }) => status)).size, 6],
  ["list by tenant", (db) => library.list(db, { tenant_id: "unknown" }), []],
  ["countPending", (db) => library.countPending(db), 6],
  ["enqueue", (db) => library.enqueue(db, { ...PING, dedup_key: "once" }).seq, 1],
  ["claim", (db) => library.enqueue(db, PING, { claim: true }).claim?.dispatch.seq, 12],
  ["revive", (db) => library.revive(db, ["s"], { reset_epoch: 4e9 })[0]?.seq, 12],
  ["ack", (db) => library.ack(db, 3, library.get(db, 3)?.ack_token ?? ""), "acked"],
  ["retry", (db) => library.retry(db, { status: "dead_letter" }).changed, 1],
  ["cancel", (db) => library.cancel(db, { deliver_to: "behind" }).changed, 1],
  ["purge", (db) => library.purge(db, { status: "delivered" }).changed, 1],
  ["inbox.begin", (db) => library.inbox.begin(db, "new", 1).outcome, "begun"],
];

function missing(recorded: string, present: readonly string[]): string[] {
  return recorded.split(" ").filter((name) => name !== "" && !present.includes(name));
}

describe.each([...RELEASES])("release %s", (release) => {
  const recording = JSON.parse(
    readFileSync(fixtureOf(release, "interface.json"), "utf8"),
  ) as Recording;

  function workstation(): Workstation {
    const place = new Workstation().settings(SETTINGS);
    mkdirSync(dirname(place.database), { recursive: true, mode: 0o700 });
    writeFileSync(place.database, readFileSync(fixtureOf(release, "outbox.db")), { mode: 0o600 });
    return place;
  }

  function runIn(place: Workstation): Run {
    const ageS = hostClock.now() - recording.at;
    const clock = { ...hostClock, now: () => hostClock.now() - ageS };
    return (args) => inProcess(args, { cwd: place.home, env: place.env(), clock });
  }

  test.each(Object.entries(recording.outputs))(
    "%s works as the first command, and prints every name that it did",
    async (line, { code, names }) => {
      using place = workstation();
      const result = await runIn(place)(line.split(" "));
      expect(result).toMatchObject({ code });
      expect(missing(names, namesIn(result.stdout))).toEqual([]);
    },
  );

  test.each(CALLS)("%s works as the first library call", (_, call, expected) => {
    using place = workstation();
    using db = new Database(place.database);
    expect(call(db)).toEqual(expected);
  });

  test("the migration remembers a runner, also without its record", () => {
    using place = workstation();
    using db = new Database(place.database);
    if (db.query("SELECT 1 FROM sqlite_schema WHERE name = 'dispatch_runners'").get())
      db.run("DELETE FROM dispatch_runners");
    library.install(db);
    expect(db.query("SELECT had_runner FROM dispatch_figures").get()).toEqual({ had_runner: 1 });
  });

  test("the library reads from a read-only handle", () => {
    using place = workstation();
    using db = new Database(place.database, { readonly: true });
    for (const [, call, expected] of CALLS.slice(0, 4)) expect(call(db)).toEqual(expected);
  });

  test("a migration that the application rolls back is repeated by the next call", () => {
    using place = workstation();
    using db = new Database(place.database);
    db.run("BEGIN");
    library.enqueue(db, PING);
    db.run("ROLLBACK");
    expect(library.enqueue(db, PING).seq).toBe(12);
  });

  test("every flag, export and web route still exists", async () => {
    using place = workstation();
    const common = await flagsOf(runIn(place), "");
    for (const [command, flags] of Object.entries(recording.flags)) {
      const present = common.concat(await flagsOf(runIn(place), command));
      expect([command, missing(flags, present)]).toEqual([command, []]);
    }
    expect(missing(recording.exports, exportsOf(library))).toEqual([]);
    await using web = await Serving.start(place, ["--socket", place.file("web")]);
    const unknown = await (await web.ask("api/unknown")).text();
    for (const route of recording.routes) {
      const [method = "", path = ""] = route.split(" ");
      const response = await web.ask(path, {}, { method });
      expect(response.status).toBeLessThan(500);
      if (response.ok) await response.body?.cancel();
      else expect([route, await response.text()]).not.toEqual([route, unknown]);
    }
  });
});
