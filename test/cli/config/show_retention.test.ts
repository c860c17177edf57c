/** `config show` looks for retention periods in the database, and never changes or needs it. */
import { Database } from "bun:sqlite";
import { expect } from "bun:test";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { TestHome } from "../../support/home.ts";
import { rareTest, test } from "../../support/matrix.ts";

const RELEASES = join(import.meta.dir, "../../fixtures/releases");

test("a missing database is not created", async () => {
  using place = new TestHome();
  const file = join(place.home, "app.db");
  await place.runInProcess(["config", "show", "--db", file], { stdout: /retention/ });
  expect(existsSync(file)).toBe(false);
});

rareTest.each([
  ["aa1a355a", 0, /workers.*retention.delivered is 2s/],
  ["aa1a355a", 65, /workers.*retention.delivered is 2s/],
  ["a41a6376", 65, /is unavailable/],
])("a file of release %s with %d MiB more is not migrated", async (release, mebibytes, stderr) => {
  using place = new TestHome();
  const file = join(place.home, "app.db");
  writeFileSync(file, readFileSync(join(RELEASES, release, "outbox.db")), { mode: 0o600 });
  using db = new Database(file);
  db.run(`CREATE TABLE photos AS SELECT zeroblob(${mebibytes * 2 ** 20}) AS photo;
    INSERT OR IGNORE INTO dispatch_handler_kinds (kind) VALUES ('email');
    UPDATE dispatch_figures SET had_runner = 1`);
  const periods = JSON.stringify({ deliveredS: 2, deadLetterS: 2, inboxS: 2 });
  if (release === "aa1a355a") db.run(`UPDATE dispatch_figures SET runner_retention = '${periods}'`);

  const version = db.query("PRAGMA schema_version");
  const before = version.get();
  await place.runInProcess(["config", "show", "--db", file], { stdout: /retention/, stderr });
  expect(version.get()).toEqual(before);
});
