/** A command line that is being corrected, and how it is checked and printed. */
import { parseFilter } from "../../app/filters.ts";
import { checkSelection } from "../../app/operation_input.ts";
import { naming, readTime } from "../../app/values.ts";
import { parseDuration } from "../../core/duration.ts";
import { OutboxError } from "../../core/errors.ts";
import { objectProblem } from "../../core/json.ts";
import { readRef } from "../../core/ref.ts";
import { copyable, hidePasswords, quoted } from "../../core/text.ts";
import type { Command, Flag } from "../args/command.ts";
import { COMMON } from "../args/flags.ts";
import { parse } from "../args/parse.ts";
import type { Io } from "../terminal/io.ts";

export interface DraftFlag {
  name: string;
  /** Null for a switch. */
  value: string | null;
  /** The arguments that directly follow it. They may be the rest of an unquoted value. */
  after: string[];
}

export interface Draft {
  command: Command;
  flags: DraftFlag[];
  words: string[];
  /** The words after `--`, for a command that runs another. */
  rest: readonly string[] | null;
  /** The commands and flags that were meant, in place of those that were typed. */
  readonly meant: string[];
  readonly notes: string[];
  /** Whether anything was corrected. */
  isChanged: boolean;
  /** A flag that has no equivalent or lacks its value. Without it, a purge could select more. */
  unknown?: string;
  /** The database into which the output of `ls --export` is to be copied. */
  target?: string;
}

export function flagsOf({ command }: Pick<Draft, "command">): Readonly<Record<string, Flag>> {
  return { ...COMMON, ...command.flags };
}

export function definitionOf(draft: Draft, name: string): Flag | undefined {
  const flags = flagsOf(draft);
  return Object.hasOwn(flags, name) ? flags[name] : undefined;
}

export function has({ flags }: Draft, ...names: readonly string[]): boolean {
  return flags.some(({ name }) => names.includes(name));
}

export function add(draft: Draft, name: string, value: string | null = null): void {
  draft.flags.push({ name, value, after: [] });
}

/** Records a correction, and the command or flag that was meant. */
export function corrected(draft: Draft, meant?: string, note?: string): void {
  draft.isChanged = true;
  if (meant !== undefined) draft.meant.push(meant);
  if (note !== undefined && !draft.notes.includes(note)) draft.notes.push(note);
}

/** Whether the line says which messages it is about. */
export function hasSelection(draft: Draft): boolean {
  const groups = draft.flags.map(({ name }) => definitionOf(draft, name)?.group);
  return draft.words.length > 0 || groups.includes("Filters") || groups.includes("Scope");
}

export function argvOf({ command, flags, words, rest }: Draft): string[] {
  const options = flags
    .toSorted((a, b) => Number(a.name in COMMON) - Number(b.name in COMMON))
    .flatMap(({ name, value }) => {
      if (value === null) return [`--${name}`];
      return /^-./.test(value) ? [`--${name}=${value}`] : [`--${name}`, value];
    });
  const isDashed = words.some((word) => /^-./.test(word));
  const tail = isDashed ? [...options, "--", ...words] : [...words, ...options];
  return [...command.name.split(" "), ...tail, ...(rest === null ? [] : ["--", ...rest])];
}

/** Nobody reads a longer command before pasting it. */
const LONGEST = 1_000;

/** Returns the line for a shell. Null if it is too long, has lost bytes or contains a password. */
export function shellLine(argv: readonly string[]): string | null {
  const line = copyable(["outbox", ...argv].map(quoted).join(" "));
  if (line.length > LONGEST || line.includes("\ufffd")) return null;
  return [line, ...argv].every((text) => hidePasswords(text) === text) ? line : null;
}

/** Returns the error that a value would cause, or null. A doubtful time counts as an error. */
export function valueError(draft: Draft, name: string, value: string, io: Io): OutboxError | null {
  const { valueHint = "", group } = definitionOf(draft, name) ?? {};
  const refuse = (text: string): never => {
    throw new OutboxError("usage", text);
  };
  return errorOf(() => {
    if (valueHint === "DURATION") naming(`--${name}`, () => parseDuration(value));
    if (valueHint === "TIME" && value !== "-") {
      const doubts: string[] = [];
      const warn = (text: string): void => void doubts.push(text);
      const reader = { clock: io.clock, zone: io.zone, env: {}, warn };
      const past = group === "Filters";
      // `--newer-than 1` must not become every message since 1970.
      if (past && /^[\d.]{1,7}$/.test(value)) naming(`--${name}`, () => parseDuration(value));
      if (past && value === "0") refuse(`--${name} 0 means the year 1970`);
      readTime(value, { name: `--${name}`, reader, past, after: undefined });
      doubts.forEach((text) => refuse(text));
    }
    if (valueHint === "N" && !/^\d{1,9}$/.test(value)) refuse(`--${name} requires a number`);
    if (valueHint === "JSON" && value.trim() !== "null" && objectProblem(value) !== null)
      refuse(`--${name} requires a JSON object`);
    if (/^[a-z]+\|/.test(valueHint) && !valueHint.split("|").includes(value))
      refuse(`--${name} requires one of ${valueHint.replaceAll("|", ", ")}`);
  });
}

/** Returns the error that the line would still cause, as far as that shows without running it. */
export function remainingError(draft: Draft, io: Io): OutboxError | null {
  const { command, flags, words } = draft;
  const invalid = flags.map(({ name, value }) => value && valueError(draft, name, value, io));
  return (
    errorOf(() => parse(argvOf(draft), [command])) ??
    invalid.find((error) => error instanceof OutboxError) ??
    errorOf(() => {
      const ids = command.words[0]?.name === "ID" ? words.slice(0, command.words[0].max) : [];
      const wrong = ids.find((word) => readRef(word).ref === null);
      if (wrong !== undefined) throw notAnId(wrong);
      const reader = { clock: io.clock, zone: io.zone, env: {}, warn: () => undefined };
      const input = flags.map(({ name, value }) => [name, value ?? ""] as const);
      const filter = "status" in command.flags ? parseFilter(input, reader) : {};
      const verb = (["retry", "cancel", "purge"] as const).find((each) => each === command.name);
      if (verb !== undefined)
        checkSelection(verb, filter, { hasIds: words.length > 0, all: has(draft, "all") });
    })
  );
}

export function notAnId(word: string): OutboxError {
  return new OutboxError(
    "no",
    `"${word}" is not a message ID`,
    "give all 32 digits of the ID, or the number from outbox ls",
  );
}

function errorOf(check: () => unknown): OutboxError | null {
  try {
    check();
    return null;
  } catch (error) {
    if (error instanceof OutboxError) return error;
    throw error;
  }
}
