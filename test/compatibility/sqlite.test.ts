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
import { fixtureOf, PREVIOUS, RELEASES, type Run } from "./releases.ts";
import { exportsOf, flagsOf, namesIn, type Recording, SETTINGS } from "./scenario.ts";
import { sample } from "../support/long.ts";

/** What release 0.13.0 removed on purpose. */
const REMOVED_COMMANDS = ["stats"];
const REMOVED_EXPORTS = [
  "ack",
  "attempts",
  "cancel",
  "cancelByKey",
  "circuits",
  "countPending",
  "createOutbox",
  "deliver",
  "enqueue",
  "forTenant",
  "get",
  "inbox",
  "install",
  "list",
  "prometheusMetrics",
  "purge",
  "retry",
  "revive",
  "withDeliver",
  "workerHealth",
];

const isKeptCommand = (line: string): boolean =>
  !REMOVED_COMMANDS.includes(line.split(" ")[0] ?? "");
/** @param path such as `.inbox.begin` */
const isKeptExport = (path: string): boolean => !REMOVED_EXPORTS.includes(path.split(".")[1] ?? "");

type Call = (outbox: library.OutboxClient, db: Database) => Promise<unknown>;

const CALLS: readonly (readonly [string, Call, unknown])[] = [
  ["get", async (outbox) => (await outbox.get(11))?.status, "delivering"],
  ["list", async (outbox) => new Set((await outbox.list()).map(({ status }) => status)).size, 6],
  ["list by tenant", (outbox) => outbox.list({ tenant_id: "unknown" }), []],
  ["stats", async (outbox) => (await outbox.stats()).depth, 6],
  [
    "enqueue",
    async (outbox, db) =>
      outbox.enqueue(db, "k", {}, { dedup_key: "once", on_duplicate: "keep" }).seq,
    1,
  ],
  ["revive", async (outbox, db) => outbox.revive(db, ["s"], { reset_epoch: 4e9 })[0]?.seq, 12],
  ["ack", async (outbox) => outbox.ack(3, (await outbox.get(3))?.ack_token ?? ""), "acked"],
  ["retry", async (outbox) => (await outbox.retry({ status: "dead_letter" })).changed, 1],
  ["cancel", async (outbox) => (await outbox.cancel({ deliver_to: "behind" })).changed, 1],
  ["purge", async (outbox) => (await outbox.purge({ status: "delivered" })).changed, 1],
  ["inbox.begin", async ({ inbox }) => (await inbox.begin("new", "a".repeat(32))).outcome, "begun"],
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

  // Every release's file is opened by a command and by the library. The oldest one needs every
  // migration, and the newest one has every name, so these two meet all commands and calls.
  const few = [RELEASES[0], PREVIOUS].includes(release) ? Infinity : 2;
  const commands = Object.entries(recording.outputs).filter(([line]) => isKeptCommand(line));

  test.each(sample(few, commands))(
    "%s works as the first command, and prints every name that it did",
    async (line, { code, names }) => {
      using place = workstation();
      const result = await runIn(place)(line.split(" "));
      expect(result).toMatchObject({ code });
      expect(missing(names, namesIn(result.stdout))).toEqual([]);
    },
  );

  test.each(sample(few, CALLS))("%s works as the first library call", async (_, call, expected) => {
    using place = workstation();
    using db = new Database(place.database);
    expect(await call(new library.OutboxClient(db), db)).toEqual(expected);
  });

  test("the migration remembers a runner, also without its record", async () => {
    using place = workstation();
    using db = new Database(place.database);
    if (db.query("SELECT 1 FROM sqlite_schema WHERE name = 'dispatch_runners'").get())
      db.run("DELETE FROM dispatch_runners");
    await new library.OutboxClient(db).install();
    expect(db.query("SELECT had_runner FROM dispatch_figures").get()).toEqual({ had_runner: 1 });
  });

  test("a migration that the application rolls back is repeated by the next call", () => {
    using place = workstation();
    using db = new Database(place.database);
    const outbox = new library.OutboxClient(db);
    db.run("BEGIN");
    outbox.enqueue(db, "k", {});
    db.run("ROLLBACK");
    expect(outbox.enqueue(db, "k", {}).seq).toBe(12);
  });

  test("every flag, export and web route still exists", async () => {
    using place = workstation();
    const common = await flagsOf(runIn(place), "");
    for (const [command, flags] of Object.entries(recording.flags)) {
      if (!isKeptCommand(command)) continue;
      const present = common.concat(await flagsOf(runIn(place), command));
      expect([command, missing(flags, present)]).toEqual([command, []]);
    }
    expect(missing(recording.exports, exportsOf(library)).filter(isKeptExport)).toEqual([]);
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
