/** Writes the sections of the manual that come from the same definitions as the help. */
import type { Command, Subcommand } from "../../src/cli/args/command.ts";
import { FILTER_FLAGS } from "../../src/cli/args/filters.ts";
import { loadCommands } from "../../src/cli/commands/index.ts";
import { EXIT_CODES } from "../../src/cli/exit.ts";
import { argumentLines, exitCodesOf, flagLines, GLOBAL_FLAGS } from "../../src/cli/screens/help.ts";
import type { HelpEntry } from "../../src/cli/screens/help_page.ts";
import { CRON_SHORTHANDS, SCHEDULE_KEYS } from "../../src/cli/screens/help_schedules.ts";
import { DURATION_FORMATS, TIME_FORMATS, TIME_RULES } from "../../src/cli/screens/help_topics.ts";
import { STATUSES } from "../../src/core/lifecycle.ts";
import { listed } from "../../src/settings/validators.ts";
import { fill } from "../../src/core/text.ts";
import { WITHDRAWN } from "../../src/store/operations.ts";
import { table } from "./sections.ts";
import { ENVIRONMENT, FILES } from "../release/manual.ts";

type Sections = Readonly<Record<string, () => string>>;

const COMMANDS = await loadCommands();
const IN_JSON_PAGE = new Set(["ls", "show", "status"]);
const FILTERS = flagLines(FILTER_FLAGS as Command["flags"]);

export const COMMAND_SECTIONS: Sections = {
  commands: commandTable,
  "global-flags": () => definitions("Flag", GLOBAL_FLAGS),
  environment: () => blocks(definitions("File", FILES), definitions("Variable", ENVIRONMENT)),
  "exit-codes": () =>
    table(
      ["Code", "Meaning"],
      EXIT_CODES.map(({ code, sentence }) => [String(code), sentence]),
    ),
  times: () =>
    blocks(
      definitions("Duration", DURATION_FORMATS),
      definitions("Time", TIME_FORMATS),
      paragraph(TIME_RULES),
    ),
  filters: () => definitions("Flag", FILTERS),
  "command-sections": () => blocks(...COMMANDS.map(commandSection)),
};

export const SCHEDULE_SECTIONS: Sections = {
  keys: () => definitions("Key", Object.entries(SCHEDULE_KEYS)),
  shorthands: () => definitions("Shorthand", CRON_SHORTHANDS),
};

function commandTable(): string {
  const rows = [...Map.groupBy(COMMANDS, ({ group }) => group)].flatMap(([group, members]) =>
    members.map(({ name, description }, at) => [
      at === 0 ? group : "",
      `[\`${name}\`](#outbox-${name.replaceAll(" ", "-")})`,
      description,
    ]),
  );
  return table(["Group", "Command", "Description"], rows);
}

function commandSection(command: Command): string {
  const { name, description, usage, details = [], subcommands = [], flags, words } = command;
  const hasFilters = Object.entries(FILTER_FLAGS).every(([key, flag]) => flags[key] === flag);
  const needsSubcommand = subcommands.length > 0 && words[0]?.required !== false;
  const ownFlags = Object.keys(flags).filter((key) => !(hasFilters && key in FILTER_FLAGS));
  const subcommandExamples = subcommands.flatMap((each) => examplesOf(command, each));
  return blocks(
    `## outbox ${name}`,
    paragraph(`${description}.`),
    codeBlock(`outbox ${usage}`),
    ...details.map(paragraph),
    IN_JSON_PAGE.has(name) ? `See also the [fields of \`--json\`](json.md#${name}).` : "",
    subcommands.length > 0 ? "" : definitions("Argument", argumentLines(command)),
    hasFilters ? "The command takes all [filters](#filters), and these flags:" : "",
    needsSubcommand ? "" : flagTable(command, ownFlags),
    exampleBlock(command.examples.filter((each) => !subcommandExamples.includes(each))),
    `[Exit codes](#exit-codes): ${exitCodesOf(command).join(", ")}.`,
    ...subcommands.map((each) => subcommandSection(command, each)),
  );
}

