/**
 * The strict check in front of citty, which accepts unknown flags, missing values, repeats and
 * surplus arguments. Each is an error here, because a typing mistake could send a wrong message.
 * `../guesses` replaces an error's hint if it can tell what the user meant.
 */
import { OutboxError } from "../../core/errors.ts";
import { HIDDEN, quoted } from "../../core/text.ts";
import type { CheckedLine } from "./args.ts";
import { type Command, type Flag, maybeSecret, placesFor, type Positional } from "./command.ts";
import { COMMON } from "./flags.ts";

/** What a command line asks for. */
export type Parsed =
  | { readonly what: "run"; readonly command: Command; readonly line: CheckedLine }
  | { readonly what: "help"; readonly command: Command | null }
  | { readonly what: "version" }
  /** The line names no command. */
  | { readonly what: "nothing" };

/** Each given flag by name, with its occurrences as `--name` or `--name=value`. */
type Given = Map<string, string[]>;

/** Returns the first argument after the common flags, so that only that command is loaded. */
export function commandName(argv: readonly string[]): string {
  return argv[commandAt(argv)] ?? "";
}

export function commandAt(argv: readonly string[]): number {
  let at = 0;
  for (let word; Object.hasOwn(COMMON, flagName((word = argv[at] ?? ""))) && isOption(word); at++)
    if (COMMON[word.slice(2)]?.type === "string") at++;
  return at;
}

/**
 * Checks a command line. Nothing after `--help` is read.
 * @throws OutboxError `usage`
 */
export function parse(argv: readonly string[], commands: readonly Command[]): Parsed {
  const given: Given = new Map();
  let at = 0;
  for (; isOption(argv[at] ?? ""); at++) {
    const word = argv[at] ?? "";
    if (isHelp(word)) return { what: "help", command: null };
    if (word === "--version") return versionAlone(argv.slice(at + 1));
    refuseCommandFlag(flagName(word), commands);
    at += readFlag(argv, at, { flags: COMMON, command: "", given });
  }

  const name = argv[at];
  if (name === undefined) return { what: "nothing" };
  const family = commands.filter((each) => each.name.startsWith(`${name} `));
  const [first] = family;
  if (first === undefined)
    return parseCommand(findCommand(name, commands), argv.slice(at + 1), given);

  const second = argv[at + 1];
  if (second !== undefined && isHelp(second)) return { what: "help", command: first };
  if (second !== undefined && !isOption(second))
    return parseCommand(findCommand(`${name} ${second}`, family), argv.slice(at + 2), given);
  const names = family.map((each) => each.name).join(", ");
  throw new OutboxError(
    "usage",
    `${name} requires a subcommand`,
    `use one of ${names}; see outbox ${first.name} --help`,
  );
}

/** Checks what follows the name of a command. */
function parseCommand(command: Command, argv: readonly string[], given: Given): Parsed {
  const flags = { ...COMMON, ...command.flags };
  const words: string[] = [];
  let rest: readonly string[] | null = null;
  /** Whether `--` was read. After it, no word is a flag. */
  let isLiteral = false;
  const wordsAfter = new Map<string, string>();
  for (let at = 0; at < argv.length; at++) {
    const word = argv[at] ?? "";
    // The -h of `send df -h failed` must not print our help and exit 0.
    const isWithinText = word === "-h" && takesText(command) && words.length > 0;

    if (isLiteral || isPositional(word, command)) words.push(word);
    else if (word === "--" && command.rest !== undefined) {
      rest = argv.slice(at + 1);
      break;
    } else if (word === "--") isLiteral = true;
    else if (isHelp(word) && !isWithinText) return { what: "help", command };
    else {
      at += readFlag(argv, at, { flags, command: command.name, given });
      const next = argv[at + 1];
      if (next !== undefined && isPositional(next, command)) wordsAfter.set(flagName(word), next);
    }

    // Without its `--`, the -h of `exec df -h` would print our help and exit 0.
    const hasStrayWord = words.length > 0 && command.words.length === 0;
    if (hasStrayWord && !argv.includes("--")) checkRest(null, command);
  }

  checkRest(rest, command);
  checkWords(words, command);
  if (takesText(command) && !isLiteral) refuseDash(words);
  checkExclusions(given, [["db", "source"], ...(command.excludes ?? [])]);

  const rawArgs = [...[...given.values()].flat(), "--", ...words];
  const used = Object.fromEntries(Object.entries(flags).filter(([name]) => given.has(name)));
  const line = { rawArgs, flags, given: used, rest: rest ?? [], wordsAfter };
  return { what: "run", command, line };
}

