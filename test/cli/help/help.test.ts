/**
 * The help as people see it. `UPDATE_GOLDEN=1 bun test test/cli/help/help.test.ts` rewrites the
 * expected texts.
 */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { choicesOf } from "../../../src/cli/args/parse.ts";
import { commandHelp, FIRST_STEPS, overview } from "../../../src/cli/screens/help.ts";
import {
  DURATION_FORMATS,
  TIME_FORMATS,
  TOPICS,
  TRANSPORTS,
} from "../../../src/cli/screens/help_topics.ts";
import { CRONTAB } from "../../docs/reader.ts";
import { Page } from "../../../src/cli/screens/help_page.ts";
import { SCHEDULE_STEPS } from "../../../src/cli/screens/help_schedules.ts";
import { WEBHOOK_STEPS } from "../../../src/cli/screens/help_webhooks.ts";
import { COMMANDS } from "../../fixtures/cli/commands.ts";
import { GIVEN } from "../../../src/cli/screens/placeholders.ts";
import { PLACEHOLDERS } from "../../../src/core/template.ts";
import { parseDuration } from "../../../src/core/duration.ts";
import { parseTime } from "../../../src/core/time.ts";
import { problems } from "../../unit/settings/scratch.ts";
import { TestHome } from "../../support/home.ts";
import { Workstation } from "../../support/workstation.ts";

const golden = async (name: string, text: string): Promise<void> => {
  const file = join(import.meta.dir, "../golden", `${name}.txt`);
  if (process.env["UPDATE_GOLDEN"] === "1") await Bun.write(file, text);
  expect(text).toBe(await Bun.file(file).text());
};

test("--help, -h and help print the overview", async () => {
  using place = new TestHome();
  const { stdout } = await place.runUnchecked(["--help"]);
  await golden("outbox", stdout);
  await place.run(["-h"], { stdout });
  await place.run(["help"], { stdout });
});

test.each(COMMANDS.map((command) => command.name))(
  "%s --help matches its golden file",
  async (name) => {
    using place = new TestHome();
    const words = name.split(" ");
    const { stdout } = await place.runUnchecked([...words, "--help"]);
    await golden(words.join("-"), stdout);
    // `help schedules` starts with the topic.
    if (!TOPICS.has(name)) await place.run(["help", ...words], { stdout });
    for (const line of stdout.split("\n")) expect(Bun.stringWidth(line)).toBeLessThanOrEqual(80);
  },
);

test.each(
  COMMANDS.flatMap((command) => [
    command.name,
    ...command.words
      .slice(0, 1)
      .flatMap((word) => choicesOf(command, word))
      .map((choice) => `${command.name} ${choice}`),
  ]),
)("help %s has the page that --help prints", async (name) => {
  using place = new Workstation();
  expect(await place.runLine(`help ${name}`)).toEndWith(await place.runLine(`${name} --help`));
});

test("help refuses an unknown subcommand, and names the command's help", async () => {
  using place = new Workstation();
  expect(await place.runLine("help service upstart", { code: 2 })).toEndWith(
    "outbox service --help",
  );
});

test.each([...TOPICS.keys()])("help %s matches its golden file", async (topic) => {
  using place = new TestHome();
  const { stdout } = await place.runUnchecked(["help", topic]);
  await golden(`help-${topic}`, stdout);
  for (const line of stdout.split("\n")) expect(Bun.stringWidth(line)).toBeLessThanOrEqual(80);
});

test("help transport names every placeholder and every variable, and its examples are settings", () => {
  const placeholders = GIVEN.flatMap(({ placeholder }) => placeholder ?? []);
  expect(placeholders.toSorted()).toEqual([...PLACEHOLDERS].toSorted());
  for (const [about, yaml] of TRANSPORTS) expect([about, ...problems(yaml)]).toEqual([about]);
});

test("every format in help time is accepted", () => {
  const context = { now: 1_798_100_000, zone: { utcOffsetS: () => 0 }, past: false };
  for (const text of DURATION_FORMATS.flatMap(([examples]) => examples.split(", ")))
    expect(parseDuration(text)).toBeGreaterThan(0);
  for (const text of TIME_FORMATS.flatMap(([examples]) => examples.split(", ")))
    expect(Math.abs(parseTime(text, context) - context.now)).toBeLessThan(2 * 86_400);
});