function subcommandSection(command: Command, subcommand: Subcommand): string {
  const { name, description, argument, flags } = subcommand;
  return blocks(
    `### outbox ${command.name} ${name}`,
    paragraph(`${description}.`),
    definitions(
      "Argument",
      argumentLines(command).filter(([label]) => argument?.split(/\W+/).includes(label)),
    ),
    flagTable(command, flags),
    exampleBlock(examplesOf(command, subcommand)),
  );
}

function examplesOf({ name, examples }: Command, subcommand: Subcommand): Command["examples"] {
  return examples.filter(({ line }) => line.startsWith(`outbox ${name} ${subcommand.name}`));
}

/** Each row also names the flags that cannot be combined with its own. */
function flagTable({ flags, excludes = [] }: Command, names: readonly string[]): string {
  const lines = names.flatMap((name) => {
    const flag = flags[name];
    if (flag === undefined) throw new Error(`docs: a subcommand names the unknown flag --${name}`);
    const excluded = excludes
      .filter((group) => group.includes(name))
      .flatMap((group) => group.filter((other) => other !== name).map((other) => `--${other}`));
    const note = excluded.length === 0 ? "" : `. Cannot be combined with ${listed(excluded, "or")}`;
    return flagLines({ [name]: flag }).map(([label, sentence]): HelpEntry => [
      label,
      sentence + note,
    ]);
  });
  return definitions("Flag", lines);
}

function exampleBlock(examples: Command["examples"]): string {
  if (examples.length === 0) return "";
  return codeBlock(blocks(...examples.map(({ description, line }) => `# ${description}\n${line}`)));
}

/** The tests run `sh` blocks, but these examples need the reader's own messages, or never exit. */
function codeBlock(code: string): string {
  return `\`\`\`text\n${code}\n\`\`\``;
}

function definitions(heading: string, lines: readonly HelpEntry[]): string {
  if (lines.length === 0) return "";
  const rows = lines.map(([label, sentence]) => [
    `\`${label.replaceAll(", ", "`, `")}\``,
    markdown(sentence),
  ]);
  return table([heading, "Description"], rows);
}

/** Wraps the text, but never within code. */
function paragraph(text: string): string {
  return fill(markdown(text).match(/(?:`[^`]*`|\S)+/g) ?? [], 100).join("\n");
}

const VALUE = String.raw`(?:[A-Z]{2,}|\d\w*|${[...STATUSES, ...WITHDRAWN].join("|")}|-(?!-))`;
const FLAG = `--[a-z][a-z-]*(?: ${VALUE})?`;
const NAME = `(?:${COMMANDS.map(({ name }) => name).join("|")})`;
/** The code in a sentence of the help, which is mostly written without backticks. */
const CODE = new RegExp(
  [
    "`[^`]*`",
    String.raw`\boutbox ${NAME}\b(?: ${FLAG})*`,
    String.raw`(?:\b${NAME} )?${FLAG}`,
    String.raw`\$[A-Z_]+`,
    String.raw`\{.*\}`,
    // The name of a command at the start of a sentence
    String.raw`(?<=^|\. )${NAME}(?= )`,
    // Paths, and the names of settings and fields
    String.raw`(?:~/\.?|\B/)\w+(?:[/.]\w+)*`,
    String.raw`\b[a-z]+(?:[_./][a-z]+)+`,
  ].join("|"),
  "g",
);

/** The pages for the topics of `outbox help`, which a reader without the executable cannot run. */
const TOPIC_PAGES: Readonly<Record<string, string>> = {
  "`outbox help agents`": "../agents.md",
  "`outbox help schedules`": "../schedules.md",
  "`outbox help settings`": "settings.md",
};

function markdown(text: string): string {
  return text.replace(CODE, (code) => {
    if (code in TOPIC_PAGES) return `[${code}](${TOPIC_PAGES[code]})`;
    if (code.startsWith("docs/")) return `[the guide](${code.replace("docs", "..")})`;
    return code.startsWith("`") ? code : `\`${code}\``;
  });
}

function blocks(...texts: readonly string[]): string {
  return texts.filter((text) => text !== "").join("\n\n");
}
