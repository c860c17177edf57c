/**
 * Turns a wrong command line into a hint with the command that was meant. Loaded only after an
 * error. A guess is never run, and a command is suggested only if it passes the checks here.
 */
import { withDatabase } from "../../app/settings.ts";
import { OutboxError } from "../../core/errors.ts";
import { errorText, shortened } from "../../core/format.ts";
import { readRef } from "../../core/ref.ts";
import { nearest } from "../../core/text.ts";
import type { Command } from "../args/command.ts";
import { contextOf } from "../args/context.ts";
import { COMMON } from "../args/flags.ts";
import { TOPICS } from "../screens/help_topics.ts";
import type { Io } from "../terminal/io.ts";
import { argvOf, corrected, type Draft, has, notAnId, remainingError, shellLine } from "./draft.ts";
import { meaningOf, readLine, typoOf } from "./read.ts";
import { idsIn, isPartOfId, repair } from "./repair.ts";
import { FAILING, RESENDING } from "./vocabulary.ts";

interface Attempt {
  readonly argv: readonly string[];
  readonly commands: readonly Command[];
  readonly io: Io;
}

/** Returns the error with a better hint, or unchanged if there is none. */
export function withGuess(error: OutboxError, attempt: Attempt): OutboxError {
  const hint = hintFor(error, attempt);
  return hint === null ? error : new OutboxError(error.kind, error.message, hint);
}

function hintFor(error: OutboxError, attempt: Attempt): string | null {
  const guessed = guess(attempt);
  if (guessed === null) return null;
  const { draft, typed } = guessed;
  if (draft.unknown !== undefined) return unknownFlagHint(draft, draft.unknown, attempt);
  if (!draft.isChanged || (typed === "inbox" && draft.rest === null)) return null;
  const remaining = remainingError(draft, attempt.io);
  if (remaining?.message === error.message) return null;
  if (remaining !== null) return sentence(draft, errorText(remaining));
  const topic = draft.command.name === "help" ? draft.words.join(" ") : "";
  const isCommand = !TOPICS.has(topic) && attempt.commands.some(({ name }) => name === topic);
  const line = isCommand ? shellLine([...draft.words, "--help"]) : lineOf(draft);
  if (line === null) return sentence(draft, `see outbox ${draft.command.name} --help`);
  if (draft.command.name === "ls" && draft.notes.includes(FAILING)) {
    const flags = draft.flags.map((flag) =>
      flag.name === "status" && flag.value === "dead_letter"
        ? { ...flag, name: "failing", value: null }
        : flag,
    );
    return `still being retried: ${lineOf({ ...draft, flags }) ?? "--failing"}; dead letters: ${line}`;
  }
  const copy = RESENDING.has(typed) ? copyLine(draft) : null;
  return copy === null
    ? sentence(draft, `try: ${line}`)
    : `if it was not delivered: ${line}; to send a delivered message again: ${copy}`;
}

/** Returns the command, and for a copy the `enqueue` that reads its output. */
function lineOf(draft: Draft): string | null {
  const { target } = draft;
  const into = target === undefined ? [] : [["enqueue", "--db", target, "--batch", "-"]];
  const lines = [argvOf(draft), ...into].map(shellLine);
  return lines.includes(null) ? null : lines.join(" | ");
}

function guess({ argv, commands, io }: Attempt): ReturnType<typeof readLine> {
  const first = readLine(argv, commands);
  if (first === null) return null;
  const { draft, typed } = first;
  const { name } = draft.command;
  // `wake` types at once, and takes no time.
  if (name === "wake" && (draft.unknown !== undefined || draft.words.length > 1))
    return readLine(argv.with(argv.indexOf(typed), "wakeup"), commands);
  const isNamed = draft.words.some((word) => idsIn(word) !== null || isPartOfId(word));
  // Only `ls` finds messages by anything but their IDs.
  const needsList =
    (name === "show" && !isNamed && (draft.isChanged || draft.unknown || draft.words.length > 0)) ||
    (["status", "stats"].includes(name) && draft.words.length > 0 && !has(draft, "prometheus"));
  const at = argv.indexOf(typed);
  const list = needsList && at !== -1 ? readLine(argv.with(at, "ls"), commands) : null;
  if (list !== null && list.draft.unknown === undefined && !/[./]/.test(draft.words[0] ?? "")) {
    list.draft.meant.unshift("ls");
    repair(list.draft, io);
    corrected(list.draft);
    return list;
  }
  if (draft.unknown !== undefined) return first;
  if (name === "help") repairTopic(draft, commands);
  else if (name === "show") draft.words = draft.words.flatMap((word) => idsIn(word) ?? [word]);
  repair(draft, io);
  return first;
}

