/** Three worker processes fire stored schedules, while they are killed and the schedules change. */
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { join } from "node:path";
import { occurrenceOf } from "../../src/core/stored_text.ts";
import type { AsyncTransaction } from "../../src/index.ts";
import { application, ENGINES, until } from "../fixtures/library.ts";
import { SERVER_URL } from "../fixtures/postgres/database.ts";
import { numbers } from "../torture/report.ts";
import { orLong } from "../support/long.ts";

const WORKER = `
  import { Database } from "bun:sqlite";
  import pg from "pg";
  import { OutboxClient } from "./src/index.ts";
  const { FILE, SERVER, SCHEMA } = process.env;
  const db = FILE ? new Database(FILE) : new pg.Pool({ connectionString: SERVER });
  new OutboxClient(db, { schema: SCHEMA }).work({ k() {} }, { lease: "1s", on_event() {} });`;

const COUNT = orLong(300, 1_000);
const KILLS = orLong(6, 24);

test.each([...ENGINES])(
  "on %s, each occurrence of hundreds of schedules becomes one message",
  async (engine) => {
    await using app = await application(engine);
    const outbox = app.outbox({ k: { max_attempts: 100 } });
    if (app.db instanceof Database) await app.sql("PRAGMA busy_timeout = 60000");
    const tx = app.db as AsyncTransaction;
    const random = numbers(1);
    const pick = (count: number): number => Math.floor(random() * count);

    // Most schedules have one occurrence in the test, so a slow machine cannot merge two of them.
    // The others fire every second. With `replace`, no dedup key can hide a repetition.
    const beganAt = Math.floor(Date.now() / 1_000) + 3;
    const isFrequent = (n: number): boolean => n % 50 === 0;
    const timeOf = (n: number): number => beganAt + (n % 7);
    const optionsOf = (n: number, edit: number) => {
      const at = new Date(timeOf(n) * 1_000);
      // An edit adds a time that is half an hour away, or takes it away again.
      const minutes = [at.getUTCMinutes(), (at.getUTCMinutes() + 30) % 60].slice(0, 1 + (edit % 2));
      const cron = isFrequent(n)
        ? "* * * * * *"
        : `${at.getUTCSeconds()} ${minutes.join()} * * * *`;
      return { kind: "k" as const, cron, replace: n % 2 === 0, body: { edit } };
    };
    await app.sql(engine === "sqlite" ? "BEGIN IMMEDIATE" : "BEGIN");
    for (let n = 0; n < COUNT; n++) await outbox.schedule(tx, `${n}`, optionsOf(n, 0));
    await app.sql("COMMIT");

    const env = { FILE: app.db.filename, SERVER: `${SERVER_URL}/postgres`, SCHEMA: app.schema };
    const cwd = join(import.meta.dir, "../..");
    const start = () =>
      Bun.spawn([process.execPath, "-e", WORKER], { cwd, env, stderr: "inherit" });
    const workers = [start(), start(), start()];
    await using stack = new AsyncDisposableStack();
    stack.defer(async () => {
      for (const worker of workers) worker.kill("SIGKILL");
      await Promise.all(workers.map(({ exited }) => exited));
    });

    /** By schedule, the messages that it had when its removal was committed. */
    const removed = new Map<number, number>();
    const newestSeq = async (): Promise<number> => (await outbox.list({ limit: 1 }))[0]?.seq ?? 0;
    for (let kill = 1; kill <= KILLS; kill++) {
      for (let changes = 0; changes < 12; changes++) {
        const n = pick(COUNT);
        if (removed.has(n)) continue;
        if (changes > 2) await outbox.schedule(tx, `${n}`, optionsOf(n, kill));
        else if (await outbox.unschedule(tx, `${n}`)) removed.set(n, await newestSeq());
        await Bun.sleep(pick(60));
      }
      const victim = pick(3);
      workers[victim].kill("SIGKILL");
      workers[victim] = start();
    }

    const all = () => outbox.schedules({ limit: 0 });
    const isOwed = ({ name, created_at }) => !isFrequent(+name) && created_at < timeOf(+name);
    await until(async () => (await all()).every((each) => !isOwed(each) || each.last_at !== null));
    await stack.disposeAsync();

    const messages = await outbox.list({ limit: 0, oldest_first: true });
    const full = await Promise.all(messages.map(({ seq }) => outbox.get(seq)));
    const bySchedule = Map.groupBy(full, (message) => Number(occurrenceOf(message).schedule));
    const timesOf = (n: number) => bySchedule.get(n)?.map((it) => occurrenceOf(it).scheduled_at);
    expect(new Set(full.map((it) => it.schedule_run_id)).size).toBe(full.length);

    const left = await all();
    expect(left.length).toBe(COUNT - removed.size);
    expect(left.filter(isOwed).length).toBeGreaterThan(0);
    for (const each of left) {
      const n = Number(each.name);
      expect(timesOf(n)?.at(-1) ?? null).toBe(each.last_at);
      if (isOwed(each)) expect(timesOf(n)).toEqual([timeOf(n)]);
    }
    for (const [n, seq] of removed)
      expect(
        bySchedule.get(n)?.filter((it) => it.seq > seq || it.status === "pending") ?? [],
      ).toEqual([]);
  },
  300_000,
);
