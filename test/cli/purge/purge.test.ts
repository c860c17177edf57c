/**
 * After `purge`, only the audit row is left of a message. The database no longer contains its
 * destination, and the copy from before an update is gone.
 */
import { Database } from "bun:sqlite";
import { expect } from "bun:test";
import { existsSync, mkdirSync, statSync, utimesSync } from "node:fs";
import { dirname } from "node:path";
import { hostClock } from "../../../src/platform/host.ts";
import { SCHEMA_VERSION } from "../../../src/store/sqlite/version.ts";
import { writeDatabase } from "../../fixtures/store/stages.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { sh, Workstation } from "../../support/workstation.ts";

const SECRET = "T01/d3adb33f";
const TO = `https://hooks.example.com/${SECRET}`;

/** Returns the tables that contain a text. */
function tablesWith(place: Workstation, text: string): string[] {
  using db = new Database(place.database, { readonly: true });
  const names = db
    .query<{ name: string }, []>(
      "SELECT name FROM sqlite_schema WHERE type = 'table' ORDER BY name",
    )
    .all();
  return names
    .map(({ name }) => name)
    .filter((name) => JSON.stringify(db.query(`SELECT * FROM ${name}`).all()).includes(text));
}

test.each([
  ["its number", ["1"]],
  ["its destination", ["--to", TO]],
])(
  "a purge by %s leaves no trace of a destination that was failing and retried",
  async (_, purge) => {
    using place = new Workstation().settings({
      dispatch: {
        notify_template: sh(`echo "cannot reach ${TO}" >&2; exit 1`),
        circuit: { failures: 1, cooldown: "1m" },
        max_attempts: 1,
      },
    });
    await place.enqueue({ deliver_to: TO });
    await place.run(["run", "--once"], { stderr: /./ });
    await place.runInProcess(["retry", "1"], { stdout: /^1 /, stderr: /^/ });
    await place.runInProcess(["cancel", "1"], { stdout: /^1 / });
    expect(tablesWith(place, SECRET)).toContainValues([
      "admin_events",
      "dispatch_destinations",
      "dispatch_outbox",
      "dispatch_told",
    ]);
    await place.runInProcess(["purge", ...purge], { stdout: /^1 message purged/ });
    expect(tablesWith(place, SECRET)).toEqual([]);
  },
);

rareTest("a purge keeps the state of a destination while a message is waiting for it", async () => {
  using place = new Workstation().settings({
    dispatch: { notify_template: ["/bin/false"], circuit: { failures: 1, cooldown: "1m" } },
  });
  await place.enqueue({});
  await place.run(["run", "--once"], { stderr: /./ });
  await place.enqueue({});
  await place.runInProcess(["purge", "1"], { stdout: /^1 message purged/ });
  expect(place.sql("SELECT failures FROM dispatch_destinations")).toEqual([{ failures: 1 }]);
});

/** Makes a workstation whose schema was updated, with the copy from before. */
async function upgraded(): Promise<{ readonly place: Workstation; readonly copy: string }> {
  const place = new Workstation().settings({ dispatch: { notify_template: ["/bin/true"] } });
  mkdirSync(dirname(place.database), { recursive: true, mode: 0o700 });
  writeDatabase(place.database, hostClock.now(), SCHEMA_VERSION - 1);
  const copy = `${place.database}.schema-${SCHEMA_VERSION - 1}.backup`;
  const said = new RegExp(`backed up .*${RegExp.escape(copy)}.*retention.*purge`);
  await place.runInProcess(["migrate"], { stdout: /schema \d/, stderr: said });
  return { place, copy };
}

rareTest("the pre-upgrade copy is reported, and the first purge deletes it", async () => {
  const { place, copy } = await upgraded();
  using _ = place;
  await place.runInProcess(["purge", "7", "--dry-run"], { stdout: /would be purged/ });
  await place.runInProcess(["purge", "4711"], {
    code: 1,
    stdout: /^0 /,
    stderr: /not found/,
  });
  expect(statSync(copy).mode & 0o777).toBe(0o600);
  await place.runInProcess(["purge", "7"], { stdout: /^1 message purged/ });
  expect(existsSync(copy)).toBe(false);
  expect(place.sql("SELECT action, details FROM admin_events ORDER BY id DESC LIMIT 1")).toEqual([
    { action: "dispatch.copies", details: JSON.stringify({ removed: [copy] }) },
  ]);
});

rareTest(
  "the pre-upgrade copy is deleted when retention would have deleted its messages",
  async () => {
    const { place, copy } = await upgraded();
    using _ = place;
    const aged = (days: number): void => utimesSync(copy, 0, hostClock.now() - days * 86_400);
    aged(6.9);
    await place.run(["run", "--once"], { stderr: /^/ });
    expect(existsSync(copy)).toBe(true);
    aged(7.1);
    await place.run(["run", "--once"], { stderr: /^/ });
    expect(existsSync(copy)).toBe(false);
  },
);
