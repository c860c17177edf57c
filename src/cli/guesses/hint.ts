/**
 * Turns a wrong command line into a hint. Loaded only after an error, and a guess is never run. The
 * user's line is repeated only if a typo or a plain synonym was its whole mistake. Any other hint
 * names the command, with the usage and an example from its definition.
 */
import { OutboxError } from "../../core/errors.ts";
import { errorText, shortened } from "../../core/format.ts";
import { readRef } from "../../core/ref.ts";
import { copyable, hidePasswords, quoted } from "../../core/text.ts";
import { type Command, maybeSecret, placesFor } from "../args/command.ts";
import type { Io } from "../terminal/io.ts";
import { freeWords, isComplete, remainingError, wrongValue } from "./check.ts";
import {
  flagMeant,
  flagOf,
  meaningOf,
  type GuessedCommandLine,
  readingOf,
  readLine,
} from "./read.ts";
import { asSendLine, hasTimeOfSend } from "./send_line.ts";
import { FILE_FLAGS, type Meaning, WITH_WORDS } from "./vocabulary.ts";

interface Attempt {
  readonly argv: readonly string[];
  readonly commands: readonly Command[];
  readonly io: Io;
}

/** Returns the error with a better hint, or unchanged if there is none. */
export function withGuess(error: OutboxError, attempt: Attempt): OutboxError {
  const reading = readLine(attempt.argv, attempt.commands);
  const hint = reading && hintFor(error, reading, attempt);
  return hint === null ? error : new OutboxError(error.kind, error.message, hint);
}

function hintFor(error: OutboxError, reading: GuessedCommandLine, attempt: Attempt): string | null {
  const { commands, io } = attempt;
  const { command, meanings, unknown } = reading;
  const help = `see outbox ${command.name} --help`;
  const [wrong, accepting = []] = wrongValue(reading, io);
  const unnamed = accepting.filter((flag) => !error.hint.includes(flag));
  const others = unnamed.length > 0 ? [`or use ${unnamed.join(" or ")}`] : [];

  // An error's own hint says more than the usage would.
  if (meanings.length === 0 && error.hint !== help && command.name !== "help")
    return [error.hint, ...others].filter(Boolean).join("; ");

  const forSend = sendHint(reading, attempt);
  if (forSend !== null) return forSend;

  const notes = [...flagNotes(reading, commands), ...(wrong ? [errorText(wrong)] : [])];
  if (meanings.length + notes.length === 0 && unknown.length > 0) return null;

  const isSame = meanings.length > 0 && meanings.every((meaning) => meaning.isSame);
  if (isSame && unknown.length + notes.length === 0 && isComplete(reading)) {
    const remaining = remainingError(reading, io);
    const line = remaining === null ? shellLine(reading) : null;
    if (line !== null) return sentence(meanings, [`try: ${line}`]);
    if (remaining !== null) notes.push(`however, ${remaining.message}`);
  }
  const isForPerson = command.name === "enqueue" && hasTimeOfSend(attempt.argv);
  const ofSend = isForPerson ? ["for a person's message, use outbox send --at TIME TEXT"] : [];
  return usageHint(reading, [...notes, ...others, ...ofSend], commands);
}

/** Helps with a text or a time that was given in another way than `send` takes it. */
function sendHint(reading: GuessedCommandLine, attempt: Attempt): string | null {
  const { argv, io } = attempt;
  if (reading.command.name === "send") {
    if (reading.unknown.some((flag) => FILE_FLAGS.includes(flag)))
      return "a message has no attachments; to send a text file, use outbox send < FILE";
    if (hasFlagWithinText(argv, reading))
      return "put quotes around a text that has such a word, or -- before the text";
  }

  const asSend = asSendLine(reading, attempt);
  if (asSend === null) return enqueueFlagHint(reading, attempt.commands);

  const isValid = remainingError(asSend, io) === null && wrongValue(asSend, io).length === 0;
  const line = isValid ? shellLine(asSend) : null;
  if (line === null) return null;
  return reading.command.name === "send" ? `try: ${line}` : `did you mean send? Try: ${line}`;
}

