/** Moves the arguments and values of a draft to the flags where they belong. */
import { isDuration } from "../../core/duration.ts";
import { objectProblem } from "../../core/json.ts";
import { readRef } from "../../core/ref.ts";
import { isConnectionUrl, nearest, quoted, splitPassword } from "../../core/text.ts";
import { guessKey } from "../../settings/guesses.ts";
import type { Command } from "../args/command.ts";
import { COMMON } from "../args/flags.ts";
import { choicesOf } from "../args/parse.ts";
import { isPipedByPerson } from "../terminal/input.ts";
import type { Io } from "../terminal/io.ts";
import {
  add,
  corrected,
  definitionOf,
  type Draft,
  type DraftFlag,
  has,
  valueError,
} from "./draft.ts";
import { isId, stateFor } from "./read.ts";
import { COPY, DURATION_AND_TIME, OTHER_NOUN } from "./vocabulary.ts";

const BODIES = ["body", "body-file", "text", "text-file", "batch"];
const DATABASE = /^\S+\.(?:db|sqlite3?)$/;

export function repair(draft: Draft, io: Io): void {
  for (const flag of draft.flags) joinValue(draft, flag, io);
  if (has(draft, "export")) takeTarget(draft);
  nameWords(draft);
  if (draft.command.name === "enqueue") completeMessage(draft, io);
  else placeWords(draft, io);
  for (const flag of draft.flags) repairValue(draft, flag, io);
  // Only a terminal can show the table of `--watch`.
  if (has(draft, "watch") && !has(draft, "json") && !io.terminal().stdout) add(draft, "json");
}

/** In `copy other.db` and `export --to other.db`, the database is the target and selects nothing. */
function takeTarget(draft: Draft): void {
  const isCopy = draft.notes.includes(COPY);
  const isDatabase = (text: string | null | undefined): boolean =>
    isConnectionUrl(text ?? "") || DATABASE.test(text ?? "");
  const flag = draft.flags.find(({ name, value }) => name === "to" && isDatabase(value));
  if (flag === undefined && !isCopy) return;
  draft.flags = draft.flags.filter((each) => each !== flag);
  const word = flag === undefined && isDatabase(draft.words.at(-1)) ? draft.words.pop() : undefined;
  draft.target = flag?.value ?? word ?? "copy.db";
  corrected(draft, undefined, COPY);
}

function capacity({ words }: Command): number {
  return words.reduce((sum, word) => sum + word.max, 0);
}

/** Joins a value that the shell has split: `--text hello world`, `--delay 5 minutes`. */
function joinValue(draft: Draft, flag: DraftFlag, io: Io): void {
  const { name, value, after } = flag;
  if (value === null || after.length === 0) return;
  const { valueHint = "" } = definitionOf(draft, name) ?? {};
  // In `send -m hello me` and `test --text hello me`, the last word is the destination.
  const needsOne =
    draft.command.name === "enqueue"
      ? !has(draft, "to") && (draft.isChanged || valueHint !== "TEXT")
      : /^(?:test|hold)$/.test(draft.command.name) && !has(draft, "to", "kind", "all");
  const spare = after.length - Number(needsOne && after.length === draft.words.length);
  const joined = (count: number): string => [value, ...after.slice(0, count)].join(" ");
  const isText = valueHint === "TEXT" && draft.command.name !== "revive";
  const count = Array.from({ length: Math.min(after.length, 8) }, (_, at) => at + 1).findLast(
    (each) =>
      valueHint === "JSON"
        ? objectProblem(joined(each)) === null
        : /^(?:TIME|DURATION)$/.test(valueHint) &&
          (isDuration(withoutNow(joined(each))) ||
            valueError(draft, timeFlag(name), joined(each), io) === null),
  );
  const taken = isText ? spare : (count ?? 0);
  if (taken === 0) return;
  flag.value = joined(taken);
  const start = draft.words.findIndex((_, at) =>
    after.slice(0, 8).every((word, offset) => draft.words[at + offset] === word),
  );
  draft.words.splice(start, taken);
  corrected(draft, undefined, "quote a value that contains spaces");
}

