/** Runners of 0.3.0 beside paused schedules, full names and recorded zones. */
import { expect } from "bun:test";
import { writeFileSync } from "node:fs";
import { BINARY } from "../support/home.ts";
import { until, Workstation } from "../support/workstation.ts";
import { freshSchema } from "../fixtures/postgres/database.ts";
import { buildRelease, runWith, succeed } from "./releases.ts";

export async function schedulesBesideOldRunner(engine: string): Promise<void> {
  const released = `${await buildRelease("197ea76b")}/dist/outbox`;
  await using schema = engine === "SQLite" ? null : await freshSchema();
  const base = { database: schema?.address, dispatch: { notify_template: ["true"] } };
  const pulse = { every: "1s", kind: "k" };
  const named = { cron: "0 9 29 February +Monday", kind: "k" };
  const schedules = { pulse: { ...pulse, paused: true }, named };
  using place = new Workstation().settings({ ...base, schedules });
  const theirs = JSON.stringify({ ...base, schedules: { pulse } });
  writeFileSync(place.file("old.yaml"), theirs, { mode: 0o600 });
  const today = runWith(BINARY, place, { TZ: "Asia/Tokyo" });
  const old = runWith(released, place, { TZ: "Asia/Tokyo", OUTBOX_CONFIG: place.file("old.yaml") });

  await until(async () => {
    await succeed(old, "run --once");
    await succeed(today, "run --once");
    return (await succeed(today, "ls --status delivered --json")).includes('"pulse@');
  });
  expect(await succeed(old, "schedules")).toContain("0 9 29 feb +mon");
  expect(await succeed(old, "status")).toContain("All is well");
  expect((await today(["schedules"])).stderr).toContain("pulse: another runner had it unpaused");

  await succeed(today, "schedules run named");
  await succeed(old, "run --once");
  expect(await succeed(old, "ls --status delivered --json")).toContain('"named@');
}