/** @throws OutboxError `usage` */
export function findCommand(name: string, commands: readonly Command[]): Command {
  const found = commands.find((command) => command.name === name);
  if (found !== undefined) return found;
  throw new OutboxError("usage", `unknown command ${quote(name)}`, "see outbox --help");
}

/** `-` (stdin) and the empty string are not options. */
function isOption(word: string): boolean {
  return word.length > 1 && word.startsWith("-");
}

/** `--- FAIL`, `- item` and `-100` cannot be flags, so they are accepted as a flag's value. */
export function couldBeFlag(word: string): boolean {
  return isOption(word) && /^--$|^--?[a-z][\w-]*(?:=|$)/i.test(word);
}

function isPositional(word: string, command: Command): boolean {
  if (takesText(command)) return !couldBeFlag(word);
  return !isOption(word) || isNegativeDestination(word, command);
}

function takesText({ words: [first] }: Command): boolean {
  return first?.name === "TEXT";
}

/** Many programs read stdin for a lone `-`, which would here become the whole text. */
function refuseDash(words: readonly string[]): void {
  if (words.length !== 1 || words[0] !== "-") return;
  const hint = 'omit it to read stdin, or put -- before it for the text "-"';
  throw new OutboxError("usage", "- does not read stdin", hint);
}

/** Whether the word is a destination such as the chat ID `-100123`. */
function isNegativeDestination(word: string, { words: [first] }: Command): boolean {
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
  readonly flags: Readonly<Record<string, Flag>>;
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
  if (flag.type === "boolean" && equals !== -1)
    throw new OutboxError("usage", `--${name} does not take a value`, `use just --${name}`);
  if (flag.multiple !== true && before !== undefined)
    throw new OutboxError("usage", `--${name} cannot be repeated`, "remove one");

  if (flag.type === "boolean") {
    given.set(name, [word]);
    return 0;
  }

  const value = equals === -1 ? nextWord(name, flag, argv[at + 1], scope) : word.slice(equals + 1);
  if (value === "" && flag.allowEmpty !== true)
    throw new OutboxError(
      "usage",
      `--${name} cannot be empty, but its value is ""`,
      unsetHint(name, flag),
    );
  const values = before ?? [];
  values.push(`--${name}=${value}`);
  given.set(name, values);
  return equals === -1 ? 1 : 0;
}

/** Returns the word after a flag as its value. */
function nextWord(
  name: string,
  flag: Flag,
  word: string | undefined,
  { flags }: FlagScope,
): string {
  if (word === undefined)
    throw new OutboxError("usage", `--${name} requires a value`, `use --${name} ${flag.valueHint}`);
  if (couldBeFlag(word))
    throw new OutboxError(
      "usage",
      `--${name} requires a value, but ${quote(word)} looks like a flag`,
      Object.hasOwn(flags, flagName(word))
        ? unsetHint(name, flag)
        : `to pass it as the value, use --${name}=${quoted(word)}`,
    );
  if (name === "text" && word === "-") {
    const reading = Object.hasOwn(flags, "text-file") ? "--text-file -" : '--text "$(cat)"';
    throw new OutboxError(
      "usage",
      "--text - does not read stdin",
      `use ${reading}, or --text=- for the text "-"`,
    );
  }
  return word;
}

