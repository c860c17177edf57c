/** When open pages are asked to load again. */
import { Database } from "bun:sqlite";
import { expect } from "bun:test";
import { GAP_MS, MAX_LISTENERS } from "../../src/web/events.ts";
import { rareTest, test } from "../support/matrix.ts";
import { until, Workstation } from "../support/workstation.ts";
import { freshDatabase } from "../fixtures/postgres/database.ts";
import { Serving } from "./serving.ts";

const ENQUEUE = "enqueue --kind note --to me";

async function listenTo(web: Serving) {
  const leaving = new AbortController();
  const { body, status } = await web.ask("api/events", {}, { signal: leaving.signal });
  let heard = "";
  const write = (bytes: Uint8Array): void => void (heard += Buffer.from(bytes).toString());
  body?.pipeTo(new WritableStream({ write })).catch(() => undefined);
  const changes = (): number => heard.split("data: changed\n\n").length - 1;
  return { status, changes, leave: () => leaving.abort() };
}

/** A database is open only while a page listens. */
async function checkWatching(host: Workstation, isOpen: () => Promise<boolean>): Promise<void> {
  await using web = await Serving.start(host);
  expect(web.sleeps.begun).toBe(0);
  const [one, other] = [await listenTo(web), await listenTo(web)];
  await until(() => one.changes() > 0);
  expect(await isOpen()).toBe(true);
  one.leave();
  const before = other.changes();
  await host.runLine(ENQUEUE);
  await until(() => other.changes() > before);
  other.leave();
  await until(async () => web.sleeps.lasting === 0 && !(await isOpen()));
}

test.concurrent(
  "a change of a file is reported, and the file is closed when no page is listening",
  async () => {
    using host = new Workstation();
    await host.runLine(ENQUEUE);
    await checkWatching(host, async () => {
      // Only the sole connection gets this lock.
      using db = new Database(host.database);
      try {
        db.run("PRAGMA locking_mode = EXCLUSIVE");
        db.run("BEGIN EXCLUSIVE");
        return false;
      } catch {
        return true;
      }
    });
  },
);

rareTest.concurrent(
  "a change on a server is reported, and the connection is closed when no page is listening",
  async () => {
    await using fresh = await freshDatabase({ install: true });
    using host = new Workstation().settings({ database: fresh.address });
    await checkWatching(host, () =>
      fresh.db.value(
        `SELECT count(*) > 1 FROM pg_stat_activity
       WHERE datname = current_database() AND backend_type = 'client backend'`,
      ),
    );
  },
);

rareTest.concurrent(
  "a database that appears and stays busy is reported twice a second at most",
  async () => {
    using host = new Workstation();
    await using web = await Serving.start(host);
    const page = await listenTo(web);
    const beganMs = performance.now();
    await until(async () => {
      await host.runLine(ENQUEUE);
      return page.changes() >= 3;
    });
    // A slow machine only makes this longer.
    expect(performance.now() - beganMs).toBeGreaterThan(1.9 * GAP_MS);
  },
);

test("the number of listeners is bounded, and one that leaves makes room", async () => {
  using host = new Workstation();
  await using web = await Serving.start(host);
  const pages = await Promise.all(Array.from({ length: MAX_LISTENERS }, () => listenTo(web)));
  expect(await web.status("api/events")).toBe(429);
  pages[0]?.leave();
  await until(async () => (await listenTo(web)).status === 200);
});
