/** Reads a wrong command line leniently: finds the command and the flags that were meant. */
import { readRef } from "../../core/ref.ts";
import { nearest } from "../../core/text.ts";
import type { Command } from "../args/command.ts";
import { COMMON } from "../args/flags.ts";
import { couldBeFlag } from "../args/parse.ts";
import { add, corrected, definitionOf, type Draft, flagsOf, hasSelection } from "./draft.ts";
import { COMMANDS, ELSEWHERE, FLAGS, type Meaning, NOUN, STATES, WITH_ID } from "./vocabulary.ts";

/** Whether a word names a message. A longer number is more likely a chat or a phone. */
export function isId(word: string): boolean {
  return readRef(word).ref !== null && !/^\d{9,15}$/.test(word) && !word.includes("//");
}

/** Returns the draft and the command as it was typed, or null if no command is recognisable. */
export function readLine(
  argv: readonly string[],
  commands: readonly Command[],
): { readonly draft: Draft; readonly typed: string } | null {
  // A pasted line may repeat the program's name, and a bare ID asks for its message.
  const start =
    argv[0] === "outbox" ? [] : isId(argv[0] ?? "") ? ["show", ...argv.slice(0, 1)] : null;
  if (start !== null) {
    const read = readLine([...start, ...argv.slice(1)], commands);
    if (read !== null) corrected(read.draft);
    return read;
  }
  const tokens = plainTokens(argv);
  const isRetyped = tokens.join("\0") !== argv.join("\0");
  const at = commandAt(tokens, commands);
  const [first = "", second = ""] = tokens.slice(at);
  const others = (count: number): string[] => tokens.toSpliced(at, count);
  const verb = NOUN.test(first) && meaningOf(second, commands) !== undefined ? second : first;
  const pair = `${first} ${second}`;
  const isPair = COMMANDS.has(pair) || commands.some(({ name }) => name === pair);
  const typed = isPair ? pair : verb;
  const isNoun = NOUN.test(second) && !["enqueue", "test"].includes(first);
  const given = others(isPair || verb !== first || isNoun ? 2 : 1);
  const byId = isId(given[at] ?? "") ? WITH_ID.get(typed) : undefined;
  const meaning = byId ?? meaningOf(typed, commands) ?? typoOf(typed, commands);
  const draft = meaning === undefined ? null : draftOf(meaning, given, commands);
  if (draft === null) return null;
  if (meaning?.line !== typed || verb !== first) {
    draft.meant.unshift(meaning?.line.replace(/ \[--.*\]| \d.*|[[\]]/g, "") ?? "");
    corrected(draft);
  }
  if (isRetyped) corrected(draft, undefined, "use plain quotes, hyphens and spaces");
  if (tokens.slice(0, at).some((token) => token.startsWith("--") && !isCommon(token)))
    corrected(draft);
  return { draft, typed };
}

function isCommon(token: string): boolean {
  return Object.hasOwn(COMMON, token.slice(2).split("=", 1)[0] ?? "");
}

/** Undoes what a word processor does to a command: dashes, quotes and no-break spaces. */
function plainTokens(argv: readonly string[]): string[] {
  const tokens: string[] = [];
  const words = argv.flatMap((word) =>
    /^[-–—].*\u00a0|\u00a0[-–—]/.test(word) ? word.split("\u00a0").filter(Boolean) : [word],
  );
  for (let at = 0; at < words.length; at++) {
    const word = (words[at] ?? "")
      .replace(/^[-–—−－]?[–—−－]-?(?=[a-z]{2})/, "--")
      .replace(/^[–—−－](?=[a-z]$)/, "-");
    const end = /^(?:--[\w-]+=)?[“‘„]/.test(word)
      ? words.slice(at, at + 200).findIndex((each) => /.[”’“]$/.test(each))
      : -1;
    const phrase = [word, ...words.slice(at + 1, at + end + 1)].join(" ");
    tokens.push(end === -1 ? word : phrase.slice(0, -1).replace(/[“‘„]/, ""));
    at += Math.max(end, 0);
  }
  return tokens;
}

/** Returns the position of the command, which any flag may precede. */
function commandAt(tokens: readonly string[], commands: readonly Command[]): number {
  for (let at = 0; at < tokens.length; at++) {
    const token = tokens[at] ?? "";
    if (!couldBeFlag(token)) return at;
    const name = token.replace(/^--?/, "");
    const common = Object.hasOwn(COMMON, name) ? name : FLAGS.get(name)?.line;
    const isGlobal = ["config", "db", "source"].includes(common ?? "");
    const isNext = meaningOf(tokens[at + 1] ?? "", commands) !== undefined;
    if (isGlobal || (!isNext && !token.includes("=") && !couldBeFlag(tokens[at + 1] ?? ""))) at++;
  }
  return 0;
}