test("the first steps in the help are enough for a first delivery", async () => {
  const arrived: string[] = [];
  const fetch = async (request: Request) => (arrived.push(await request.text()), Response.json({}));
  using receiver = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
  using place = new Workstation();
  writeFileSync(place.file("crontab"), CRONTAB, { mode: 0o700 });

  const { stdout } = await place.runUnchecked(["--help"]);
  const screen = stdout.split("\n").slice(0, 24).join("\n");
  const steps = Array.from(
    screen.matchAll(/^ {2}[A-Z][^:\n]*: +(outbox .*)$/gm),
    ([, line]) => line,
  );
  expect(steps).toHaveLength(4);
  // The first step asks for the URL.
  const script = `PATH=$HOME:$PATH; echo ${receiver.url.origin}/k3v9-x7q2 | ${steps.join(" && ")}`;
  expect(await place.sh(script)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("All is well"),
  });
  expect(arrived).toEqual(["Backup finished"]);
});

test("help has no colour outside a terminal", async () => {
  using place = new TestHome();
  const { stdout } = await place.runUnchecked(["--help"], {
    env: { FORCE_COLOR: "1", TERM: "xterm-256color" },
  });
  expect(stdout).not.toContain("\u001b");
});

test("the program alone prints help on stderr and exits 2", async () => {
  using place = new TestHome();
  await place.run([], { code: 2, stderr: /^Usage\n +outbox COMMAND/m });
  await place.run(["--db", "x"], { code: 2, stderr: /^Usage\n +outbox COMMAND/m });
});

test("version is printed alone", async () => {
  using place = new TestHome();
  await place.run(["--version"], { stdout: /^outbox \d+\.\d+\.\d+\n$/ });
  await place.run(["version"], { stdout: /^outbox \d+\.\d+\.\d+\n$/ });
  expect(Object.keys((await place.json(["version"]))[0] ?? {})).toEqual([
    "version",
    "commit",
    "schema",
    "bun",
    "sqlite",
    "platform",
    "arch",
  ]);
});

test.each([
  ["enqeue", /"enqeue".* enqueue\b/],
  ["list", /"list".*outbox ls/],
  ["push", /"push".*outbox enqueue/],
  ["delete", /"delete".*outbox purge/],
  ["constructor", /"constructor".*outbox --help/],
  ["__proto__", /"__proto__".*outbox --help/],
  ["\u001b[2J", /"\\x1b\[2J".*outbox --help/],
])("%j is no command", async (word, stderr) => {
  using place = new TestHome();
  await place.run([word], { code: 2, stderr });
  await place.run(["help", word], { code: 2, stderr });
});

function linesWiderThan(columns: number): string[] {
  const terminal = { columns, color: false };
  const texts = [
    overview(COMMANDS, terminal),
    ...COMMANDS.map((command) => commandHelp(command, terminal)),
    ...[...TOPICS.values()].map((topic) => topic(terminal)),
  ];
  return texts
    .flatMap((text) => text.split("\n"))
    .filter((line) => Bun.stringWidth(line) > columns);
}

test.each([60, 68, 79])("help fits a terminal of %d columns", (columns) => {
  expect(linesWiderThan(columns)).toEqual([]);
});

test("help fits 40 columns, but for commands and settings to be copied", () => {
  const copied = [
    ...COMMANDS.flatMap((command) => command.examples.map(({ line }) => line)),
    ...TRANSPORTS.map(([, yaml]) => yaml),
    ...[...WEBHOOK_STEPS, ...SCHEDULE_STEPS].flatMap(([, ...code]) => code),
    ...FIRST_STEPS,
  ].join("\n");
  const isCopied = (line: string): boolean => copied.includes(line.replace(" \\", "").trim());
  expect(linesWiderThan(40).filter((line) => !isCopied(line))).toEqual([]);
});

test("a command that is continued on further lines has the same words for the shell", () => {
  const page = new Page({ columns: 40, color: false });
  const parsed = (line: string): string =>
    Bun.spawnSync(["bash", "-c", `example() {\n${line}\n}; declare -f example`]).stdout.toString();
  const lines = COMMANDS.flatMap((command) => command.examples.map(({ line }) => line));
  const [whole, continued] = [lines, lines.map((line) => page.command(line))];
  expect(continued.join("\n")).toContain("\\\n");
  expect(parsed(whole.join("\n"))).toContain("outbox enqueue");
  expect(parsed(continued.join("\n")).replace(/ +/g, " ")).toBe(
    parsed(whole.join("\n")).replace(/ +/g, " "),
  );
});