/** Returns the duration in `in 1h`, `+1h`, or `now + 1 hour` as `at` writes it. */
function withoutNow(text: string): string {
  return text.replace(/^(?:now ?\+ ?|\+|in )/, "");
}

function timeFlag(name: string): string {
  return DURATION_AND_TIME.find(([duration]) => duration === name)?.[1] ?? name;
}

/** Reads `to me`, `for 2h`, `kind=note` and the path of a database or settings file as flags. */
function nameWords(draft: Draft): void {
  const { name: command, words: places } = draft.command;
  if (places.some(({ name }) => /^(?:FILE|COMMAND|TOKEN|SEAT)$/.test(name))) return;
  const words = draft.words.splice(0);
  for (let word; (word = words.shift()) !== undefined;) {
    const [, key = "", value = ""] = /^([a-z-]+)=(.+)$/s.exec(word) ?? [];
    const isProse = command === "enqueue" && draft.words.length > 0;
    const isFlag = (name: string): boolean =>
      !isProse && definitionOf(draft, name)?.type === "string" && !has(draft, name);
    let flag: readonly [name: string, value: string] | undefined;
    if (isFlag(key)) flag = [key, value];
    else if (/^(?:to|for|until)$/.test(word) && isFlag(word) && words.length > 0)
      flag = [word, words.shift() ?? ""];
    else if (isConnectionUrl(word) || DATABASE.test(word)) flag = ["db", word];
    else if (/^\S+\.ya?ml$/.test(word) && command !== "enqueue") flag = ["config", word];
    if (flag === undefined || !isFlag(flag[0])) draft.words.push(word);
    else {
      add(draft, ...flag);
      corrected(draft);
    }
  }
}