/** Returns what a word means as a command, without allowing for typos. */
export function meaningOf(typed: string, commands: readonly Command[]): Meaning | undefined {
  const word = COMMANDS.has(typed) ? typed : typed.toLowerCase().replace(/^--/, "");
  if (commands.some(({ name }) => name === word)) return { line: word };
  const state = STATES.get(word);
  return COMMANDS.get(word) ?? (state && { line: `ls ${state.line}`, note: state.note });
}

export function typoOf(typed: string, commands: readonly Command[]): Meaning | undefined {
  const firstWords = commands.map(({ name }) => name.split(" ", 1)[0] ?? "");
  const near = nearest(typed, firstWords);
  const command = commands[firstWords.indexOf(near ?? "")];
  return command === undefined ? undefined : { line: command.name };
}

/** Reads the words of a meaning, then those of the user. */
function draftOf(
  { line, note }: Meaning,
  given: readonly string[],
  commands: readonly Command[],
): Draft | null {
  const command = commands.find(({ name }) => `${line} `.startsWith(`${name} `));
  if (command === undefined) return null;
  const [, bare = ""] = /\[([^[\]]*)\]/.exec(line) ?? [];
  const preset = line.replace(` [${bare}]`, "").slice(command.name.length).split(" ").slice(1);
  const notes = note === undefined ? [] : [note];
  const draft: Draft = {
    command,
    flags: [],
    words: [],
    rest: null,
    meant: [],
    notes,
    isChanged: false,
  };
  // A topic takes no arguments or flags.
  const isTopic = command.name === "help" && preset.length > 0;
  const typed = given.filter((word, at) => at > 0 || !isSubcommand(word, line));
  const elsewhere = readTokens(draft, isTopic ? preset : [...preset, ...typed], commands);
  if (elsewhere !== undefined) {
    const common = given.filter((word, at) => isCommon(word) || isCommon(given[at - 1] ?? ""));
    const other = draftOf(elsewhere, common, commands);
    if (other !== null) corrected(other);
    return other;
  }
  if (!hasSelection(draft) && bare !== "") {
    readTokens(draft, bare.split(" "), commands);
    if (bare.includes("--dry-run")) draft.notes.push("--dry-run only counts the messages");
  }
  // A flag of the user replaces the same flag of the meaning.
  for (const name of preset.map((word) => word.slice(2))) {
    const [first, second] = draft.flags.filter((flag) => flag.name === name);
    if (first !== undefined && second !== undefined)
      draft.flags = draft.flags.filter((flag) => flag !== first);
  }
  return draft;
}

/** `dlq list` and `inbx run` have a second word that the meaning includes. */
function isSubcommand(word: string, line: string): boolean {
  if (line === "inbox run") return nearest(word, ["run"]) !== null;
  return line.startsWith("ls") && ["list", "ls"].includes(word);
}

/** Adds flags and words to the draft. Returns another meaning if a flag calls for one. */
function readTokens(
  draft: Draft,
  given: readonly string[],
  commands: readonly Command[],
): Meaning | undefined {
  const tokens = [...given];
  const { name: command, rest } = draft.command;
  let after: string[] = [];
  for (let token; (token = tokens.shift()) !== undefined;) {
    const parts = unbundled(draft, token);
    if (parts.length > 1) tokens.unshift(...parts);
    else if (token === "--") {
      if (rest === undefined) draft.words.push(...tokens.splice(0));
      else draft.rest = tokens.splice(0);
    } else if (couldBeFlag(token)) {
      const [, name = "", value] = /^--?([^=]*)(?:=(.*))?$/s.exec(token) ?? [];
      if (/^(?:h|help)$/i.test(name)) return { line: `help ${command}` };
      if (name === "version") return { line: "version" };
      const elsewhere = ELSEWHERE.get(`${command} ${name}`);
      if (elsewhere !== undefined) return elsewhere;
      const next = (): string | null =>
        value ?? (couldBeFlag(tokens[0] ?? "--") ? null : (tokens.shift() ?? null));
      const count = draft.flags.length;
      readFlag(draft, { token, name, value, peek: value ?? tokens[0] ?? "", next }, commands);
      if (draft.unknown !== undefined) break;
      after = draft.flags[count]?.after ?? [];
    } else {
      draft.words.push(token);
      after.push(token);
    }
  }
  return undefined;
}

