/** What goes wrong at night has its reason and its fix within two clicks of the overview. */
import { expect, spyOn } from "bun:test";
import fs from "node:fs";
import { build, NOW, type State, STATES } from "../cli/states.ts";
import { Looking, STOPPED } from "./looking.ts";
import { rareTest, test } from "../support/matrix.ts";

/** Returns each explanation that a person finds, with its commands, as one line. */
async function found(page: Looking): Promise<string> {
  const { troubles: problems, figures: metrics } = await page.overview();
  const totals = (["waiting", "expired"] as const).filter((key) => metrics?.totals[key] !== 0);
  const links = [...problems.map(({ look }) => look), ...totals.map((key) => metrics?.looks[key])];
  const messages = [];
  for (const look of links.filter((each) => each != null)) {
    const id = look["id"] ?? (await page.messages(look)).rows[0]?.ref;
    if (id !== undefined) messages.push(await page.message(id));
  }
  return [...problems, ...messages]
    .map(({ why, said, remedies: fixes }) =>
      [why, said, ...fixes.map((each) => each.command)].join(" "),
    )
    .join("\n");
}

const TIMED_OUT: State = {
  scene: (past) =>
    past
      .message(1, { to: "me", ago: "5m" })
      .fails(1, { ago: "1m", exit: 1, output: "timed out after 10s", againIn: "1m" })
      .runner("1h"),
};

const CAUSES: readonly (readonly [string, State | undefined, RegExp])[] = [
  ["a wrong command", STATES["status-no-command"], /notify-phone.* outbox config edit/],
  ["no runner", STATES["status-no-runner"], /no runner.* outbox run/],
  ["a timeout", TIMED_OUT, /timed out after 10s.* outbox config edit/],
  ["a failing first of a key", STATES["status-key"], /ordering key.*77-B.* outbox cancel 2867/],
  ["a hold", STATES["status-held"], /on hold.*bank holiday.* outbox resume --to bank/],
  ["no acknowledgement yet", STATES["show-unacknowledged"], /not acknowledged.* outbox retry 2873/],
  ["no acknowledgement ever", STATES["status-dead"], /never acknowledged.* outbox retry/],
  ["a killed runner", STATES["show-killed"], /runner exited.* outbox run/],
  ["a typo in the settings", STATES["status-typo"], /time_out.* outbox config edit/],
];

rareTest.each(CAUSES)("%s", async (_, state, wanted) => {
  using place = await build(state, NOW);
  expect(await found(new Looking(place, STOPPED))).toMatch(wanted);
});

test("an expired message", async () => {
  using place = await build({ scene: null }, NOW);
  await place.enqueue({});
  place.sql("UPDATE dispatch_outbox SET expires_at = created_at");
  await place.runInProcess(["run", "--once"], { stdout: /^/, stderr: /^/ });
  expect(await found(new Looking(place))).toMatch(/1 expired.* outbox retry 1 --expires-in/);
});

test("a full disk", async () => {
  using place = await build(STATES["status-well-runner"], NOW);
  const full = Object.assign(fs.statfsSync(place.home), { bavail: 0, bfree: 0 });
  using _ = spyOn(fs, "statfsSync").mockReturnValue(full);
  expect(await found(new Looking(place, STOPPED))).toMatch(/the disk is full.* du -xh/);
});

test("somebody else's database", async () => {
  using place = await build({ scene: () => undefined, settings: null }, NOW);
  const page = new Looking(place, { uid: 54_321 }, ["--db", place.database]);
  expect(await found(page)).toMatch(/owned by.* sudo -u/);
  expect((await page.messages()).troubles[0]?.why).toContain("owned by");
});