/** Reads `[DEST] [TEXT...]`, and fills in examples for what `enqueue` requires. */
function completeMessage(draft: Draft, io: Io): void {
  const { words } = draft;
  const [first = ""] = words;
  const hasWords = words.length > 0;
  if (words.length === 1 && /^\S+\.(?:jsonl|ndjson)$/.test(first) && !has(draft, ...BODIES))
    add(draft, "batch", words.shift());
  const missing = has(draft, "batch") ? [] : ["kind", "to"].filter((name) => !has(draft, name));
  const isAddress =
    words.length > 1 || has(draft, ...BODIES) || /^[^\s@:]+(?:@|:\/\/)\w/.test(first);
  const to = missing.includes("to") && isAddress && !/^[{\s]/.test(first) ? words.shift() : null;
  const kind = missing[0] === "kind" && has(draft, ...BODIES) ? words.shift() : null;
  if (words.length > 0 && !has(draft, ...BODIES)) {
    const text = words.splice(0).join(" ");
    const isBody = /^[{@]|^\S+\.json$/.test(text);
    add(draft, text === "-" ? "text-file" : isBody ? "body" : "text", text);
  }
  if (hasWords && words.length === 0) corrected(draft);
  if (missing.length === 0) return;
  const names = missing.map((name) => `--${name}`).join(" and ");
  // Without another mistake, the error itself says this.
  corrected(draft, undefined, draft.isChanged ? `a message requires ${names}` : undefined);
  const examples: Readonly<Record<string, string>> = { kind: kind ?? "note", to: to ?? "me" };
  draft.flags.unshift(...missing.map((name) => ({ name, value: examples[name] ?? "", after: [] })));
  const rank = ({ name }: DraftFlag): number => (name === "kind" ? 0 : name === "to" ? 1 : 2);
  draft.flags.sort((a, b) => rank(a) - rank(b));
  if (isPipedByPerson(io) && !has(draft, ...BODIES)) add(draft, "text-file", "-");
  else if (draft.flags.every((flag) => rank(flag) < 2 || flag.name in COMMON))
    add(draft, "text", "hello");
}

/** Finds a place for the arguments that the command does not take, and adds a missing choice. */
function placeWords(draft: Draft, io: Io): void {
  const { command, words } = draft;
  const [place] = command.words;
  const [first] = words;
  const use = (name: string, value: string | null = null): void => {
    add(draft, name, value);
    corrected(draft, `--${name}`);
  };
  if (place?.choices !== undefined && place.required !== false) {
    // `config get KEY` and `config set KEY VALUE` work on the whole file.
    if (draft.meant.length > 0) noteSetting(draft, words.splice(1));
    const choices = choicesOf(command, place);
    const shell = choices.find((each) => io.env["SHELL"]?.endsWith(`/${each}`));
    const meant = first === undefined ? (shell ?? choices[0]) : nearest(first, choices);
    if (meant == null || place.choices.includes(first ?? "")) return;
    words[0] = meant;
    corrected(draft, first === undefined ? undefined : meant);
  } else if ("status" in command.flags) selectByWords(draft);
  else if (command.name === "test" && words.length > 1 && !has(draft, ...BODIES))
    use("text", words.splice(1).join(" "));
  else if (command.name === "test" && first === undefined) {
    words.push("me");
    corrected(draft);
  } else if (command.name === "revive" && !has(draft, "reset-in", "reset-epoch")) {
    if (words.length > 1 && isDuration(words.at(-1) ?? "")) use("reset-in", words.pop());
  } else if (command.name === "web" && /^\d+$/.test(first ?? "")) use("port", words.shift());
  else if (first !== undefined && capacity(command) === 0) {
    if (definitionOf(draft, first)?.type === "boolean") use(words.shift() ?? "");
    else if ("to" in command.flags && !has(draft, "to", "all")) use("to", words.shift());
    if ("for" in command.flags && isDuration(words.join(" ")))
      use("for", words.splice(0).join(" "));
  }
}

/** Names the setting that the KEY and VALUE of `config set` stand for. */
function noteSetting(draft: Draft, [key, text]: readonly string[]): void {
  if (key === undefined || text === undefined) return;
  const name = key.replace(/^dispatch\./, "");
  const file = { dispatch: { [name]: /^\d{1,9}$/.test(text) ? Number(text) : text } };
  const { hint, meant } = guessKey(["dispatch", name], file) ?? {};
  if (meant !== undefined) draft.notes.push(`the setting is ${meant}`);
  else if (hint?.startsWith("use ") === true && !hint.includes("remove")) draft.notes.push(hint);
}

/** Reads the words that are not IDs as filters: `retry failed`, `purge erp`, `cancel 1,2`. */
function selectByWords(draft: Draft): void {
  const { command } = draft;
  const hadTarget = has(draft, "into");
  const words = draft.words.splice(0).flatMap((word) => idsIn(word) ?? [word]);
  for (const word of words) {
    const state = stateFor(draft, word);
    const [name = "", value = null] = state?.line.slice(2).split(" ") ?? [];
    const isName = /^\p{L}/u.test(word) && !OTHER_NOUN.test(word) && !has(draft, "to");
    if (readRef(word).ref !== null || isPartOfId(word)) draft.words.push(word);
    else if (isDuration(word) && /^(?:purge|ls)$/.test(command.name))
      add(draft, command.name === "ls" ? "since" : "before", word);
    else if (
      command.name === "move" &&
      state === undefined &&
      word !== "all" &&
      !has(draft, "into")
    )
      add(draft, "into", word);
    else if (word === "all" && "all" in command.flags) add(draft, "all");
    else if (/^(?:all|last|latest)$/.test(word) && "limit" in command.flags)
      add(draft, "limit", word === "all" ? "0" : "1");
    else if (state !== undefined) add(draft, name, value);
    else if (isName) add(draft, "to", word);
    else draft.words.push(word);
    if (state?.note !== undefined) draft.notes.push(state.note);
  }
  const to = draft.flags.find(({ name }) => name === "to");
  if (command.name === "move" && to !== undefined && draft.words.length > 0 && !has(draft, "into"))
    to.name = "into";
  // Other commands explain such words themselves, or find no message for them.
  if (!hadTarget && has(draft, "into")) corrected(draft, "--into");
  if (capacity(command) === 0 && draft.words.length < words.length) corrected(draft);
}

/** Reads `1,2`, `#3` and `4-6`. Returns null for any other word. */
export function idsIn(word: string): string[] | null {
  const [, from, to] = /^(\d{1,8})(?:-|\.\.)(\d{1,8})$/.exec(word)?.map(Number) ?? [];
  if (from !== undefined && to !== undefined && from < to && to - from < 50)
    return Array.from({ length: to - from + 1 }, (_, at) => String(from + at));
  const ids = word.replace(/^#/, "").split(",").filter(Boolean);
  return ids.length > 0 && ids.every(isId) ? ids : null;
}

/** Whether a word is a 32-digit ID that was cut short. `dead` and `db1` are names. */
export function isPartOfId(word: string): boolean {
  const digits = word.replace(/^[\w-]+:|…$|\.{3}$/g, "");
  return /^(?:(?=[a-f]{0,3}\d)[\da-f]{4,7}|[\da-f]{8}[\da-f-]{0,27})$/i.test(digits);
}

function repairValue(draft: Draft, flag: DraftFlag, io: Io): void {
  const { name, value } = flag;
  if (value === null || value === "") return;
  const become = (other: string, text = value): void => {
    if (definitionOf(draft, other) === undefined || valueError(draft, other, text, io) !== null)
      return;
    Object.assign(flag, { name: other, value: text });
    // The flag may itself be a guess, as `--not-before` is for `--at`.
    const at = draft.meant.indexOf(`--${name}`);
    if (at !== -1) draft.meant.splice(at, 1);
    corrected(draft, other === name && at === -1 ? undefined : `--${other}`);
  };
  if (name === "db" && isConnectionUrl(value) && splitPassword(value).password !== null) {
    flag.value = splitPassword(value).address;
    draft.notes.push("put the password in PGPASSWORD or ~/.pgpass");
  } else if (name === "status") {
    const state = stateFor(draft, value);
    const [other = name, text = null] = state?.line.slice(2).split(" ") ?? [name, value];
    Object.assign(flag, { name: other, value: text });
    if (state?.note !== undefined) draft.notes.push(state.note);
  } else if (name === "body-file" && draft.meant.includes("--body-file")) {
    if (/\.(?:jsonl|ndjson)$/.test(value)) become("batch");
    else if (!/\.json$|^-$/.test(value)) become("text-file");
  } else if (name === "after" && readRef(value).ref === null) become("since");
  else if (valueError(draft, name, value, io) === null) return;
  else if (name === "max-attempts") become("retry-for");
  else if (name === "body") {
    const json = value.replace(/[“”]/g, '"');
    const file = /^@.|^[^\s{]+\.json$/.test(value) ? value.replace(/^@/, "") : null;
    if (file !== null && definitionOf(draft, "body-file") === undefined)
      corrected(draft, undefined, `to read a file, use --body "$(cat ${quoted(file)})"`);
    else if (file !== null) become("body-file", file);
    else if (/^\s*[{[‘]/.test(value)) become(name, json);
    else if (value !== "-") become("text");
  } else {
    const pair = DURATION_AND_TIME.find((each) => each.some((one) => one === name)) ?? [];
    const text = withoutNow(value);
    const other = isDuration(text) ? pair[0] : pair[1];
    if (other !== undefined && !/^[\d.]{1,8}$/.test(text)) become(other, text);
    const choices = definitionOf(draft, name)?.valueHint?.split("|") ?? [];
    const meant = choices.length > 1 ? nearest(value, choices) : null;
    if (meant !== null) become(name, meant);
    if (meant !== null) draft.meant.push(meant);
  }
}
