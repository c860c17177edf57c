/**
 * Parses the command line strictly. Anything that may be a typing mistake is an error, which says
 * what to write instead. The parser never guesses, because a wrong guess could send a wrong
 * message.
 */
import { OutboxError } from "../../core/errors.ts";
import { nearest, quoted } from "../../core/text.ts";
import { type Args, ParsedArgs } from "./args.ts";
import type { CommandSpec, FlagSpec } from "../table/spec.ts";

/** What a command line asks for. */
export type Parsed =
  | { readonly what: "run"; readonly command: CommandSpec; readonly args: Args }
  | { readonly what: "help"; readonly command: CommandSpec | null }
  | { readonly what: "version" }
  /** The line names no command. */
  | { readonly what: "nothing" };

interface Table {
  readonly commands: readonly CommandSpec[];
  /** The flags that may stand before the name of every command, and after it. */
  readonly common: Readonly<Record<string, FlagSpec>>;
  /** Command names of other programs, and what to write instead. */
  readonly borrowed?: Borrowed;
}

export type Borrowed = ReadonlyMap<string, readonly string[]>;

/** The values of each flag that was given. */
type Given = Map<string, string[]>;

/**
 * Parses a command line. Nothing after `--help` is read.
 * @throws OutboxError `usage`
 */
export function parse(argv: readonly string[], table: Table): Parsed {
  const given: Given = new Map();
  let at = 0;
  for (; isOption(argv[at] ?? ""); at++) {
    const word = argv[at] ?? "";
    if (isHelp(word)) return { what: "help", command: null };
    if (word === "--version") return versionAlone(argv.slice(at + 1));
    refuseCommandFlag(flagName(word), table);
    at += readFlag(argv, at, { flags: table.common, command: "", given });
  }
  const name = argv[at];
  if (name === undefined) return { what: "nothing" };
  const family = table.commands.filter((each) => each.name.startsWith(`${name} `));
  const [first] = family;
  if (first === undefined)
    return parseCommand(
      findCommand(name, table.commands, table.borrowed),
      argv.slice(at + 1),
      table,
      given,
    );
  const second = argv[at + 1];
  if (second !== undefined && isHelp(second)) return { what: "help", command: first };
  return parseCommand(findSecondWord(name, second, family), argv.slice(at + 2), table, given);
}

/** Parses what follows the name of a command. */
function parseCommand(
  command: CommandSpec,
  argv: readonly string[],
  { common }: Table,
  given: Given,
): Parsed {
  const flags = { ...common, ...command.flags };
  const words: string[] = [];
  let rest: readonly string[] | null = null;
  /** Whether `--` was read. After it, no word is a flag. */
  let isLiteral = false;
  for (let at = 0; at < argv.length; at++) {
    const word = argv[at] ?? "";
    if (isLiteral || !isOption(word) || isNegativeDestination(word, command)) words.push(word);
    else if (word === "--" && command.rest !== undefined) {
      rest = argv.slice(at + 1);
      break;
    } else if (word === "--") isLiteral = true;
    else if (isHelp(word)) return { what: "help", command };
    else at += readFlag(argv, at, { flags, command: command.name, given });
  }
  checkRest(rest, command);
  checkWords(words, command);
  checkExclusions(given, [["db", "source"], ...(command.excludes ?? [])]);
  return { what: "run", command, args: new ParsedArgs({ words, rest: rest ?? [], flags, given }) };
}

/** @throws OutboxError `usage`; its hint names a similar command if there is one */
export function findCommand(
  name: string,
  commands: readonly CommandSpec[],
  borrowed?: Borrowed,
): CommandSpec {
  const found = commands.find((command) => command.name === name);
  if (found !== undefined) return found;
  const meanings = borrowed?.get(name)?.map((meaning) => `outbox ${meaning}`);
  if (meanings !== undefined)
    throw new OutboxError(
      "usage",
      `unknown command ${quote(name)}`,
      `write ${meanings.join(" or ")}`,
    );
  const near = nearest(
    name,
    commands.flatMap((command) => [command.name, ...command.name.split(" ").slice(0, 1)]),
  );
  // `near` may be only the first word of a command. The hint names the whole command.
  const meant = commands.find((each) => each.name === near || each.name.startsWith(`${near} `));
  throw new OutboxError(
    "usage",
    `unknown command ${quote(name)}`,
    meant === undefined ? "see outbox --help" : `did you mean ${meant.name}?`,
  );
}

/** Finds a command whose name has two words. */
function findSecondWord(
  name: string,
  word: string | undefined,
  family: readonly CommandSpec[],
): CommandSpec {
  if (word !== undefined && !isOption(word)) return findCommand(`${name} ${word}`, family);
  const names = family.map((each) => each.name).join(", ");
  throw new OutboxError(
    "usage",
    `${name} is half of a command`,
    `write ${names}; see outbox ${family[0]?.name ?? ""} --help`,
  );
}

/** `-` (stdin) and the empty string are not options. */
function isOption(word: string): boolean {
  return word.length > 1 && word.startsWith("-");
}

/** `--- FAIL`, `- item` and `-100` cannot be flags, so they are accepted as a flag's value. */
function couldBeFlag(word: string): boolean {
  return isOption(word) && /^--$|^--?[a-z][\w-]*(?:=|$)/i.test(word);
}

/** Whether the word is a destination such as the chat ID `-100123`. */
function isNegativeDestination(word: string, { words: [first] }: CommandSpec): boolean {
  return (first?.name === "DEST" || first?.name === "SEAT") && /^-\d+$/.test(word);
}