/** Never advises omitting the flag, which may be required or be the only filter of a purge. */
function unsetHint(name: string, { valueHint }: Flag): string {
  return `check for an unset shell variable, and use --${name} ${valueHint}`;
}

function unknownFlag(word: string, { command }: FlagScope): OutboxError {
  const shown = word.startsWith("--") ? `--${flagName(word)}` : quote(word);
  const [where, help] = command === "" ? ["", "--help"] : [` for ${command}`, `${command} --help`];
  return new OutboxError("usage", `unknown flag ${shown}${where}`, `see outbox ${help}`);
}

/** Refuses a command's own flag if it comes before the command, as in `outbox --limit 5 ls`. */
function refuseCommandFlag(name: string, commands: readonly Command[]): void {
  if (Object.hasOwn(COMMON, name)) return;
  if (commands.some((command) => Object.hasOwn(command.flags, name)))
    throw new OutboxError(
      "usage",
      `--${name} must come after the command`,
      `use outbox COMMAND --${name}`,
    );
}

/** Refuses words after `--version`, because they may be a command that was meant to run. */
function versionAlone([surplus]: readonly string[]): Parsed {
  if (surplus === undefined) return { what: "version" };
  throw new OutboxError(
    "usage",
    `unexpected argument ${quote(surplus)} after --version`,
    "run outbox --version",
  );
}

function checkWords(words: readonly string[], command: Command): void {
  const help = `see outbox ${command.name} --help`;
  const places = placesFor(command, words);
  const shown = (word: string): string => (maybeSecret(word, places) ? HIDDEN : quote(word));
  const most = places.reduce((sum, word) => sum + word.max, 0);
  const surplus = words[most];
  if (surplus !== undefined)
    throw new OutboxError("usage", `unexpected argument ${shown(surplus)}`, help);

  let at = 0;
  for (const word of places) {
    const value = words[at];
    if (word.required !== false && value === undefined) {
      const what = word.choices === undefined ? word.name : `${word.name}, ${oneOf(command, word)}`;
      throw new OutboxError("usage", `${command.name} requires ${what}`, help);
    }
    if (value !== undefined && !word.isOpen && word.choices?.includes(value) === false)
      throw new OutboxError(
        "usage",
        `unknown ${word.name} ${shown(value)}`,
        `use ${oneOf(command, word)}`,
      );
    at += Math.min(word.max, words.length - at);
  }
}

/** Returns the choices that help shows. `completion sources` is only for completion scripts. */
export function choicesOf({ usage }: Command, { choices = [] }: Positional): readonly string[] {
  const shown = choices.filter((choice) => usage.includes(choice));
  return shown.length > 0 ? shown : choices;
}

function oneOf(command: Command, word: Positional): string {
  return `one of ${choicesOf(command, word).join(", ")}`;
}

/**
 * Demands `--` before the user's own command, so that its flags are not read as flags of outbox.
 */
function checkRest(given: readonly string[] | null, { name, usage, rest }: Command): void {
  if (rest === undefined) return;
  if (given === null)
    throw new OutboxError(
      "usage",
      `${name} requires -- before ${rest.name}`,
      `usage: outbox ${usage}`,
    );
  if ((given[0] ?? "") === "")
    throw new OutboxError(
      "usage",
      `${name} requires ${rest.name} after --`,
      `see outbox ${name} --help`,
    );
}

function checkExclusions(given: Given, groups: readonly (readonly string[])[]): void {
  for (const group of groups) {
    const [first, second] = group.filter((flag) => given.has(flag));
    if (first !== undefined && second !== undefined)
      throw new OutboxError(
        "usage",
        `--${first} cannot be combined with --${second}`,
        "remove one",
      );
  }
}

function quote(word: string): string {
  return `"${word}"`;
}
