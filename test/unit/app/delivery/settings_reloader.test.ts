/** What a runner takes from a settings file that changes while it works. */
import { afterAll, expect, test } from "bun:test";
import { mkdirSync, renameSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import {
  changesFromNow,
  SettingsReloader,
} from "../../../../src/app/delivery/settings_reloader.ts";
import { hostClock } from "../../../../src/platform/host.ts";
import { readSettings } from "../../../../src/settings/load.ts";
import type { Loaded } from "../../../../src/settings/settings.ts";
import { directory, removeAll, UID, write } from "../../settings/scratch.ts";

afterAll(removeAll);

const RIGHT = "database: /a.db\nsources: { shop: /shop.db }\nrun: { interval: 7s }\n";

/**
 * Reads a file again after a change.
 * @param meanwhile what happens to it before a wrong file gets its second look
 * @param isEarly whether the change comes right after the first read, before there is a reloader
 */
async function changed(
  change: (file: string) => void,
  meanwhile: (file: string) => void = () => {},
  isEarly = false,
): Promise<{ readonly now: Loaded | null; readonly said: readonly string[] }> {
  const home = directory();
  const file = join(home, ".config/outbox/settings.yaml");
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  write(file, RIGHT);
  const load = () => readSettings({ env: { HOME: home }, uid: UID });
  const said: string[] = [];
  const { promise, resolve } = Promise.withResolvers<Loaded | null>();
  const isStale = changesFromNow({ env: { HOME: home }, uid: UID });
  const first = await load();
  if (isEarly) change(file);
  const settings = new SettingsReloader(first, {
    isStale,
    clock: { ...hostClock, sleep: async () => meanwhile(file) },
    load,
    candidate: file,
    onChange: resolve,
    log: (level, text) => said.push(`${level}: ${text.replaceAll(home, "~")}`),
  });
  if (!isEarly) change(file);
  settings.reloadIfChanged();
  const now = await promise;
  await Promise.resolve(); // what it says comes right after the change
  return { now, said };
}

test("a file that an editor briefly removes or empties is not reported as invalid", async () => {
  const said = [expect.stringMatching(/^info: .*reloaded.*settings\.yaml/)];
  for (const begin of [(file: string) => rmSync(file), (file: string) => void write(file, "")]) {
    const answer = await changed(begin, (file) => write(file, "database: /b.db\n"));
    expect(answer).toMatchObject({ now: { settings: { database: "/b.db" } }, said });
  }
});

test("a change while the runner starts is not missed", async () => {
  const { now } = await changed((file) => write(file, "database: /b.db\n"), undefined, true);
  expect(now?.settings.database).toBe("/b.db");
});

test("only the databases are taken from an invalid file", async () => {
  const { now, said } = await changed((file) => {
    write(file, "database: /b.db\nsources: { shop: 5, blog: /blog.db }\nrun: { interval: 9s }\n");
  });
  expect(now?.settings.run.interval).toBe(7_000);
  expect([...(now?.settings.sources ?? [])]).toEqual([
    ["default", "/b.db"],
    ["shop", "/shop.db"],
    ["blog", "/blog.db"],
  ]);
  expect(said).toEqual([expect.stringMatching(/^error: .*sources\.shop .*previous settings/)]);
});

test("without the file, the runner uses the same database as enqueue does", async () => {
  const { now, said } = await changed((file) => renameSync(file, `${file}.old`));
  expect(now?.settings.run.interval).toBe(7_000);
  const { database, sources } = now?.settings ?? {};
  expect(database).toEndWith("/.local/state/outbox/outbox.db");
  expect(sources?.get("shop")).toBe("/shop.db");
  expect(said).toEqual([expect.stringMatching(/^error: .*no longer exists.*previous settings/)]);
});