function repairTopic(draft: Draft, commands: readonly Command[]): void {
  const typed = draft.words.join(" ");
  if (typed === "" || TOPICS.has(typed) || commands.some(({ name }) => name === typed)) return;
  const [first = ""] = draft.words;
  const line =
    meaningOf(first, commands)?.line ??
    nearest(first, TOPICS.keys()) ??
    typoOf(first, commands)?.line;
  const meant = line?.replace(/^help /, "").replace(/ (?!run).*/, "");
  if (meant === undefined) return;
  draft.words = meant.split(" ");
  corrected(draft, meant);
}

/** Joins what was meant, the notes and the last part. */
function sentence({ meant, notes }: Draft, last: string): string {
  const rest = [...new Set(notes), last].join("; ");
  const [first] = meant;
  if (first === undefined || first.startsWith("help ")) return rest;
  return `did you mean ${first}? ${rest.charAt(0).toUpperCase()}${rest.slice(1)}`;
}

function unknownFlagHint(draft: Draft, flag: string, { commands }: Attempt): string | null {
  const { name, flags, words } = draft.command;
  const owners = commands.filter((each) => Object.hasOwn(each.flags, flag));
  const names = new Intl.ListFormat("en").format(owners.map((each) => each.name));
  const place = words.find((word) => /^(?:DEST|SEAT|FILE)$/.test(word.name));
  if (Object.hasOwn({ ...COMMON, ...flags }, flag)) {
    // The flag lacks its value, which the error says unless there is another mistake.
    if (draft.meant.length > 0) draft.notes.push(`check the value of --${flag}`);
  } else if (owners.length > 0) draft.notes.push(`--${flag} is a flag of ${names}`);
  else if (draft.meant.length > 0) draft.notes.push(`there is no flag like "${shortened(flag)}"`);
  else if (place !== undefined && place.required !== false && draft.words.length === 0)
    draft.notes.push(`a ${place.name} that starts with - goes after --`);
  const hasAdvice = draft.notes.length + draft.meant.length > 0;
  return hasAdvice ? sentence(draft, `see outbox ${name} --help`) : null;
}

/** Returns the pipeline that enqueues copies of the messages that a `retry` names. */
function copyLine({ words, flags }: Draft): string | null {
  if (words.length === 0) return null;
  const common = flags
    .filter(({ name }) => name in COMMON)
    .flatMap(({ name, value }) => [`--${name}`, ...(value === null ? [] : [value])]);
  const { source } = readRef(words[0] ?? "");
  const into = source === null || common.includes("--source") ? [] : ["--source", source];
  const lines = [
    shellLine(["ls", "--export", ...words, ...common]),
    // Without the window, a copy with a dedup key would be skipped as a duplicate.
    shellLine(["enqueue", "--batch", "-", "--dedup-window", "1ms", ...into, ...common]),
  ];
  return lines.includes(null) ? null : lines.join(" | ");
}

/**
 * Explains an argument that is no message ID, after the command has found nothing for it. Returns
 * null if there is nothing to add.
 */
export async function idHint(
  command: string,
  words: readonly string[],
  attempt: Attempt,
): Promise<string | null> {
  const part = words.find((word) => readRef(word).ref === null && isPartOfId(word));
  const word = part ?? (words.length === 1 ? words[0] : undefined);
  if (word === undefined) return null;
  const { message, hint } = notAnId(word);
  const draft = guess(attempt)?.draft;
  const name = draft?.flags.find((flag) => flag.name === "to" && flag.value === word);
  if (draft && name && (await isOnlyKind(word, draft, attempt.io))) name.name = "kind";
  const line =
    draft && remainingError(draft, attempt.io) === null ? shellLine(argvOf(draft)) : null;
  const advice = draft && line !== null ? sentence(draft, `try: ${line}`) : hint;
  if (command === "show" && words.length === 1)
    return errorText(new OutboxError("no", `message ${shortened(word)} not found`, advice));
  return line === null && part === undefined
    ? null
    : errorText(new OutboxError("no", message, advice));
}

/** Whether messages have this word as their kind, and not as their destination. */
function isOnlyKind(word: string, draft: Draft, io: Io): Promise<boolean> {
  const text = (flag: string): string | undefined =>
    draft.flags.find(({ name }) => name === flag)?.value ?? undefined;
  const context = contextOf({ text, on: (flag) => has(draft, flag) }, io);
  return withDatabase(
    { ...context, warn: () => undefined },
    async (store) =>
      (await store.names("kind")).includes(word) &&
      !(await store.names("deliver_to")).includes(word),
  ).catch(() => false);
}
