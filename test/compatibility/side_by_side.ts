/** `npm run test:upgrade`: the real binaries and libraries of earlier releases, beside this one. */
import { Database } from "bun:sqlite";
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import * as library from "../../src/index.ts";
import { BINARY } from "../support/home.ts";
import { sh, until, Workstation } from "../support/workstation.ts";
import { asUser } from "../fixtures/postgres/connecting.ts";
import { freshRole, freshSchema } from "../fixtures/postgres/database.ts";
import { asideOn } from "./aside.ts";
import { releasesWithJobStates } from "./job_states.ts";
import { pausesOn } from "./pauses.ts";
import { buildRelease, COMPATIBLE, RELEASES, type Run, runWith, succeed } from "./releases.ts";
import { requestsOf } from "./requests.ts";
import { rollsBackTo } from "./rollback.ts";
import { ackToken, commandLines, fill, SETTINGS } from "./scenario.ts";
import { schedulesBesideOldRunner } from "./schedules.ts";
import { webhooksOn, workersDuringMigration } from "./webhooks.ts";

const ENQUEUE = "enqueue --kind k --to d";
const PING = { kind: "k", deliver_to: "d" };
const LOG = 'echo "$1" >> "$HOME/log"';

async function binaryOf(release: string): Promise<string> {
  return join(await buildRelease(release), "dist/outbox");
}

describe.each([...RELEASES])("release %s", (release) => {
  test("its runner does the work once when its command calls the new `outbox ack`", async () => {
    const notify_template = sh(`${LOG}; '${BINARY}' ack`);
    using place = new Workstation().settings({ dispatch: { notify_template } });
    const old = runWith(await binaryOf(release), place);
    await succeed(old, `${ENQUEUE} --ack`);
    expect(await old(["run", "--once"])).toMatchObject({
      code: COMPATIBLE.includes(release) ? 0 : 75,
    });
    expect(place.row(1)).toMatchObject({ status: "acked", attempt: 1 });
    expect(place.lines("log")).toHaveLength(1);
  });

  test("its library works on a migrated file, or refuses it without writing", async () => {
    const old = (await import(join(await buildRelease(release), "src/index.ts"))) as typeof library;
    using place = new Workstation().settings(SETTINGS);
    using db = new Database(place.file("app.db"));
    old.install(db);
    const keyed = { ...PING, dedup_key: "once" };
    old.enqueue(db, keyed);
    await succeed(runWith(BINARY, place), "run --once --db app.db");
    if (COMPATIBLE.includes(release)) {
      old.install(db);
      expect(old.enqueue(db, keyed)).toMatchObject({ seq: 1, status: "delivered" });
      expect(old.enqueue(db, PING).seq).toBe(2);
      old.cancel(db, 2);
      old.purge(db, 2);
    } else expect(() => old.enqueue(db, PING)).toThrow(/schema/);
    expect(library.list(db)).toMatchObject([{ status: "delivered" }]);
  });
});

test.each(COMPATIBLE.slice(COMPATIBLE.indexOf("a41a6376")))(
  "the documented rollback to %s works",
  rollsBackTo,
);

test.each(releasesWithJobStates())(
  "a job alternates between %s and this release",
  async (release) => {
    using place = new Workstation().settings({ dispatch: { notify_template: ["true"] } });
    const [old, current] = [runWith(await binaryOf(release), place), runWith(BINARY, place)];
    const job = "exec --name a --overdue 1h --".split(" ");
    for (const [run, program] of [
      [old, "false"],
      [current, "false"],
      [old, "false"],
      [current, "true"],
      [old, "true"],
    ] as const)
      await run([...job, program]);

    const events = (status: string) =>
      place
        .rows()
        .flatMap((row) => (row.status === status ? JSON.parse(row.payload).body.event : []));
    expect([events("delivered"), events("pending")]).toEqual([
      ["failed", "recovered"],
      ["overdue"],
    ]);
    expect(await succeed(current, "jobs forget a")).toContain("disarmed");
    expect(events("pending")).toEqual([]);
  },
);

test("HTTP routes send the same bytes as a25a2cf", async () => {
  const [old, current] = await requestsOf(await binaryOf("a25a2cf"), BINARY);
  expect(current).toEqual(old);
});

