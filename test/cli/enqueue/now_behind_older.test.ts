/** `enqueue --now` replaces a message whose command is still running. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { reusedSchema } from "../../fixtures/postgres/reuse.ts";
import { sh, until, Workstation } from "../../support/workstation.ts";
import { onceOnPostgres } from "../../support/long.ts";

setDefaultTimeout(60_000);

const NOW = "enqueue --kind price --to shop --dedup-key price --on-duplicate replace --now";
const COMMAND = sh(`echo start >> "$HOME/log"
  until [ -e "$HOME/go" ]; do sleep 0.05; done
  echo end >> "$HOME/log"`);

describe.each(["SQLite", "PostgreSQL"])("%s", (engine) => {
  const test = onceOnPostgres(engine);

  async function withRunningCommand() {
    await using stack = new AsyncDisposableStack();
    const schema = engine === "SQLite" ? undefined : stack.use(await reusedSchema());
    const station = stack.use(new Workstation());
    station.settings({ database: schema?.address, dispatch: { notify_template: COMMAND } });
    const older = station.background(...NOW.split(" "));
    await until(() => station.lines("log").length === 1);
    const finish = () => (writeFileSync(station.file("go"), ""), older.exited);
    return Object.assign(stack.move(), { station, finish });
  }

  test("it sends its message once that command has ended", async () => {
    await using place = await withRunningCommand();
    const { station, finish } = place;
    const newer = station.runUnchecked(NOW.split(" "));
    await until(async () => (await station.listField("seq")).length === 2);
    await finish();
    expect(await newer).toMatchObject({ code: 0, stderr: "" });
    expect(station.lines("log")).toEqual(["start", "end", "start", "end"]);
  });

  test("it leaves its message to a runner after five seconds, and says why", async () => {
    await using place = await withRunningCommand();
    const { station, finish } = place;
    expect(await station.runUnchecked(NOW.split(" "))).toMatchObject({
      code: 0,
      stderr: expect.stringContaining("an older attempt with this dedup key has not ended"),
    });
    await finish();
    expect(await station.drain()).toMatchObject({ delivered: 1 });
    expect(station.lines("log")).toEqual(["start", "end", "start", "end"]);
  });
});

test("a delivery command that replaces its own message does not wait for itself", async () => {
  const script = `[ -e "$HOME/log" ] || outbox ${NOW} 2> "$HOME/warning"; echo end >> "$HOME/log"`;
  const dispatch = { notify_template: sh(script), timeout: "5s" };
  using station = new Workstation().settings({ dispatch });
  await station.sh(`outbox ${NOW}`);
  expect(station.rows().map(({ status }) => status)).toEqual(["delivered", "pending"]);
  expect(station.lines("warning")).toEqual([expect.stringContaining("not sent now")]);
});
