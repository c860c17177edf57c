/** A time that must have been meant differently is refused before anything changes. */
import { expect } from "bun:test";
import { test, testMatrix } from "../support/matrix.ts";
import { Workstation } from "../support/workstation.ts";

const ENQUEUE = "enqueue --kind k --to me";

/** Message 1 is cancelled, and message 2 is scheduled. */
async function withMessages(): Promise<Workstation> {
  const host = new Workstation();
  host.settings({ sources: { other: host.file("other.db") } });
  for (const line of [ENQUEUE, "cancel 1", `${ENQUEUE} --delay 7d`]) await host.runLine(line);
  return host;
}

testMatrix(2, [
  "purge --since 30",
  `${ENQUEUE} --not-before 3600`,
  `${ENQUEUE} --not-before 1.5`,
  `${ENQUEUE} --not-before 604800000`,
  "purge --since 86400000",
  "ls --before 2",
  ...["0900", "18.30", "20270230"].map((time) => `${ENQUEUE} --not-before ${time}`),
  "cancel --due-before 7",
  "retry 2 --not-before 60",
  "hold --all --until 900",
  "audit --since 30",
  "revive seat --reset-epoch 3600",
])("%s is refused, because the number has no unit", async (line) => {
  using host = await withMessages();
  const before = host.rows();
  const number = line.split(" ").at(-1);
  expect(await host.runLine(line, { code: 2 })).toMatch(
    new RegExp(`"${number}" is in the year 19\\d\\d.*${number}[sd].*@${number}`),
  );
  expect(host.rows()).toEqual(before);
});

testMatrix(1, ["3600", '"3600"', "3600.5"])(
  "a batch with not_before %s is refused",
  async (value) => {
    using host = new Workstation();
    const stdin = `{"not_before":0}\n{"not_before":${value}}`;
    expect(await host.runLine(`${ENQUEUE} --batch -`, { stdin, code: 65 })).toContain("year 1970");
  },
);

test("0, 1, a number after @ and real epoch seconds are times", async () => {
  using host = new Workstation();
  for (const time of ["0", "1", "@30", "1000000000"]) {
    await host.runInProcess([...ENQUEUE.split(" "), "--quiet", "--not-before", time]);
    await host.runInProcess(["ls", "--since", time], { stdout: /pending/ });
  }
});

testMatrix(1, ["cancel", "retry --scheduled", "purge", "move --into other"])(
  "%s refuses a --before in the future",
  async (command) => {
    using host = await withMessages();
    const before = host.rows();
    expect(await host.runLine(`${command} --before tomorrow --kind k`, { code: 2 })).toMatch(
      /^outbox: --before is in the future.*--due-before[^\n]*$/,
    );
    expect(host.rows()).toEqual(before);
  },
);

test("--before may be ahead by a minute, at the end of a range, or in a list", async () => {
  using host = await withMessages();
  const cancel = (...flags: string[]): string[] => ["cancel", "--dry-run", ...flags];
  const inAnHour = `${Math.ceil(Date.now() / 1_000) + 3_600}`;
  const matches = { stdout: /1 message/ };

  await host.runInProcess(cancel("--before", "in 59s"), matches);
  await host.runInProcess(cancel("--before", "in 5m"), { code: 2, stderr: /in the future/ });
  await host.runInProcess(cancel("--since", "1h", "--before", inAnHour), matches);
  expect(await host.listField("seq", `--source default --before ${inAnHour}`)).toEqual([1, 2]);
});