describe.each(["05bde28", "a25a2cf"])(
  "a role that 0.3.0 broke when it migrated from %s",
  (release) => {
    test.each([
      ["is repaired", "SELECT", true],
      [
        "keeps a REVOKE, until the suggested --grant",
        "REVOKE ALL ON outbox.dispatch_routes FROM ROLE",
        false,
      ],
      [
        "is not given the tables again after a REVOKE of all",
        "GRANT ALL ON ALL TABLES IN SCHEMA NAME TO ROLE; REVOKE ALL ON outbox.dispatch_routes, outbox.dispatch_fallbacks, outbox.dispatch_schedules, outbox.dispatch_passes, outbox.dispatch_renewals FROM ROLE",
        false,
      ],
    ])("%s", async (_, byHand, isRepaired) => {
      await using schema = await freshSchema("");
      using place = new Workstation().settings({ ...SETTINGS, database: schema.address });
      const [role, narrow] = [await freshRole(), await freshRole()];
      const sql = (text: string): Promise<number> =>
        schema.db.run(text.replaceAll("ROLE", role).replaceAll("NAME", schema.name));
      await succeed(
        runWith(await binaryOf(release), place),
        `migrate --install --grant ${await freshRole()} run`,
      );
      await sql(`GRANT USAGE ON SCHEMA NAME TO ROLE; GRANT SELECT ON outbox.dispatch_outbox TO ${narrow};
      GRANT ALL ON ALL TABLES IN SCHEMA NAME TO ROLE; GRANT ALL ON ALL FUNCTIONS IN SCHEMA NAME TO ROLE`);
      await succeed(runWith(await binaryOf("197ea76b"), place), "migrate");
      await sql(byHand);
      const current = runWith(BINARY, place);
      const asRole = ["run", "--once", "--db", asUser(role, schema.address)];
      await succeed(current, ENQUEUE);
      const hint = expect.stringContaining("outbox migrate --grant ROLE");
      expect(await current(asRole)).toMatchObject({ code: 77, stderr: hint });

      await succeed(current, "migrate");
      if (!isRepaired) {
        // Under cron, a lasting error is logged only once an hour.
        expect(await current(asRole)).toMatchObject({ code: 77 });
        expect(await current(["status"])).toMatchObject({ code: 1, stdout: hint });
        await succeed(current, `migrate --grant ${role} run`);
      }
      expect(await current(asRole)).toMatchObject({ code: 0 });
      expect(await place.jsonInProcess(["ls"])).toMatchObject([{ status: "delivered" }]);
      expect(await succeed(current, "migrate")).not.toContain("repaired");
      const mayRead = `SELECT has_table_privilege($narrow, 'outbox.dispatch_fallbacks', 'SELECT')`;
      expect(await schema.db.value<boolean>(mayRead, { narrow })).toBe(false);
    });
  },
);

describe.each(["SQLite", "PostgreSQL"])("the pauses and circuits of a25a2cf on %s", pausesOn);
describe.each(["SQLite", "PostgreSQL"])("lanes that are set aside on %s", asideOn);
describe.each(["SQLite", "PostgreSQL"])("a webhook beside 0.5.0 on %s", webhooksOn);
test("workers and batches of 0.6.0 keep running during a migration", workersDuringMigration);

const PAIRS = COMPATIBLE.flatMap((release) => [
  [release, "SQLite"],
  [release, "PostgreSQL"],
]) as [release: string, engine: string][];

