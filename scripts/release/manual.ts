/** Writes the page for `man`, from the same data as the help. */
import { EXIT_CODES } from "../../src/cli/exit.ts";
import {
  argumentLines,
  flagLines,
  INTRODUCTION,
  subcommandLines,
} from "../../src/cli/screens/help.ts";
import { DURATION_FORMATS, TIME_FORMATS, TIME_RULES } from "../../src/cli/screens/help_topics.ts";
import { COMMON } from "../../src/cli/args/flags.ts";
import type { Command } from "../../src/cli/args/command.ts";
import { loadCommands } from "../../src/cli/commands/index.ts";

const GROUPS = [...Map.groupBy(await loadCommands(), ({ group }) => group)];

/** @param date the date of the release, for example 2026-12-24 */
export function manual(version: string, date: string): string {
  const lines = [
    `.TH OUTBOX 1 "${date}" "outbox ${version}" "User Commands"`,
    // Hyphenation would split flags, variables and paths.
    ".nr HY 0",
    ".nh",
    ...section("NAME", ["outbox \\- durable message queue and transactional outbox"]),
    ...section("SYNOPSIS", [`.B outbox`, `.I COMMAND`, "[flags]"]),
    ...section("DESCRIPTION", INTRODUCTION.map(text)),
    ...GROUPS.flatMap(([group, commands]) => [
      `.SH ${quoted(group.toUpperCase())}`,
      ...commands.flatMap(commandLines),
    ]),
    ...section("GLOBAL FLAGS", [
      "These flags apply to every command.",
      ...flagLines(COMMON).flatMap(entry),
    ]),
    ...section("DURATIONS", DURATION_FORMATS.flatMap(entry)),
    ...section("TIMES", [text(TIME_RULES), ...TIME_FORMATS.flatMap(entry)]),
    ...section(
      "EXIT STATUS",
      EXIT_CODES.flatMap(({ code, sentence }) => entry([String(code), sentence])),
    ),
    ...section("FILES", FILES.flatMap(entry)),
    ...section("ENVIRONMENT", ENVIRONMENT.flatMap(entry)),
  ];
  return `${lines.join("\n")}\n`;
}

export const FILES = [
  ["~/.config/outbox/settings.yaml", "Settings file, created by `outbox init`"],
  ["~/.local/state/outbox/outbox.db", "Default database"],
] as const;

export const ENVIRONMENT = [
  ["OUTBOX_CONFIG", "Path of the settings file"],
  ["OUTBOX_DB", "SQLite file or PostgreSQL connection URL"],
  ["NO_COLOR", "Disables coloured output"],
] as const;

function commandLines(spec: Command): string[] {
  return [
    `.SS ${quoted(`outbox ${spec.usage}`)}`,
    text(`${spec.description}.`),
    ...(spec.details ?? []).flatMap((paragraph) => [".PP", text(paragraph)]),
    ...[...subcommandLines(spec), ...argumentLines(spec), ...flagLines(spec.flags)].flatMap(entry),
    ".PP",
    ...spec.examples.flatMap(({ line, description }) => [
      ".EX",
      text(`# ${description}`),
      text(line),
      ".EE",
    ]),
  ];
}

function section(name: string, lines: readonly string[]): string[] {
  return [`.SH ${name}`, ...lines];
}

function entry([label, sentence]: readonly [label: string, sentence: string]): string[] {
  return [".TP", `.B ${quoted(label)}`, text(sentence)];
}

/**
 * Returns one line of text for `man`. Hyphens can be copied, and no word at the start of a line
 * becomes a request.
 */
function text(line: string): string {
  return escaped(line).replace(/^[.']/, "\\&$&");
}

function quoted(argument: string): string {
  return `"${escaped(argument).replaceAll('"', "\\(dq")}"`;
}

function escaped(line: string): string {
  return line.replaceAll("\\", "\\e").replaceAll("-", "\\-");
}
