/** `--allow-shared-dir` and its variable reach the commands that outbox starts or suggests. */
import { Database } from "bun:sqlite";
import { expect } from "bun:test";
import { chmodSync, mkdirSync } from "node:fs";
import { BINARY, ID } from "../../support/home.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";

const FLAG = "--allow-shared-dir";
const ENQUEUE = ["enqueue", "--kind", "note", "--to", "me", "--ack"];

function sharedVolume(): Workstation {
  const place = new Workstation();
  mkdirSync(place.file("data"));
  chmodSync(place.file("data"), 0o777);
  return place.settings({
    database: "~/data/o.db",
    dispatch: { notify_template: [BINARY, "ack"] },
  });
}

test("the variable is a boolean", async () => {
  using place = sharedVolume();
  for (const [value, code] of Object.entries({ "": 77, 0: 77, false: 77, maybe: 2, 1: 0, True: 0 }))
    await place.runInProcess(
      ENQUEUE,
      code === 0 ? { stdout: ID } : { code, stderr: /allow.shared.dir/i },
      {
        env: { OUTBOX_ALLOW_SHARED_DIR: value },
      },
    );
});

test("commands inherit the flag", async () => {
  using place = sharedVolume();
  await place.runInProcess([...ENQUEUE, FLAG], { stdout: ID });
  await place.run(["run", "--once", FLAG]);
  await place.run([...ENQUEUE, "--now", FLAG], { stdout: ID });
  expect(await place.jsonInProcess(["ls", "--status", "acked", FLAG])).toHaveLength(2);
  await place.run(["inbox", "run", "1", FLAG, "--", BINARY, ...ENQUEUE], { stdout: ID });
});

test("suggested commands have each flag once", async () => {
  using place = sharedVolume();
  for (const db of [[], ["--db", "data/other.db"]]) {
    const flags = [FLAG, "--config", place.settingsFile, ...db];
    await place.runInProcess([...ENQUEUE, ...flags], { stdout: ID });
    const report = await place.runInProcess(["status", ...flags], {
      code: 1,
      stdout: /outbox run/,
    });
    const suggested = /outbox run .*/.exec(report)?.[0].match(/ --\S+/g);
    expect(suggested).toEqual([" --config", ...(db.length > 0 ? [" --db"] : []), ` ${FLAG}`]);
  }
});

rareTest(
  "the suggested install and repair work, and have the flag only where it is needed",
  async () => {
    using place = sharedVolume();
    for (const file of ["data/shop.db", "private.db"])
      for (const change of ["CREATE TABLE orders (id)", "DROP VIEW dispatch_turn"]) {
        const path = place.file(file);
        using db = new Database(path);
        db.run(change);
        const flags = ["--db", path, FLAG];
        const report = await place.runInProcess(["status", ...flags], {
          code: 1,
          stdout: /migrate/,
        });
        const suggested = /: {2,}outbox (migrate .*)/.exec(report)?.[1]?.split(/\s+/) ?? [];
        expect(suggested.includes(FLAG)).toBe(file !== "private.db");
        await place.runInProcess(suggested, { stdout: /^/, stderr: /^/ });
        await place.runInProcess([...ENQUEUE, ...flags], { stdout: ID });
      }
  },
);