/** Names `enqueue` for a line of `send` that has a flag of that command. */
function enqueueFlagHint(
  { command, unknown, meanings: [first] }: GuessedCommandLine,
  commands: readonly Command[],
): string | null {
  const enqueue = commands.find(({ name }) => name === "enqueue");
  const isOnlyRelated = first?.isSame === false && first.line.startsWith("send ");
  if (command.name !== "send" || isOnlyRelated || enqueue === undefined) return null;

  // A word such as `-s` or `--subject` may mean a flag of either command.
  const foreign = unknown.filter((name) => flagMeant(command, name) === undefined);
  const flags = foreign.flatMap((name) => flagMeant(enqueue, name)?.line || []);
  if (flags.length === 0) return null;
  const verb = flags.length === 1 ? "is a flag" : "are flags";
  return `${flags.join(" and ")} ${verb} of enqueue, so use outbox enqueue --now --text TEXT`;
}

/** Whether an unquoted text has the flag of another program, as in `send rsync -av failed`. */
function hasFlagWithinText(argv: readonly string[], reading: GuessedCommandLine): boolean {
  const [first] = reading.words;
  const afterFirst = first === undefined ? [] : argv.slice(argv.lastIndexOf(first));
  return afterFirst.some(
    (word) =>
      /^-[a-z]+$/i.test(word) &&
      flagMeant(reading.command, word.slice(1))?.line.startsWith("--") !== true,
  );
}

/** The maximum length of a suggested command. Nobody would read a longer one before pasting it. */
const LONGEST = 1_000;

/** Returns the line for a shell. Null if it is too long, has lost bytes or contains a secret. */
function shellLine({ command, args, words }: GuessedCommandLine): string | null {
  if (words.some((word) => maybeSecret(word, placesFor(command, words)))) return null;
  const line = copyable(["outbox", command.name, ...args.map(quoted)].join(" "));
  if (line.length > LONGEST || line.includes("\ufffd")) return null;
  return [line, ...args].every((text) => hidePasswords(text) === text) ? line : null;
}

/** Builds a hint: "did you mean ...?", then the notes of the meanings, then `parts`. */
function sentence(meanings: readonly Meaning[], parts: readonly (string | undefined)[]): string {
  const rest = [...meanings.map(({ note }) => note), ...parts].filter(Boolean).join("; ");
  // If the first guess is not a plain synonym, it is named alone: flags that were typed for another
  // command mean little to this one.
  const named = meanings[0]?.isSame === false ? meanings.slice(0, 1) : meanings;
  const lines = [...new Set(named.map(({ line }) => line))].filter(Boolean);
  if (lines.length === 0) return rest;
  const names = lines.join(" and ");
  return `did you mean ${names}? ${rest.replace(/^(?!outbox)./, (letter) => letter.toUpperCase())}`;
}

/** Names what was meant, and shows the usage and the example that fits best. */
function usageHint(
  reading: GuessedCommandLine,
  notes: readonly string[],
  commands: readonly Command[],
): string | null {
  const { command, args, flags, words } = reading;
  if (command.name === "help") return helpHint(reading, commands);

  const [word, next] = freeWords(reading);
  // The word may be the name of a flag, as in `run once` and `retry failed`.
  const named = word?.[1] === undefined ? undefined : flagMeant(command, word, next === undefined);
  const meanings = [...reading.meanings, ...(named === undefined ? [] : [named])];

  const isBare = args.length === 0 && meanings.every(({ isSame }) => isSame);
  const advice = isBare || (word !== undefined && !named) ? WITH_WORDS[command.name] : undefined;
  const before = word === undefined ? "" : (args[args.indexOf(word) - 2] ?? "");
  const isSplit = /TEXT|TIME|DURATION|JSON/.test(flagOf(command, before.slice(2))?.valueHint ?? "");

  const example = exampleOf(command, [
    ...meanings.flatMap(({ line }) => line.split(" ")),
    ...flags.flatMap(([name]) => (name in command.flags ? [`--${name}`] : [])),
    ...words.map(withoutId),
  ]);
  return sentence(meanings, [
    ...notes,
    word !== undefined && lacksText(reading)
      ? "the message's text goes after --text, or use outbox send TEXT"
      : undefined,
    isSplit ? "put plain quotes around a value that contains spaces" : advice,
    `usage: outbox ${command.usage}; example: ${example}`,
  ]);
}

