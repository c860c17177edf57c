/** A mistake in the settings loses no message, unless it could go to the wrong database. */
import { expect } from "bun:test";
import { chmodSync, writeFileSync } from "node:fs";
import { rareTest, test } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";

const SOUND = "dispatch:\n  notify_template: [/bin/true]\n  retry_for: 3d\ndefaults: { to: me }\n";
const COLON = "schedules:\n  tea:\n    text: Reminder: back up the database\n";
const ENQUEUE = ["enqueue", "--kind", "k", "--to", "me"];
const STORED = { stdout: /./, stderr: /runners cannot start/ };
const REFUSED = { code: 78, stderr: /settings/ };

const fileOf = (place: Workstation): string => `${place.home}/.config/outbox/settings.yaml`;

async function servedAndThen(
  text: string,
  encoding: BufferEncoding = "latin1",
): Promise<Workstation> {
  const place = new Workstation().settingsText(SOUND);
  await place.runInProcess(["run", "--once"]);
  writeFileSync(fileOf(place), text, encoding);
  return place;
}

test.each([
  "schedule:\n  tea: { every: 1h, kind: tea, body: { data: 1 } }\n",
  "routes:\n  k: {}\n# database: /srv/other.db\n",
  COLON,
  "# für später\n",
  "\tlog: {}\n",
  "log: \u001b\n",
])("enqueue and revive store their messages after %j", async (mistake) => {
  using place = await servedAndThen(SOUND + mistake);
  await place.runInProcess(ENQUEUE, STORED);
  await place.runInProcess(["revive", "seat", "--reset-epoch", "+1h"], STORED);
  expect(place.rows().map(({ max_attempts }) => max_attempts)).toEqual([149, 149]);
});

rareTest.each([
  "databse: other",
  "database other",
  "  db_path: other",
  '"database": other',
  "sorces: { shop: other }",
  "run: { database: other }",
  "store: postgres://db.invalid/outbox",
  "file: ~/other.db",
])("%j may name another database", async (line) => {
  for (const encoding of ["utf8", "utf16le"] as const) {
    using place = await servedAndThen(`${SOUND}${COLON}${line}\n`, encoding);
    await place.runInProcess(ENQUEUE, REFUSED);
    expect(place.rows()).toEqual([]);
  }
});

test("the default database is used only if this same settings file was once valid", async () => {
  using place = new Workstation().settingsText(SOUND + COLON);
  await place.runInProcess(ENQUEUE, REFUSED);
  writeFileSync(`${place.home}/other.yaml`, SOUND, { mode: 0o600 });
  await place.runInProcess(["run", "--once", "--config", "other.yaml"]);
  await place.runInProcess(ENQUEUE, REFUSED);
});

test("an unsafe file stays refused", async () => {
  using place = await servedAndThen(`${SOUND}# für später\n`);
  await place.runInProcess(["enqueue", "--kind", "k"], STORED);
  chmodSync(fileOf(place), 0o666);
  await place.runInProcess(ENQUEUE, { code: 77, stderr: /writable/ });
});

rareTest.each([
  ["retry_fro: 3d", 149],
  ["retry_for: 3 dyas", 1_445],
  ["routes: { k: { retryFor: 3d } }", 149],
  ["retry_fro: 3d, routes: { other: { retry_for: 3d } }", 149],
  ["retry_fro: 3d, routes: { k: { max_attempts: 2 } }", 2],
  ["time_out: 3s, routes: { other: { retry_for: 3d } }", 8],
])("with %j a message gets %d attempts", async (text, attempts) => {
  using place = new Workstation().settingsText(`dispatch: { notify_template: [x], ${text} }\n`);
  await place.runInProcess(ENQUEUE, STORED);
  expect(place.rows()).toMatchObject([{ max_attempts: attempts }]);
});