/** Splits `-fn3` into `-f -n 3`, and reads `ls -3` as git and head do. */
function unbundled(draft: Draft, token: string): string[] {
  if (/^-\d+$/.test(token) && "limit" in draft.command.flags) return ["-n", token.slice(1)];
  if (token === "-ojson") return ["-o", "json"];
  const [, letters = "", digits = ""] = /^-([a-z]{1,3})(\d*)$/.exec(token) ?? [];
  const singles = letters.split("");
  const isKnown = FLAGS.has(letters) || definitionOf(draft, letters) !== undefined;
  if (letters === "" || (isKnown && digits === "") || !singles.every((each) => FLAGS.has(each)))
    return [token];
  return [...singles.map((letter) => `-${letter}`), ...(digits === "" ? [] : [digits])];
}

interface TypedFlag {
  readonly token: string;
  readonly name: string;
  /** What follows `=`. */
  readonly value: string | undefined;
  /** What may be its value. */
  readonly peek: string;
  /** Takes its value. */
  readonly next: () => string | null;
}

function readFlag(draft: Draft, typed: TypedFlag, commands: readonly Command[]): void {
  const { token, name, value, peek, next } = typed;
  const isOwn = definitionOf(draft, name) !== undefined;
  const found = isOwn ? { line: name } : flagMeant(draft, typed, commands);
  if (found === undefined) {
    draft.unknown = name;
    return;
  }
  const [meant = "", fixed] = found.line.split("=");
  const flag = definitionOf(draft, meant);
  const shown = flag === undefined ? undefined : `--${found.line.replace("=", " ")}`;
  if (!isOwn || !token.startsWith("--")) corrected(draft, shown, found.note);
  if (meant === "" && value === undefined) return;
  if (meant === "") draft.unknown = name;
  else if (flag === undefined) draft.words.push(...[next() ?? []].flat());
  else if (flag.type === "string") {
    const text = fixed ?? next();
    if (text === null) draft.unknown = meant;
    else add(draft, meant, text);
  } else if (FORMAT.test(name) || /^(?:true|yes|client)$/.test(peek)) {
    next();
    add(draft, meant);
    corrected(draft);
  } else if (value === undefined) add(draft, meant);
  // The parser refuses the value of a switch only in this form.
  else draft.unknown = name;
}

const FORMAT = /^(?:o|output|format|fmt)$/;

/** Returns a flag or argument of the command, as `name` or `name=value`; empty to drop the flag. */
function flagMeant(
  draft: Draft,
  { name, peek }: TypedFlag,
  commands: readonly Command[],
): Meaning | undefined {
  const { words, flags, name: command } = draft.command;
  const fits = (candidate: string): boolean =>
    candidate === "" ||
    definitionOf(draft, candidate.split("=", 1)[0] ?? "") !== undefined ||
    words.some((word) => word.name === candidate);
  if (FORMAT.test(name) && /^(?:(?:nd)?jsonl?|prometheus)$/.test(peek)) {
    const line = peek === "prometheus" ? peek : "json";
    return fits(line) ? { line } : undefined;
  }
  if (FORMAT.test(name) && "json" in flags && command !== "backup")
    return { line: "json", note: "the only formats are text and JSON" };
  const state = "status" in flags ? stateFor(draft, name) : undefined;
  if (state !== undefined) return { ...state, line: state.line.slice(2).replace(" ", "=") };
  const plain = name.replace(/([a-z])([A-Z])/g, "$1-$2").replaceAll("_", "-");
  const key = name.length === 1 ? name : plain.toLowerCase();
  // `--tail 5` is a number of lines, as for docker and kubectl.
  const alias = FLAGS.get(["tail", "l"].includes(key) && /^\d+$/.test(peek) ? "lines" : key);
  const line = alias?.line.split("|").find(fits);
  if (line !== undefined)
    return { line, note: alias?.line.endsWith(line) ? alias.note : undefined };
  // A word that means something elsewhere is no typo: `--for` is not `--force`.
  if (alias !== undefined || name.length < 2 || commands.some((each) => name in each.flags))
    return undefined;
  const near = name.startsWith("no-") ? null : nearest(name, Object.keys(flagsOf(draft)));
  return near === null ? undefined : { line: near };
}

/** Returns the filter that a word for a group of messages means to this command. */
export function stateFor({ command }: Draft, word: string): Meaning | undefined {
  const state = STATES.get(word.toLowerCase());
  // Only `failed` and its like have a note. A dead letter cannot be cancelled.
  if (state?.note === undefined) return state;
  if (command.name === "cancel") return { line: "--failing" };
  return command.name === "purge" ? { line: state.line } : state;
}
