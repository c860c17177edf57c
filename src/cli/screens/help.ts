/**
 * Formats the help from the command definitions. citty's own layout has no groups, width or
 * examples, and writes colours to pipes.
 */
import { EXIT_CODES } from "../exit.ts";
import type { Terminal } from "../terminal/io.ts";
import { INDENT, labelWidth, type HelpEntry, Page, wrapped } from "./help_page.ts";
import { COMMON } from "../args/flags.ts";
import type { Command } from "../args/command.ts";

/** Says what outbox is. */
export const INTRODUCTION: readonly string[] = [
  "outbox is a durable message queue. It commits each message to SQLite or PostgreSQL, then delivers it with automatic retries.",
];

/**
 * The steps to a first delivery. These lines are not wrapped, so that a user can copy the commands.
 */
export const FIRST_STEPS = [
  "  Connect your phone:  outbox config route ntfy",
  "  Let cron retry:      outbox service cron --install",
  "  Send a message:      outbox send 'Backup finished'",
  "  Check on it:         outbox status",
] as const;

const TOPICS: readonly HelpEntry[] = [
  ["outbox help COMMAND", "Flags and examples for a command"],
  ["outbox help transport", "How to write a delivery command"],
  ["outbox help webhooks", "How to send messages to a URL"],
  ["outbox help schedules", "How to send recurring messages"],
  ["outbox help agents", "How to wake agents when their limits reset"],
  ["outbox help settings", "All settings and their defaults"],
  ["outbox help time", "Accepted time and duration formats"],
];

/** Summarises `outbox help time` for the commands that take such a value. */
const FORMATS: readonly HelpEntry[] = [
  ["DURATION", "90s, 1h30m, 2d, '5 minutes', PT1H"],
  ["TIME", "18:00, 6pm, 2026-12-24, 2026-12-24T18:00:00Z, 'in 2h', Unix seconds"],
];

export const GLOBAL_FLAGS: readonly HelpEntry[] = [
  ...flagLines(COMMON),
  ["-h, --help", "Show help"],
  ["--version", "Print the version"],
];

/** What `outbox --help` prints. */
export function overview(
  commands: readonly Command[],
  terminal: Pick<Terminal, "columns" | "color">,
): string {
  const page = new Page(terminal);
  return page.text([
    INTRODUCTION.map((line) => page.paragraph(line)).join("\n"),
    `${page.title("Usage")}\n${INDENT}outbox COMMAND [flags]`,
    `${page.title("Getting started")}\n${firstSteps(page)}`,
    ...[...Map.groupBy(commands, ({ group }) => group)].map(([group, members]) =>
      page.section(group, members.map(described), labelWidth(commands.map(described))),
    ),
    page.section("Global flags", GLOBAL_FLAGS),
    page.section("Exit codes", exitLines(EXIT_CODES.map(({ code }) => code))),
    page.section("Learn more", TOPICS),
  ]);
}

/** On a narrow page, each command starts below its label. */
function firstSteps({ width }: Page): string {
  const fits = FIRST_STEPS.every((line) => line.length <= width);
  return FIRST_STEPS.map((line) => (fits ? line : line.replace(/: +/, ":\n    "))).join("\n");
}

/** What `outbox COMMAND --help` prints. */
export function commandHelp(spec: Command, terminal: Pick<Terminal, "columns" | "color">): string {
  const page = new Page(terminal);
  const flags = { ...spec.flags, ...COMMON };
  const words = argumentLines(spec);
  const widest = labelWidth([...words, ...flagLines(flags)]);
  const usage = wrapped(`outbox ${spec.usage}`, page.width - 2 * INDENT.length);

  return page.text([
    page.paragraph(`${spec.description}.`),
    `${page.title("Usage")}\n${INDENT}${usage.join(`\n${INDENT}${INDENT}`)}`,
    ...(spec.details ?? []).map((paragraph) => page.paragraph(paragraph)),
    page.section("Subcommands", subcommandLines(spec)),
    page.section("Arguments", words, widest),
    ...flagGroups(flags).map(([group, lines]) => page.section(group, lines, widest)),
    page.section(
      "Formats (see `outbox help time`)",
      FORMATS.filter(([name]) => Object.values(flags).some(({ valueHint }) => valueHint === name)),
    ),
    page.examples(spec.examples.map(({ description, line }) => [description, page.command(line)])),
    page.section("Exit codes", exitLines(exitCodesOf(spec))),
  ]);
}

/**
 * Returns the flags by heading: the groups of this command first, then the other flags, then the
 * common ones.
 */
function flagGroups(
  flags: Command["flags"],
): readonly (readonly [group: string, lines: readonly HelpEntry[]])[] {
  const byGroup = Map.groupBy(Object.entries(flags), ([, flag]) => flag.group ?? "Flags");
  const rank = (group: string): number => ["Flags", "Common"].indexOf(group);
  return [...byGroup]
    .toSorted(([one], [other]) => rank(one) - rank(other))
    .map(([group, members]) => {
      const lines = flagLines(Object.fromEntries(members));
      return group === "Common"
        ? ["Global flags", [...lines, ["-h, --help", "Show help"]]]
        : [group, lines];
    });
}

function described({ name, description }: Pick<Command, "name" | "description">): HelpEntry {
  return [name, description];
}

export function subcommandLines({ subcommands = [] }: Command): HelpEntry[] {
  return subcommands.map(({ name, argument, description }) => [
    argument === undefined ? name : `${name} ${argument}`,
    description,
  ]);
}

/** Leaves out the argument that selects a subcommand. */
export function argumentLines({ words, rest, subcommands }: Command): HelpEntry[] {
  const own = subcommands === undefined ? words : words.slice(1);
  return [...own, ...(rest === undefined ? [] : [rest])].map(described);
}

export function flagLines(flags: Command["flags"]): HelpEntry[] {
  return Object.entries(flags).map(([name, { valueHint, description, multiple }]) => [
    valueHint === undefined ? `--${name}` : `--${name} ${valueHint}`,
    multiple === true ? `${description} (repeatable)` : description,
  ]);
}

export function exitCodesOf({ exits }: Command): number[] {
  return [0, 2, ...exits].toSorted((one, other) => one - other);
}

function exitLines(codes: readonly number[]): HelpEntry[] {
  return EXIT_CODES.filter(({ code }) => codes.includes(code)).map(({ code, sentence }) => [
    String(code),
    sentence,
  ]);
}
