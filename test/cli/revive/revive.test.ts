/** When `revive` schedules a ping, on both engines, and the warning about an unread stdin. */
import { expect } from "bun:test";
import { hostClock } from "../../../src/platform/host.ts";
import { forEachEngine } from "../../support/engines.ts";
import type { World } from "../../support/world.ts";
import { T0 } from "../../support/basics.ts";
import { inProcess } from "../../support/in_process.ts";
import { BINARY, type Result } from "../../support/home.ts";
import { Workstation } from "../../support/workstation.ts";
import { test, testMatrix } from "../../support/matrix.ts";

/** The first full hour after T0, and its clock time. */
const HOUR = (Math.floor(T0 / 3_600) + 1) * 3_600;
const CLOCK = new Date(HOUR * 1_000).toISOString().slice(11, 16);
const NOTICE = `GPT-5.3 is limited. Try again at ${CLOCK}.`;

async function revive(world: World, args: readonly string[], stdin?: string): Promise<Result> {
  using place = new Workstation().settings({
    database: world.path,
    dispatch: { notify_template: ["/bin/true"] },
  });
  const clock = { ...hostClock, now: (): number => world.now };
  const env = place.env({ TZ: "UTC" });
  return await inProcess(["revive", "seat", ...args], { cwd: place.home, env, clock, stdin });
}

forEachEngine((open) => {
  test.each([
    [["--reset-epoch", NOTICE], HOUR, HOUR + 60, HOUR + 3_660],
    [["--reset-epoch", CLOCK], HOUR, HOUR, HOUR + 3_600],
    [["--reset-epoch", "-", "--margin", "2m", "--ttl", "1m"], HOUR, HOUR + 180, HOUR + 240],
    [["--reset-epoch", CLOCK, "--margin", "2m"], HOUR, HOUR + 120, HOUR + 3_720],
    [["--reset-in", "1h", "--margin", "2m"], T0 + 3_600, T0 + 3_720, T0 + 7_320],
    [["--reset-in", "0", "--margin", "2h", "--delay", "2h1s"], T0, T0 + 7_201, T0 + 10_800],
    [["--reset-epoch", "0", "--margin", "2m"], 0, T0 + 120, null],
  ])("revive %j has its reset, due time and expiry", async (args, reset, due, expiry) => {
    await using world = await open();
    expect(await revive(world, args, `${NOTICE}\n❯\n`)).toMatchObject({ code: 0, stderr: "" });
    const row = await world.row(1);
    expect([row.next_attempt_at, row.expires_at]).toEqual([due, expiry]);
    expect(row.dedup_key).toBe(`revival:seat:${reset}`);
    expect(JSON.parse(row.payload).body).toEqual({ reset_epoch: reset });
  });

  test("a notice that is read during its minute waits for the end of that minute", async () => {
    await using world = await open();
    await world.advanceClock(HOUR + 2 - T0);
    const first = await revive(world, ["--reset-epoch", NOTICE]);
    await world.advanceClock(57);
    expect(await revive(world, ["--reset-epoch", NOTICE])).toEqual(first);
    expect(await world.claimSeqs()).toEqual([]);
    await world.advanceClock(1);
    expect(await world.claimSeqs()).toEqual([1]);
  });
});

test("revive refuses a bad margin, and a notice on stdin that is empty or too long", async () => {
  using place = new Workstation();
  const args = ["revive", "seat", "--reset-epoch", "-"];
  const noUnit = { code: 2, stderr: /--margin.*unit/ };
  await place.runInProcess([...args, "--margin", "5"], noUnit, { stdin: NOTICE });
  await place.runInProcess(args, { code: 2, stderr: /--reset-epoch "" is not a time/ });
  await place.runInProcess(
    args,
    { code: 65, stderr: /262144 .*tail/ },
    { stdin: "x".repeat(262_145) },
  );
});

const ENQUEUE = "outbox enqueue --kind k --to me";

testMatrix(3, [
  [`echo full | ${ENQUEUE}`, /--text-file -/],
  [`${ENQUEUE} --now < /etc/passwd`, /--text-file -/],
  [`mkfifo open; ${ENQUEUE} 0<> open`, /--text-file -/],
  ["echo go | outbox revive seat --reset-in 1h", /--text "\$\(cat\)"/],
  [`echo full | ${ENQUEUE} 2>&1 | cat`, /--text-file -/],
  [`mkfifo open; ${ENQUEUE} 0<> open 2>&1 | cat`, null],
  [`echo full | ${ENQUEUE} --text-file -`, null],
  [`echo full | while read -r line; do ${ENQUEUE} --text "$line"; done`, null],
  [`echo {} | ${ENQUEUE} --batch -`, null],
  [`${ENQUEUE} < /dev/null; ${ENQUEUE} <&-; ${ENQUEUE}`, null],
  ["echo resets 3pm | outbox revive seat --reset-epoch -", null],
])("on a terminal, %p warns of an unread stdin: %p", async (line, warning) => {
  using place = new Workstation().settings({ dispatch: { notify_template: ["/bin/true"] } });
  let screen = "";
  const closed = Promise.withResolvers<void>();
  const child = Bun.spawn(["/bin/sh", "-c", `outbox() { "$0" "$@"; }; ${line}`, BINARY], {
    cwd: place.home,
    env: place.env(),
    terminal: {
      data: (_, bytes) => void (screen += Buffer.from(bytes).toString()),
      exit: () => closed.resolve(),
    },
  });
  expect(await child.exited).toBe(0);
  await closed.promise;
  child.terminal?.close();
  expect(screen).toMatch(/[\da-f]{32}/);
  if (warning === null) expect(screen).not.toContain("stdin");
  else expect(screen).toMatch(warning);
});
