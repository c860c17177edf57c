/** `outbox config check|show|edit|path|schema`: checks, prints and edits the settings. */
import { defineCommand } from "citty";
import { realpathSync } from "node:fs";
import { dirname } from "node:path";
import {
  type EffectiveSetting,
  effectiveSettings,
  type Override,
} from "../../settings/effective.ts";
import { checkCommands, readableDatabases } from "../../app/configured_commands.ts";
import { OutboxError } from "../../core/errors.ts";
import { flagsOf, inShell } from "../../diagnostics/fixes.ts";
import { escapeControls } from "../../core/text.ts";
import { type Advice, advice } from "../../settings/advice.ts";
import { ignoredFiles, locate, openSource, userFile } from "../../settings/file.ts";
import { readSettings } from "../../settings/load.ts";
import { type Explained, loadSettings, SettingsError } from "../../settings/mistakes.ts";
import schema from "../../settings/schema.json";
import { settingName } from "../../settings/validators.ts";
import type { Args } from "../args/args.ts";
import { choiceOf, tellMistake, warnOfIgnoredFiles } from "../context.ts";
import { databaseOf, namedDatabase } from "../database.ts";
import { exitCode, OK } from "../exit.ts";
import type { Io } from "../terminal/io.ts";
import { jsonLine, warn } from "../terminal/output.ts";
import { table } from "../screens/text_table.ts";
import { printNotes } from "../screens/trouble_text.ts";
import { type Arguments, handler } from "../args/command.ts";
import { JSON_FLAG } from "../args/flags.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "config",
    group: "Set up",
    description: "Check, show or edit the settings",
    usage: "config check|show|edit|path|schema",
    details: [
      "edit opens $VISUAL or $EDITOR at the first error, and saves the file only if it is valid.",
      "check reports errors with line numbers, missing commands (exit 1) and likely mistakes. show prints each setting and its origin. path prints the file in use. schema prints a JSON Schema for editors.",
    ],
    examples: [
      { line: "outbox config check", description: "Before the next run meets it" },
      { line: "outbox config edit", description: "Correct what status says is wrong" },
      { line: "outbox config show --json", description: "One setting a line" },
    ],
    exits: [1, 65, 77, 78],
  },
  args: {
    WHAT: {
      type: "positional",
      description: "check, show, edit, path or schema",
      choices: ["check", "show", "edit", "path", "schema"],
    },
    force: {
      type: "boolean",
      description: "With edit: save even if the draft has errors or the file has changed",
    },
    ...JSON_FLAG,
  },
  run: handler(run),
});

type Question = "check" | "show" | "edit" | "path" | "schema";

async function run(args: Args, io: Io): Promise<number> {
  const question = args.words[0] as Question;
  if (args.on("force") && question !== "edit")
    throw new OutboxError("usage", "--force only applies to config edit", "remove the flag");
  if (question !== "check" && question !== "schema")
    warnOfIgnoredFiles(locate(choiceOf(args, io))?.origin ?? "built-in", io);
  switch (question) {
    case "check":
      return check(args, io);
    case "show":
      return show(args, io);
    case "edit": {
      const { editSettings } = await import("../edit_settings.ts");
      return editSettings(args, io);
    }
    case "path":
      return path(args, io);
    case "schema":
      io.out(`${JSON.stringify(schema, null, 2)}\n`);
      return OK;
    default:
      return question satisfies never;
  }
}

function check(args: Args, io: Io): number {
  let explained: Explained;
  try {
    explained = loadSettings(choiceOf(args, io));
  } catch (error) {
    if (!(error instanceof SettingsError)) throw error;
    const { problems } = error;
    if (args.on("json")) {
      const { file } = openSource(choiceOf(args, io));
      io.out(jsonLine({ file, ok: false, problems, warnings: [] }));
    } else for (const problem of problems) warn(io, problem);
    return exitCode("settings");
  }
  const { file, lineOf } = explained;
  const name = file ?? "built-in settings";
  const commands = checkCommands(explained, io);
  const problems = adviceLines(name, commands.missing);
  const warnings = adviceLines(name, [
    ...commands.warnings,
    ...advice(explained, lineOf),
    ...readableDatabases(explained, io),
    ...databaseWarnings(explained, locate(choiceOf(args, io))?.path),
    ...ignoredFiles(explained.origin, io.env).map((message) => ({ line: null, message })),
  ]);
  const ok = problems.length === 0;
  if (args.on("json")) io.out(jsonLine({ file, ok, problems, warnings }));
  else {
    if (ok) io.out(`${escapeControls(name)}: ok\n`);
    for (const line of [...problems, ...warnings]) warn(io, line);
  }
  return ok ? OK : exitCode("no");
}

