/** The reference has every command, flag, column of `ls` and shorthand for cron. */
import { expect, test } from "bun:test";
import { COMMON } from "../../src/cli/args/flags.ts";
import { checkCron, recurrenceOf } from "../../src/core/recurrence.ts";
import { COMMANDS } from "../fixtures/cli/commands.ts";
import { Workstation } from "../support/workstation.ts";
import { textOf } from "./pages.ts";

const PAGE = textOf("docs/reference/commands.md");

/** Returns the text below a heading, with its subsections. */
function section(heading: string): string {
  return PAGE.split(`\n## ${heading}\n`)[1]?.split("\n## ")[0] ?? "";
}

/** Returns the first word of each table row that starts with code. */
function rowNames(text: string): string[] {
  return Array.from(text.matchAll(/^\| `([\w-]+)/gm), ([, name = ""]) => name);
}

test.each(COMMANDS.map((command) => [command.name, command] as const))(
  "the section of %s has a row for every flag, and the examples",
  (name, { flags, examples }) => {
    const own = section(`outbox ${name}`);
    const filters = own.includes("(#filters)") ? section("Filters") : "";
    const rows = rowNames(own + filters + section("Global flags"));
    const lacking = Object.keys({ ...COMMON, ...flags }).filter(
      (flag) => !rows.includes(`--${flag}`),
    );
    expect(lacking).toEqual([]);
    expect(examples.filter(({ line }) => !own.includes(line))).toEqual([]);
  },
);

test.each(
  // The choices of these two are plain values: shells and access levels.
  COMMANDS.filter(({ name }) => !["completion", "migrate"].includes(name)).flatMap(
    ({ name, words }) => (words[0]?.choices ?? []).map((choice) => `outbox ${name} ${choice}`),
  ),
)("%s has its own section with an example", (name) => {
  expect(PAGE.split(`\n### ${name}\n`)[1]?.split("\n##")[0]).toContain(`\n${name}`);
});

test("the reference has the columns that ls prints", async () => {
  using home = new Workstation();
  await home.enqueue({});
  const [header = ""] = (await home.runLine("ls")).split("\n");
  expect(rowNames(section("Output"))).toEqual(header.trim().split(/ +/));
});

test("each shorthand in the reference fires when it says", () => {
  const rows = textOf("docs/reference/schedules.md").match(/^\| `@.*/gm) ?? [];
  const tuesday = Date.parse("2030-03-12T10:30Z") / 1_000;
  const next = rows
    .flatMap((row) => row.match(/@\w+/g) ?? [])
    .map((name) => {
      const recurrence = recurrenceOf(
        { cron: checkCron(name), timezone: "UTC" },
        { utcOffsetS: () => 0 },
      );
      return `${name} ${new Date(recurrence.next(tuesday) * 1_000).toUTCString().slice(0, 22)}`;
    });
  expect(next).toEqual([
    "@hourly Tue, 12 Mar 2030 11:00",
    "@daily Wed, 13 Mar 2030 00:00",
    "@midnight Wed, 13 Mar 2030 00:00",
    "@weekly Sun, 17 Mar 2030 00:00",
    "@monthly Mon, 01 Apr 2030 00:00",
    "@yearly Wed, 01 Jan 2031 00:00",
    "@annually Wed, 01 Jan 2031 00:00",
  ]);
});
