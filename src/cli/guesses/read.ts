/**
 * Finds the command and the flags that a wrong command line meant. Only their names are replaced:
 * no argument is added, dropped or moved to a flag.
 *
 * Each guess is a `Meaning`, whose `line` is what to type instead. `isSame` marks a plain synonym
 * (`list` for `ls`), which can keep the user's arguments. Any other guess is only related.
 */
import { exactGuesses } from "../../app/messages/filter_guesses.ts";
import { readRef } from "../../core/ref.ts";
import { nearest } from "../../core/text.ts";
import { type Command, type Flag, placesFor } from "../args/command.ts";
import { typed } from "../args/filter_hints.ts";
import { COMMON } from "../args/flags.ts";
import { choicesOf, commandAt, couldBeFlag } from "../args/parse.ts";
import { COMMANDS, FLAGS, type Meaning, pair, WITH_COMMAND, WITH_ID } from "./vocabulary.ts";

export interface GuessedCommandLine {
  readonly command: Command;
  /** What follows the command's name, with the right names of flags. */
  readonly args: string[];
  /** The corrected flags with their values. A boolean flag has the value "". */
  readonly flags: (readonly [name: string, value: string])[];
  /** The positional arguments. */
  readonly words: string[];
  /** The corrections: first that of the command, if it was wrong, and then those of arguments. */
  readonly meanings: Meaning[];
  /** The flags that have no plain synonym. */
  readonly unknown: string[];
}

/** Returns null if no command is recognisable. */
export function readLine(
  argv: readonly string[],
  commands: readonly Command[],
): GuessedCommandLine | null {
  const at = commandAt(argv.map((word) => (word === "-c" ? "--config" : word)));
  const [first = "", second = ""] = argv.slice(at);
  // `--list` alone may mean a command. For `--limit 5 ls`, the parser's own hint is kept.
  if (couldBeFlag(first) && second !== "") return null;

  // Two words may name one command: `hold rm`, or a pasted `outbox ls` with the program's name.
  const byPair =
    first === "outbox" ? meaningOf(second, commands) : COMMANDS.get(pair([first, second]))?.[0];
  // A number of 9 to 15 digits is more likely a chat ID or a phone number than a message.
  const isId = readRef(second).ref !== null && !/^\d{9,15}$/.test(second);
  // Arguments can change the meaning: `get 417` means `show`, and `run -- CMD` means `exec`.
  const byId = isId ? WITH_ID.get(first)?.[0] : undefined;
  const byCommand = argv.slice(0, -1).includes("--") ? WITH_COMMAND.get(first)?.[0] : undefined;
  const meaning = byCommand ?? byPair ?? byId ?? meaningOf(first, commands);
  const reading = meaning === undefined ? null : readingOf(meaning, commands);
  if (meaning === undefined || reading === null) return null;

  const resemblesRun = /^ru.$/.test(second);
  const isPair = byPair !== undefined || (meaning.line === "inbox run" && resemblesRun);
  const count = isPair ? 2 : 1;
  const needsNoCorrection = meaning.line === argv.slice(at, at + count).join(" ");
  if (needsNoCorrection) reading.meanings.pop();

  // A synonym may add words, which count as typed: `flush` means `run --once`.
  const afterName = meaning.line.slice(reading.command.name.length);
  const addedWords = meaning.isSame ? afterName.split(" ").slice(1) : [];
  readArguments(reading, [...addedWords, ...argv.toSpliced(at, count)], commands);

  // An unknown flag may point to another command: `run --daemon` leads to `help service`.
  const [elsewhere] = reading.unknown.flatMap(
    (flag) => COMMANDS.get(pair([reading.command.name, `--${flag}`])) ?? [],
  );
  return elsewhere === undefined ? reading : readingOf(elsewhere, commands);
}

/** Returns the reading of a command without arguments. */
export function readingOf(
  meaning: Meaning,
  commands: readonly Command[],
): GuessedCommandLine | null {
  const command = commands.find(({ name }) => `${meaning.line} `.startsWith(`${name} `));
  if (command === undefined) return null;
  return { command, args: [], flags: [], words: [], meanings: [meaning], unknown: [] };
}

/** Returns what a word means as a command. */
export function meaningOf(text: string, commands: readonly Command[]): Meaning | undefined {
  const word = COMMANDS.has(text) ? text : text.toLowerCase().replace(/^--/, "");
  if (commands.some(({ name }) => name === word)) return { line: word, isSame: true };
  if (readRef(word).ref !== null) return { line: "show", isSame: false };
  const names = commands.map(({ name }) => name.replace(/ .*/, ""));
  const meaning = COMMANDS.get(word)?.[0] ?? filterMeant(word, "ls ") ?? typoOf(word, names);
  return meaning?.line === "inbox" ? { ...meaning, line: "inbox run" } : meaning;
}

/**
 * Returns the filters for a word such as `dead` or `failed`. No filter selects just held messages.
 * @param command `"ls "` if the word was typed as a command; only then can it be a plain synonym
 */
