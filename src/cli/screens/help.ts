/**
 * Formats the help from the table of commands, which citty reads as definitions. The layout is our
 * own: citty's has no groups, width or examples, and colours pipes.
 */
import { type ArgsDef, type CommandDef, defineCommand } from "citty";
import { EXIT_CODES } from "../exit.ts";
import type { Terminal } from "../terminal/io.ts";
import { INDENT, labelWidth, type Line, Page, wrapped } from "./help_page.ts";
import { COMMANDS, GROUPS } from "../table/commands.ts";
import { COMMON, ID } from "../table/flags.ts";
import type { CommandSpec, FlagSpec } from "../table/spec.ts";

/** Says what outbox is. */
export const INTRODUCTION: readonly string[] = [
  "outbox hands a message to your command, again and again, until it succeeds.",
  "What it accepted is on disk before it says yes.",
];

/**
 * The steps to a first delivery. These lines are not wrapped, so that a user can copy the commands.
 */
export const FIRST_STEPS = [
  "  Say what delivers:  outbox init",
  "  Enqueue a message:  outbox enqueue --kind test --to me --text hello",
  "  Deliver it:         outbox run",
] as const;
const WHEN_NOTHING_ARRIVES = "When nothing arrives:  outbox status";

const TOPICS: readonly Line[] = [
  ["outbox help COMMAND", "A command, with its flags and examples"],
  ["outbox help transport", "What your command is given, and what it may answer"],
  ["outbox help settings", "Every setting, with its default"],
];

/** The words in capitals in usage lines. */
export const PLACEHOLDERS: readonly Line[] = [
  ["ID", ID],
  ["D", "a duration: 90s, 1h30m, 250ms"],
  [
    "T",
    "a time: epoch seconds, 2026-12-24T18:00:00Z, 2026-12-24, '2026-12-24 18:00', or 18:00, which is the next one; for the past it is the last one, and 2h is that long ago",
  ],
  ["FILE", "a path; - is stdin"],
];

/** Wide enough for the names of nearly all commands. */
const NAME_WIDTH = 9;

/** What `outbox --help` prints. */
export function overview(terminal: Pick<Terminal, "columns" | "color">): string {
  const page = new Page(terminal);
  const commandsOf = (group: string): Line[] =>
    COMMANDS.filter((command) => command.group === group).map(({ name, summary }) => [
      name,
      summary,
    ]);
  const commonFlags: readonly Line[] = [
    ...flagLines(argsOf(COMMON)),
    ["-h, --help", "Print help, here or after a command"],
    ["--version", "Print the version"],
  ];
  return page.text([
    INTRODUCTION.map((line) => page.paragraph(line)).join("\n"),
    `${page.title("First steps")}\n${FIRST_STEPS.join("\n")}`,
    WHEN_NOTHING_ARRIVES,
    ...GROUPS.map((group) => page.section(group, commandsOf(group), NAME_WIDTH)),
    page.section("Common flags", commonFlags),
    page.section("Words", PLACEHOLDERS),
    page.section("Exit codes", exitLines(EXIT_CODES.map(({ code }) => code))),
    page.section("More help", TOPICS),
  ]);
}

/** What `outbox COMMAND --help` prints. */
export function commandHelp(
  spec: CommandSpec,
  terminal: Pick<Terminal, "columns" | "color">,
): string {
  const page = new Page(terminal);
  const { args } = definitionOf(spec);
  const words: Line[] = Object.entries(args).flatMap(([name, arg]) =>
    arg.type === "positional" ? [[name, arg.description ?? ""] as const] : [],
  );
  const widest = labelWidth([...words, ...flagLines(args)]);
  const usage = wrapped(`outbox ${spec.usage}`, page.width - 2 * INDENT.length);
  return page.text([
    page.paragraph(`${spec.summary}.`),
    `${page.title("Usage")}\n${INDENT}${usage.join(`\n${INDENT}${INDENT}`)}`,
    ...(spec.about ?? []).map((paragraph) => page.paragraph(paragraph)),
    page.section("Arguments", words, widest),
    ...flagGroups(spec, args).map(([group, lines]) => page.section(group, lines, widest)),
    `${page.title("Examples")}\n${examples(spec, page.width)}`,
    page.section("Exit codes", exitLines([0, 2, ...spec.exits])),
  ]);
}

/**
 * Returns the flags by heading: the groups of this command first, then the other flags, then the
 * common ones.
 */
function flagGroups(
  spec: CommandSpec,
  args: ArgsDef,
): readonly (readonly [group: string, lines: readonly Line[]])[] {
  const specs = { ...COMMON, ...spec.flags };
  const flags = Object.entries(args).filter(([, arg]) => arg.type !== "positional");
  const byGroup = Map.groupBy(flags, ([name]) => specs[name]?.group ?? "Flags");
  const rank = (group: string): number => ["Flags", "Common"].indexOf(group);
  return [...byGroup]
    .toSorted(([one], [other]) => rank(one) - rank(other))
    .map(([group, members]) => {
      const lines = flagLines(Object.fromEntries(members));
      return [group, group === "Common" ? [...lines, ["-h, --help", "Print this help"]] : lines];
    });
}

function definitionOf(spec: CommandSpec): CommandDef & { readonly args: ArgsDef } {
  const words = spec.words.map(({ name, about, min }) => [
    name,
    { type: "positional", description: about, required: min > 0 },
  ]);
  const rest =
    spec.rest === undefined
      ? []
      : [[spec.rest.name, { type: "positional", description: spec.rest.about }]];
  const args: ArgsDef = {
    ...Object.fromEntries([...words, ...rest]),
    ...argsOf({ ...spec.flags, ...COMMON }),
  };
  return { ...defineCommand({ meta: { name: spec.name, description: spec.summary }, args }), args };
}

function argsOf(flags: Readonly<Record<string, FlagSpec>>): ArgsDef {
  return Object.fromEntries(
    Object.entries(flags).map(([name, flag]) => [
      name,
      flag.kind === "boolean"
        ? { type: "boolean", description: flag.about }
        : {
            type: "string",
            description: flag.kind === "list" ? `${flag.about} (repeatable)` : flag.about,
            valueHint: flag.value,
          },
    ]),
  );
}

function flagLines(args: ArgsDef): Line[] {
  return Object.entries(args)
    .filter(([, arg]) => arg.type !== "positional")
    .map(([name, { valueHint, description }]) => [
      valueHint === undefined ? `--${name}` : `--${name} ${valueHint}`,
      description ?? "",
    ]);
}

function exitLines(codes: readonly number[]): Line[] {
  return EXIT_CODES.filter(({ code }) => codes.includes(code)).map(({ code, sentence }) => [
    String(code),
    sentence,
  ]);
}

/** Wraps only the comments, so that a user can copy the commands. */
function examples(spec: CommandSpec, width: number): string {
  const comment = (about: string): string[] =>
    wrapped(about, width - INDENT.length - 2).map((line) => `${INDENT}# ${line}`);
  return spec.examples
    .flatMap(({ line, about }) => [...comment(about), `${INDENT}${line}`])
    .join("\n");
}
