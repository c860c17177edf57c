/**
 * Compares screens with the texts in `test/fixtures/screens`. The first tests use a fixed clock, so
 * every character must match. The others run the built program in a real terminal, and ignore times
 * and the widths of columns.
 */
import { expect, setDefaultTimeout, test } from "bun:test";
import { hostClock } from "../../../src/platform/host.ts";
import { expectScreen, fixture } from "../../fixtures/screens.ts";
import { inProcess } from "../../support/in_process.ts";
import { BINARY } from "../../support/home.ts";
import { until } from "../../support/workstation.ts";
import { build, NOW, STATES } from "../states.ts";

setDefaultTimeout(60_000);

interface Screen {
  readonly name: string;
  readonly columns: number;
  /** Null if the program runs until a signal ends it. */
  readonly exit: number | null;
  readonly args: readonly string[];
}

/** The lines of INDEX.tsv. */
const INDEX: readonly Screen[] = fixture("INDEX.tsv")
  .trimEnd()
  .split("\n")
  .slice(1)
  .map((line) => {
    const [name = "", columns = "", exit = "", command = ""] = line.split("\t");
    return {
      name,
      columns: Number(columns),
      exit: exit === "-" ? null : Number(exit),
      args: command.split(" ").slice(1),
    };
  });

const ENDING = INDEX.filter(({ exit }) => exit !== null);

/** Replaces the id of a new message, which is random. */
const withoutIds = (text: string): string => text.replace(/^[0-9a-f]{32}$/m, "ID");

/** Prints a screen with the clock at the moment of the examples. */
async function printed(
  { name, columns, args }: Screen,
  color = false,
): Promise<readonly [text: string, code: number | null]> {
  using place = await build(STATES[name], NOW);
  const { code, stdout, stderr } = await inProcess(args, {
    cwd: place.home,
    env: place.env({ TZ: "UTC" }),
    terminal: { stdout: true, stderr: true, columns, rows: 24, color },
    clock: { ...hostClock, now: () => NOW },
  });
  return [stdout + stderr, code];
}

test.each(ENDING)("the screen $name", async (screen) => {
  const [text, code] = await printed(screen);
  expectScreen(`${screen.name}.txt`, withoutIds(text));
  expect(code).toBe(screen.exit);
});

test.each(["ls-mix", "show-dead"])("the colours of %s", async (name) => {
  const screen = INDEX.find((each) => each.name === name);
  const [text] = screen === undefined ? [""] : await printed(screen, true);
  expectScreen(`${name}.colour.txt`, text);
});

/** Replaces what differs between calls: times, and the end of lines that were cut. */
function plain(text: string): string {
  return withoutIds(text.replaceAll("\r", ""))
    .replace(/\d{4}-\d\d-\d\d \d\d:\d\d|\d\d:\d\d:\d\d|\b\d{10}\b/g, "TIME")
    .replace(/(?:\b\d+(?:\.\d+)?(?:ms|[smhd]))(?:\d+(?:ms|[smh]))?\b/g, "SPAN")
    .replace(/[^ \n]*…/g, "…")
    .replace(/ {2,}/g, "  ");
}

/** Returns a time zone in which it is now 7:26:37. So messages of today are still from today. */
function zoneOfExamples(now: number): string {
  const west = ((((Math.floor(now) - NOW) % 86_400) + 86_400 + 43_200) % 86_400) - 43_200;
  const seconds = Math.abs(west);
  const parts = [seconds / 3_600, (seconds % 3_600) / 60, seconds % 60].map(Math.floor);
  return `ABC${west < 0 ? "-" : ""}${parts.join(":")}`;
}

test.each(INDEX)("the built program prints $name in a terminal", async (screen) => {
  const { name, columns, exit, args } = screen;
  const now = hostClock.now();
  using place = await build(STATES[name], now);
  const wanted = plain(fixture(`${name}.txt`));
  let shown = "";
  const child = Bun.spawn([BINARY, ...args], {
    cwd: place.home,
    env: place.env({ NO_COLOR: "1", TZ: zoneOfExamples(now) }),
    terminal: {
      cols: columns,
      rows: 24,
      data: (_, bytes) => void (shown += new TextDecoder().decode(bytes)),
    },
  });
  const lines = (text: string): number => text.split("\n").length;
  if (exit === null) {
    await until(() => lines(shown) >= lines(wanted) || child.exitCode !== null);
    child.kill("SIGINT");
  }
  const code = await child.exited;
  await until(() => lines(shown) >= lines(wanted));
  // A running program has no fixed clock, so its fixture has placeholders for times.
  if (exit === null) expectScreen(`${name}.txt`, plain(shown));
  else expect(plain(shown)).toBe(wanted);
  expect(code).toBe(exit ?? 0);
});