function isHelp(word: string): boolean {
  return word === "--help" || word === "-h";
}

function flagName(word: string): string {
  return /^--([^=]*)/.exec(word)?.[1] ?? word;
}

/** The flags that are allowed in a part of the line, and where their values are kept. */
interface FlagScope {
  readonly flags: Readonly<Record<string, FlagSpec>>;
  /** The name of the command. Empty for flags that stand before it. */
  readonly command: string;
  readonly given: Given;
}

/** Reads the flag at `at` and its value. Returns 1 if the value is the next word, else 0. */
function readFlag(argv: readonly string[], at: number, scope: FlagScope): number {
  const word = argv[at] ?? "";
  const name = flagName(word);
  const { flags, given } = scope;
  const flag = word.startsWith("--") && Object.hasOwn(flags, name) ? flags[name] : undefined;
  if (flag === undefined) throw unknownFlag(word, scope);
  const equals = word.indexOf("=");
  const before = given.get(name);
  if (flag.kind === "boolean" && equals !== -1)
    throw new OutboxError("usage", `--${name} takes no value`, `write --${name} alone`);
  if (flag.kind !== "list" && before !== undefined)
    throw new OutboxError("usage", `--${name} is given twice`, "give it once");
  if (flag.kind === "boolean") {
    given.set(name, []);
    return 0;
  }
  const placeholder = `--${name} ${flag.value}`;
  const value = equals === -1 ? nextWord(name, argv[at + 1], placeholder) : word.slice(equals + 1);
  if (value === "" && flag.mayBeEmpty !== true)
    throw new OutboxError("usage", `--${name} is empty`, `write ${placeholder}, or leave it out`);
  given.set(name, [...(before ?? []), value]);
  return equals === -1 ? 1 : 0;
}

/** Returns the word after a flag as its value. */
function nextWord(name: string, word: string | undefined, placeholder: string): string {
  if (word === undefined)
    throw new OutboxError("usage", `--${name} needs a value`, `write ${placeholder}`);
  if (couldBeFlag(word))
    throw new OutboxError(
      "usage",
      `--${name} needs a value, and ${quote(word)} looks like a flag`,
      `if it is the value, write --${name}=${quoted(word)}`,
    );
  return word;
}

function unknownFlag(word: string, { flags, command }: FlagScope): OutboxError {
  const isLong = word.startsWith("--");
  const shown = isLong ? `--${flagName(word)}` : quote(word);
  const where = command === "" ? "" : ` of ${command}`;
  const meant = nearest(isLong ? flagName(word) : word.slice(1), Object.keys(flags));
  const help = `see outbox ${command === "" ? "" : `${command} `}--help`;
  const otherwise = isLong ? help : `a word that begins with - goes after --; ${help}`;
  return new OutboxError(
    "usage",
    `unknown flag ${shown}${where}`,
    meant === null ? otherwise : `did you mean --${meant}?`,
  );
}

/** Refuses a flag before the command's name if only commands have this flag. */
function refuseCommandFlag(name: string, { commands, common }: Table): void {
  if (Object.hasOwn(common, name)) return;
  if (commands.some((command) => Object.hasOwn(command.flags, name)))
    throw new OutboxError(
      "usage",
      `--${name} stands before the command`,
      "write it after the command's name",
    );
}

/** Refuses words after `--version`, because they may be a command that was meant to run. */
function versionAlone([surplus]: readonly string[]): Parsed {
  if (surplus === undefined) return { what: "version" };
  throw new OutboxError(
    "usage",
    `surplus argument ${quote(surplus)} after --version`,
    "write outbox --version alone",
  );
}

function checkWords(words: readonly string[], command: CommandSpec): void {
  const help = `see outbox ${command.name} --help`;
  const most = command.words.reduce((sum, word) => sum + word.max, 0);
  const surplus = words[most];
  if (surplus !== undefined)
    throw new OutboxError("usage", `surplus argument ${quote(surplus)}`, help);
  let at = 0;
  for (const word of command.words) {
    if (words.length < at + word.min)
      throw new OutboxError("usage", `${command.name} needs ${word.name}`, help);
    const value = words[at];
    if (word.choices !== undefined && value !== undefined && !word.choices.includes(value)) {
      const meant = nearest(value, word.choices);
      throw new OutboxError(
        "usage",
        `unknown ${word.name} ${quote(value)}`,
        meant === null ? `one of ${word.choices.join(", ")}` : `did you mean ${meant}?`,
      );
    }
    at += Math.min(word.max, words.length - at);
  }
}

/**
 * Demands `--` before the user's own command, so that its flags are not read as flags of outbox.
 */
function checkRest(given: readonly string[] | null, { name, usage, rest }: CommandSpec): void {
  if (rest === undefined) return;
  if (given === null)
    throw new OutboxError("usage", `${name} needs -- before ${rest.name}`, `write outbox ${usage}`);
  if ((given[0] ?? "") === "")
    throw new OutboxError(
      "usage",
      `${name} needs ${rest.name} after --`,
      `see outbox ${name} --help`,
    );
}

function checkExclusions(
  given: ReadonlyMap<string, unknown>,
  groups: readonly (readonly string[])[],
): void {
  for (const group of groups) {
    const [first, second] = group.filter((flag) => given.has(flag));
    if (first !== undefined && second !== undefined)
      throw new OutboxError(
        "usage",
        `--${first} and --${second} exclude each other`,
        "give one of them",
      );
  }
}

function quote(word: string): string {
  return `"${word}"`;
}