function filterMeant(word: string, command = ""): Meaning | undefined {
  const guesses = exactGuesses(word).filter(({ isHeld }) => !isHeld);
  const line = guesses.map(({ filters }) => command + typed(filters).trim()).join(" or ");
  return line === "" ? undefined : { line, isSame: command !== "" && guesses.length === 1 };
}

function typoOf(word: string, names: readonly string[], dashes = ""): Meaning | undefined {
  const near = nearest(word, names);
  // A word with two extra letters is not a typo: `unpurge` and `--reinstall` mean something else.
  return near === null ? undefined : { line: dashes + near, isSame: word.length < near.length + 2 };
}

/** A flag, with hyphens or with the dashes that a word processor makes of them. */
const FLAG = /^(?:--?|-?[–—−－]{1,2}-?)([a-z][\w-]*)(=.*)?$/is;

/** Consumes `tokens`, and adds each word and flag to `reading`. */
function readArguments(
  reading: GuessedCommandLine,
  tokens: string[],
  commands: readonly Command[],
): void {
  for (let token; (token = tokens.shift()) !== undefined;) {
    if (["--", "--help", "-h"].includes(token)) {
      // The rest of the line stays as it was typed.
      const onlyWordsFollow = token === "--" && reading.command.rest === undefined;
      if (onlyWordsFollow) reading.words.push(...tokens);
      reading.args.push(token, ...tokens.splice(0));
    } else if (FLAG.test(token)) readFlag(reading, token, tokens, commands);
    else readWord(reading, token);
  }
}

/** Adds a positional argument. If it must be one of some choices, a typo is corrected. */
function readWord({ command, args, words, meanings }: GuessedCommandLine, token: string): void {
  const place = placesFor(command, words)[words.length];
  const isWrong = place?.choices?.includes(token) === false;
  const meant = isWrong ? typoOf(token, choicesOf(command, place)) : undefined;
  if (meant !== undefined) meanings.push(meant);

  const word = meant?.line ?? token;
  args.push(word);
  words.push(word);
}

/** Adds a flag under its right name. If the next token is its value, removes that from `rest`. */
function readFlag(
  { command, args, flags, meanings, unknown }: GuessedCommandLine,
  token: string,
  rest: string[],
  commands: readonly Command[],
): void {
  const [, name = "", attached = ""] = FLAG.exec(token) ?? [];
  const nextCouldBeValue = attached === "" && !couldBeFlag(rest[0] ?? "--");
  const isAlone = attached === "" && !nextCouldBeValue;

  const meant = flagMeant(command, name, isAlone) ?? flagTypo(command, name, commands);
  const isCorrected = meant !== undefined && meant.line + attached !== token;
  if (isCorrected) meanings.push(meant);

  // Empty if the flag has no plain synonym.
  const rightName = meant?.isSame === true ? meant.line.slice(2) : "";
  const isSwitch = flagOf(command, rightName)?.type === "boolean";
  const isSynonym = rightName !== name && FLAGS.has(name);
  // The 5 of `--tail 5` is a value, and must not become the ID of a message.
  const isSwitchWithValue = isSwitch && isSynonym && nextCouldBeValue;
  if (rightName === "" || isSwitchWithValue) unknown.push(name);

  const takesNext = isSwitch ? isSwitchWithValue : nextCouldBeValue;
  const value = takesNext ? rest.splice(0, 1) : [];
  flags.push([rightName, value[0] ?? attached.slice(1)]);
  args.push(`--${rightName}${attached}`, ...value);
}

/**
 * Returns the flags of the command that a word means, without allowing for typos.
 * @param isAlone whether no value follows, so that a word such as `error` can only be a status
 */
export function flagMeant(command: Command, word: string, isAlone = false): Meaning | undefined {
  const name = word.length === 1 ? word : word.toLowerCase().replaceAll("_", "-");
  const status = "status" in command.flags ? filterMeant(name) : undefined;
  const flag = flagOf(command, name);
  if (status !== undefined && isAlone && flag?.type === "string") return status;
  if (flag !== undefined) return { line: `--${name}`, isSame: true };

  // A `line` lists alternatives, such as `--all|--limit 0`. A plain synonym means the first that
  // the command has; a related word means any of them. An empty `line` (`--yes`) has only a note.
  for (const meaning of FLAGS.get(name) ?? []) {
    const own = meaning.line.split("|").filter((flag) => flagOf(command, flag.split(/--| /)[1]));
    if (own.length > 0 || meaning.line === "")
      return { ...meaning, line: own.slice(0, meaning.isSame ? 1 : undefined).join(" or ") };
  }
  return status;
}

function flagTypo(command: Command, name: string, all: readonly Command[]): Meaning | undefined {
  // A word that means something elsewhere is no typo: `--for` is not `--force`.
  const isKnown = FLAGS.has(name) || all.some(({ flags }) => Object.hasOwn(flags, name));
  if (isKnown || name.length < 2 || name.startsWith("no-")) return undefined;
  return typoOf(name, Object.keys({ ...COMMON, ...command.flags }), "--");
}

export function flagOf(command: Command, name = ""): Flag | undefined {
  const flags = { ...COMMON, ...command.flags };
  return Object.hasOwn(flags, name) ? flags[name] : undefined;
}