function lacksText({ command, flags }: GuessedCommandLine): boolean {
  const contentFlags = ["text", "text-file", "body", "body-file", "batch"];
  return command.name === "enqueue" && !flags.some(([name]) => contentFlags.includes(name));
}

function withoutId(word: string): string {
  return readRef(word).ref === null ? word : "ID";
}

/** Returns the example that best matches the wanted words. Earlier words take precedence. */
function exampleOf({ examples }: Command, wanted: readonly string[]): string {
  // An example with --all could be taken for advice.
  let lines = examples.map(({ line }) => line).filter((line) => !line.includes("--all"));
  for (const word of wanted) {
    const fitting = lines.filter((line) => line.split(" ").map(withoutId).includes(word));
    if (fitting.length > 0) lines = fitting;
  }
  return lines[0] ?? "";
}

/**
 * Explains the first unknown flag that has no equivalent, such as by naming the commands with it.
 */
function flagNotes(reading: GuessedCommandLine, commands: readonly Command[]): readonly string[] {
  const { command, words, meanings, unknown } = reading;
  const flag = unknown.find((name) => flagMeant(command, name) === undefined);
  if (flag === undefined) return [];

  const owners = commands.filter(({ flags }) => Object.hasOwn(flags, flag)).map(({ name }) => name);
  if (owners.length > 0)
    return [`--${flag} is a flag of ${new Intl.ListFormat("en").format(owners)}`];
  if (meanings.length > 0) return [`there is no flag like "${shortened(flag)}"`];

  const place = command.words.find(({ name }) => /^(?:DEST|SEAT|FILE)$/.test(name));
  // A chat ID may be negative and look like a flag, so even an optional DEST gets the note.
  const isLikely = place !== undefined && (place.required !== false || place.name === "DEST");
  return isLikely && words.length === 0 ? [`a ${place.name} that starts with - goes after --`] : [];
}

/** Names the help page for a word such as `webhook`, or for the `list` of `help list`. */
function helpHint(
  { words, meanings }: GuessedCommandLine,
  commands: readonly Command[],
): string | null {
  const isTopic = words[0] === undefined || meanings[0]?.isSame === false;
  const meaning = isTopic ? meanings[0] : meaningOf(words[0] ?? "", commands);
  const name = meaning && readingOf(meaning, commands)?.command.name;
  if (meaning === undefined || name === undefined) return null;
  const page = name === "help" ? meaning.line : `${name} --help`;
  return [meaning.note ?? [], `see outbox ${page}`].flat().join("; ");
}

const WHOLE_ID = "give all 32 digits of the ID, or the number from outbox ls";

/** Explains an argument that is no message ID, after the command has found nothing for it. */
export function idHint(command: string, words: readonly string[], attempt: Attempt): string | null {
  const part = words.find((word) => readRef(word).ref === null && isPartOfId(word));
  const word = part ?? words[0] ?? "";
  const isUnreported = command === "show" && words.length === 1;
  if (part === undefined && !isUnreported && (words.length > 1 || word.length > 100)) return null;
  const reading = part === undefined ? readLine(attempt.argv, attempt.commands) : null;
  const hint = (reading && usageHint(reading, [], attempt.commands)) ?? WHOLE_ID;
  const message = isUnreported
    ? `message ${shortened(word)} not found`
    : `"${word}" is not a message ID`;
  return errorText(new OutboxError("no", message, hint));
}

/** Whether a word is a 32-digit ID that was cut short. `dead` and `db1` are names. */
function isPartOfId(word: string): boolean {
  const digits = word.replace(/^[\w-]+:|…$|\.{3}$/g, "");
  return /^(?:(?=[a-f]{0,3}\d)[\da-f]{4,7}|[\da-f]{8}[\da-f-]{0,27})$/i.test(digits);
}
