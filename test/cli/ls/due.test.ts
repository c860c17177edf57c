/** `--due-before`, and the due time in `ls`. all_commands/filters.test.ts covers each interface. */
import { describe, expect } from "bun:test";
import { formatTime } from "../../../src/core/time.ts";
import { reusedSchema } from "../../fixtures/postgres/reuse.ts";
import { ordinaryIf, rareTest, test } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";

const local = (epochS: unknown, offsetS: number): string =>
  formatTime(Number(epochS), { utcOffsetS: () => offsetS });

test("the error for a wrong time offers a duration", async () => {
  using host = new Workstation();
  expect(await host.runLine("ls --due-before soon", { code: 2 })).toContain('"in 2h"');
});

describe.each(["SQLite", "PostgreSQL"])("%s", (engine) => {
  const test = ordinaryIf(engine === "SQLite");

  test("it selects pending messages by their next attempt, and a duration looks forward", async () => {
    await using schema = engine === "SQLite" ? null : await reusedSchema();
    using host = new Workstation().settings({
      ...(schema && { database: schema.address }),
      sources: { other: "other.db" },
      dispatch: { notify_template: ["false"], backoff: { base: "2h", max: "2h" } },
    });
    await host.runLine("enqueue --kind k --to me --source other --delay 30d");
    for (const delay of ["0", "20h", "7d", "1h"])
      await host.runLine(`enqueue --kind k --to me --ordering-key ${delay} --delay ${delay}`);
    await host.runLine("run --once");
    await host.runLine("cancel 4");
    await host.runLine("enqueue --kind k --to me --ordering-key 20h");
    const due = async (...flags: string[]): Promise<unknown[]> =>
      (await host.jsonInProcess(["ls", "--oldest", "--due-before", ...flags])).map(
        ({ seq }) => seq,
      );
    for (const time of ["1d", "in 1d", "+1d", " 1 day", "P1D"])
      expect([time, await due(time)]).toEqual([time, [1, 2, 5]]);
    expect(await due("now")).toEqual([5]);
    expect(await due("1d", "--scheduled")).toEqual([2]);
    expect(await due("1d", "--failing")).toEqual([1]);
    expect(await due("1d", "--reason", "retry_backoff")).toEqual([1]);
    expect((await host.runLine("ls --export --due-before 1d")).split("\n")).toHaveLength(3);
    expect(await host.runLine("retry --due-before 1d --dry-run")).toStartWith("3 messages");
    expect(await host.runLine("move --due-before 5h --failing --into other")).toStartWith(
      "1 message",
    );
    expect(await host.runLine("cancel --scheduled --due-before 1d")).toStartWith("1 message");
    expect(await host.listField("seq", "--status pending --source default")).toEqual([3, 5]);
    expect(await host.runLine("audit")).toMatch(/--scheduled --due-before 20\d\d-\S+Z/);
  });
});

rareTest("a duration counts from the clock of the server", async () => {
  await using schema = await reusedSchema();
  using host = new Workstation().settings({ database: schema.address });
  for (const delay of ["30m", "90m"])
    await host.runLine(`enqueue --kind k --to me --delay ${delay}`);
  host.aheadS = 3_600;
  expect(await host.listField("seq", "--due-before 1h")).toEqual([1]);
});

test("a day means its start, and an empty list names the time", async () => {
  using host = new Workstation();
  const stdin = JSON.stringify({ kind: "k", deliver_to: "me", not_before: "tomorrow 9am" });
  await host.runLine("enqueue --batch -", { stdin });
  expect(await host.runLine("ls --due-before tomorrow")).toMatch(
    /no matching messages are due before 20\d\d-\d\d-\d\d 00:00$/,
  );
  expect(await host.runLine("ls --help")).toContain("outbox ls --due-before 'tomorrow 23:59'");
  expect(await host.jsonInProcess(["ls", "--due-before", "tomorrow 23:59"])).toHaveLength(1);
});

test.each([
  ["ls --status delivered", "--due-before cannot be combined with --status delivered"],
  ["retry --reason max_attempts", "--due-before cannot be combined with --reason max_attempts"],
  ["purge", "--due-before selects messages that are still waiting; add --status pending"],
])("%s is refused with --due-before", async (line, error) => {
  using host = new Workstation();
  expect(await host.runLine(`${line} --due-before 1d`, { code: 2 })).toContain(error);
});

rareTest("ls names --due-before for a --before in the future, and lists the messages", async () => {
  using host = new Workstation();
  await host.runLine("enqueue --kind k --to me --delay 7d");
  const args = ["ls", "--json", "--before"];
  await host.runInProcess([...args, "1d"], { stdout: /^/, stderr: /^(?![^]*--due-before)/ });
  const stderr = /^outbox: --before .*last update.*use --due-before[^\n]*\n(?![^]*--due-before)/;
  await host.runInProcess([...args, "in 1d"], { stdout: /"seq":1\b/, stderr });
});

test("ls gives the local time of a scheduled message, whatever else delays it", async () => {
  using host = new Workstation().settings({ dispatch: { notify_template: ["true"] } });
  await host.runLine("enqueue --kind k --to me --delay 3d");
  const [row] = await host.jsonInProcess(["ls"]);
  const time = local(row?.["next_attempt_at"], 9 * 3_600).slice(0, 16);
  const env = { TZ: "Asia/Tokyo" };
  for (const columns of [null, 60, 160]) {
    const table = await host.runLine("ls", {
      env,
      terminal: { stdout: columns !== null, columns },
    });
    expect(table).toMatch(new RegExp(`due in \\S+ \\(${time}\\)`));
  }
  await host.runLine("hold --to me");
  expect(await host.runLine("ls", { env })).toMatch(
    new RegExp(`on hold .*; scheduled for ${time}`),
  );
  await host.runLine("cancel 1");
  expect(await host.runLine("ls", { env })).not.toContain(time);
});