describe.each(PAIRS)("%s on %s", (release, engine) => {
  async function withBoth(
    settings: object,
    body: (old: Run, current: Run, place: Workstation) => Promise<void>,
    installer = binaryOf(release),
  ): Promise<void> {
    await using schema = engine === "SQLite" ? null : await freshSchema("");
    using place = new Workstation().settings({ ...settings, database: schema?.address });
    const old = runWith(await binaryOf(release), place);
    const install = schema === null ? "run --once" : "migrate --install";
    await succeed(runWith(await installer, place), install);
    await body(old, runWith(BINARY, place), place);
  }

  test("every old command works after the migration", () =>
    withBoth(SETTINGS, async (old, current) => {
      await succeed(current, "migrate");
      await fill(old);
      const replace = `${ENQUEUE} --dedup-key beat --on-duplicate replace`;
      await succeed(current, replace);
      const newest = await succeed(current, replace);
      expect(await succeed(old, `${ENQUEUE} --dedup-key beat`)).toBe(newest);
      const more = ["ls", "show 12", "run --once --dry-run"];
      for (const line of [...more, ...commandLines(await ackToken(old, 3))]) {
        expect([line, await old(line.split(" "))]).toMatchObject([line, { code: 0 }]);
      }
      if (engine === "PostgreSQL")
        for (const right of ["enqueue", "look", "run"])
          await succeed(old, `migrate --grant ${await freshRole()} ${right}`);
    }));

  test("every old command works on a database that this program created", () =>
    withBoth(
      SETTINGS,
      async (old) => {
        await fill(old);
        for (const line of commandLines(await ackToken(old, 3)))
          expect([line, await old(line.split(" "))]).toMatchObject([line, { code: 0 }]);
      },
      Promise.resolve(BINARY),
    ));

  test("an old runner delivers beside the circuit of a route, and its dead letter is copied", () => {
    const routes = {
      chat: { notify_template: sh('test -e "$HOME/up"'), backoff: { base: "1ms", max: "1ms" } },
      sms: { notify_template: sh(LOG) },
    };
    const dispatch = { circuit: { failures: 1, cooldown: "1ms" }, routes };
    return withBoth({ dispatch }, async (old, current, place) => {
      await succeed(current, "migrate");
      const settings = Bun.YAML.parse(await Bun.file(place.settingsFile).text()) as object;
      const chat = { ...routes.chat, fallback: { kind: "sms" } };
      const newer = { ...settings, dispatch: { ...dispatch, routes: { ...routes, chat } } };
      await Bun.write(place.file("new.yaml"), JSON.stringify(newer));
      await succeed(old, "enqueue --kind chat --to d --max-attempts 2");
      await succeed(current, "run --once --config new.yaml");
      expect(JSON.parse((await old(["stats", "--json"])).stdout)).toMatchObject({
        open_circuits: 1,
      });
      // Since 0.3.0, a runner whose settings have no fallback turns it off.
      const config = ["05bde28", "a25a2cf"].includes(release) ? "" : " --config new.yaml";
      const counts = await succeed(old, `run --once --json${config}`);
      expect(JSON.parse(counts)).toMatchObject({ dead_letter: 1 });
      await succeed(current, "run --once --config new.yaml");
      expect(place.lines("log")).toHaveLength(1);
    });
  });

  test("an old runner delivers the message of a schedule, and leaves its position alone", () =>
    withBoth({ dispatch: { notify_template: sh(LOG) } }, async (old, current, place) => {
      await succeed(current, "migrate");
      const settings = Bun.YAML.parse(await Bun.file(place.settingsFile).text()) as object;
      const schedules = { s: { every: "1s", kind: "k" } };
      const newer = { ...settings, schedules, dispatch: { routes: { k: null } } };
      await Bun.write(place.file("new.yaml"), JSON.stringify(newer));
      for (const waitMs of [1_000, 0]) {
        await succeed(current, "run --once --config new.yaml");
        await succeed(old, "run --once");
        await Bun.sleep(waitMs);
      }
      expect(place.lines("log")).not.toEqual([]);
      const listed = await succeed(current, "schedules --json --config new.yaml");
      expect(JSON.parse(listed)).toMatchObject({ last_result: "delivered" });
    }));

  test("priorities and turns hold after an old runner, and beside it each message arrives once", () => {
    const notify_template = [
      "sh",
      "-c",
      'echo "$*" >> "$HOME/log"',
      "sh",
      "{kind}",
      "{deliver_to}",
      "{id}",
    ];
    return withBoth({ dispatch: { notify_template } }, async (old, current, place) => {
      await succeed(current, "migrate");
      const settings = Bun.YAML.parse(await Bun.file(place.settingsFile).text()) as object;
      const routes = { reset: { priority: "high" } };
      const dispatch = { notify_template, routes, concurrency: 2, per_destination: 1 };
      await Bun.write(place.file("new.yaml"), JSON.stringify({ ...settings, dispatch }));
      const news = Array.from({ length: 60 }, (_, n) => `{"kind":"news","deliver_to":"d${n % 3}"}`);
      await Bun.write(place.file("news"), news.join("\n"));
      const fillAndRun = async (...runners: (readonly [Run, string])[]): Promise<string[]> => {
        const before = place.lines("log").length;
        await succeed(old, "enqueue --batch news");
        await succeed(old, "enqueue --kind news --to late");
        await succeed(old, "enqueue --kind reset --to d0");
        await Promise.all(runners.map(([run, flags]) => succeed(run, `run --once${flags}`)));
        return place.lines("log").slice(before);
      };
      const newer = [current, " --config new.yaml"] as const;
      expect(await fillAndRun([old, ""])).toHaveLength(62);
      const sent = await fillAndRun(newer);
      expect(sent.findIndex((line) => line.startsWith("reset"))).toBeWithin(0, 4);
      expect(sent.findIndex((line) => line.startsWith("news late"))).toBeWithin(0, 10);
      await fillAndRun([old, ""], newer);
      await succeed(old, "run --once");
      expect([place.lines("log").length, new Set(place.lines("log")).size]).toEqual([186, 186]);
    });
  });

  test("an old runner and old producers keep working during the migration", () =>
    withBoth({ dispatch: { notify_template: sh(LOG) } }, async (old, current, place) => {
      const command = [await binaryOf(release), "run"];
      await using runner = Bun.spawn(command, { env: place.env(), stderr: "pipe" });
      const ids: string[] = [];
      const produce = async (run: Run): Promise<void> => {
        for (let n = 0; n < 15; n++)
          ids.push((await succeed(run, `${ENQUEUE} --dedup-key ${crypto.randomUUID()}`)).trim());
      };
      await produce(old);
      await Promise.all([produce(old), produce(old), succeed(current, "migrate")]);
      await Promise.all([produce(old), produce(current)]);
      await until(() => place.lines("log").length >= ids.length || runner.exitCode !== null);
      runner.kill("SIGTERM");
      expect(await runner.stderr.text()).not.toContain(" error ");
      expect(await runner.exited).toBe(0);
      expect(place.lines("log").toSorted()).toEqual(ids.toSorted());
    }));
});

test.each(["SQLite", "PostgreSQL"])(
  "0.3.0 keeps serving schedules on %s",
  schedulesBesideOldRunner,
);