/** @param located the path of the settings file before symlinks are followed */
function databaseWarnings({ file, databases, lineOf }: Explained, located?: string): Advice[] {
  if (file === null || located === undefined) return [];
  const isLinked = realpathSync(dirname(located)) !== dirname(file);
  return databases.flatMap(({ path: keys, isRelative, warning }) => {
    const messages = warning === null ? [] : [warning];
    if (isLinked && isRelative)
      messages.push(
        `${settingName(keys)} is relative to ${dirname(file)}, not to the symlink ${located}; use an absolute path`,
      );
    return messages.map((message) => ({ line: lineOf(keys), message }));
  });
}

/** Returns the lines in the order of the file. */
function adviceLines(name: string, all: readonly Advice[]): readonly string[] {
  return all
    .toSorted((one, other) => (one.line ?? 0) - (other.line ?? 0))
    .map(({ line, message }) => `${name}${line === null ? "" : `:${line}`}: ${message}`);
}

function show(args: Args, io: Io): number {
  const explained = loadSettings(choiceOf(args, io));
  const settings = effectiveSettings(explained, databaseOverride(args, io, explained));
  if (args.on("json")) {
    io.out(settings.map((setting) => jsonLine(setting)).join(""));
    return OK;
  }
  const columns = [
    { title: "SETTING" },
    { title: "VALUE", elastic: true },
    { title: "FROM", elastic: true },
  ] as const;
  const terminal = io.terminal();
  // On a terminal, the path of the file in each row would leave no room for the values.
  const place = (from: string): string =>
    terminal.columns === null ? from : from.replace(`${explained.file}:`, "line ");
  const rows = settings.map(({ name, value, from }) => [name, valueText(value), place(from)]);
  const text = table(columns, rows, terminal);
  io.out(text);
  const isCut = rows.some((row) => row.some((cell) => !text.includes(escapeControls(cell))));
  if (isCut && terminal.stderr) {
    const given = ["config", "db", "source"].map((flag) => [flag, args.text(flag)] as const);
    const flags = given.map(([flag, value]) =>
      value === undefined ? "" : flagsOf({ [flag]: value }),
    );
    const whole = inShell("See all", `outbox config show${flags.join("")} | less`);
    io.err("");
    printNotes([{ why: "Long values are truncated.", remedies: [whole] }], io);
  }
  return OK;
}

/**
 * Returns the database that a flag or variable sets in place of the setting `database`. Null if
 * none does.
 */
function databaseOverride(args: Args, io: Io, { settings }: Explained): Override | null {
  const hasSource = args.text("source") !== undefined;
  if (!hasSource && namedDatabase(args, io) === null) return null;
  const named = args.text("db") === undefined ? "OUTBOX_DB" : "--db";
  return { database: databaseOf(args, io, settings).path, from: hasSource ? "--source" : named };
}

function valueText(value: EffectiveSetting["value"]): string {
  if (value === null) return "-";
  return typeof value === "object" ? JSON.stringify(value) : String(value);
}

/** Prints the path even if the file has a mistake, so that the user can correct it. */
async function path(args: Args, io: Io): Promise<number> {
  const choice = choiceOf(args, io);
  const located = locate(choice);
  if (located === null)
    throw new OutboxError(
      "no",
      "no settings file was found, so the defaults apply",
      `run outbox init to create ${userFile(io.env)}`,
    );
  const { wrong, file } = await readSettings(choice);
  if (wrong !== null) tellMistake(wrong, io);
  const name = file ?? located.path;
  const { origin } = located;
  io.out(args.on("json") ? jsonLine({ file: name, origin }) : `${escapeControls(name)}\n`);
  return OK;
}
