/** Rewrites a line of `enqueue`, or one of `send` with the flags of `enqueue`, as a line of `send`. */
import { COMMON } from "../args/flags.ts";
import type { Command } from "../args/command.ts";
import { commandAt, couldBeFlag } from "../args/parse.ts";
import { hasInput } from "../terminal/input.ts";
import type { Io } from "../terminal/io.ts";
import { flagOf, type GuessedCommandLine, readLine } from "./read.ts";

/** What `send` calls the flags of `enqueue`. */
const SEND_FLAGS: Readonly<Record<string, string>> = { "not-before": "at", delay: "in" };
const SHARED_FLAGS = ["to", "kind", "title", "allow-network-fs", ...Object.keys(COMMON)];

/** `send` always does what these ask for. */
const IMPLIED = ["now=", "quiet=", "text-file=-"];

interface WrongLine {
  readonly argv: readonly string[];
  readonly commands: readonly Command[];
  readonly io: Io;
}

/**
 * Returns the same message as a line of `send`. Null if the line was not meant as one, or if `send`
 * would lack a part of it.
 */
export function asSendLine(
  reading: GuessedCommandLine,
  { argv, commands, io }: WrongLine,
): GuessedCommandLine | null {
  const isSend = reading.command.name === "send";
  const asEnqueue = isSend ? readLine(renamed(argv), commands) : reading;
  const send = commands.find(({ name }) => name === "send");
  if (asEnqueue?.command.name !== "enqueue" || send === undefined) return null;

  const { flags, words, unknown, args } = asEnqueue;
  const meanings = [...(isSend ? reading.meanings.slice(0, 1) : []), ...asEnqueue.meanings];
  const isUnderstood =
    unknown.length === 0 && meanings.every(({ isSame }) => isSame) && !args.includes("-h");
  const isMeantForSend = isSend || words.length > 0 || hasTimeOfSend(argv);
  const lacksValue = flags.some(
    ([flag, value]) => value === "" && flagOf(asEnqueue.command, flag)?.type === "string",
  );
  if (!isUnderstood || !isMeantForSend || lacksValue) return null;

  const text = textOf(asEnqueue, io);
  const rest = flags.filter(
    ([flag, value]) => flag !== "text" && !IMPLIED.includes(`${flag}=${value}`),
  );
  const hasEveryFlag = rest.every(([flag]) => flag in SEND_FLAGS || SHARED_FLAGS.includes(flag));
  if (text === null || !hasEveryFlag) return null;

  const sendFlags = rest.map(([flag, value]) => [SEND_FLAGS[flag] ?? flag, value] as const);
  const needsDashes = text.some((word) => couldBeFlag(word) || word === "-");
  const sendArgs = [...sendFlags.flatMap(typedFlag), ...(needsDashes ? ["--"] : []), ...text];
  return {
    command: send,
    args: sendArgs,
    flags: sendFlags,
    words: text,
    meanings: [],
    unknown: [],
  };
}

export function hasTimeOfSend(argv: readonly string[]): boolean {
  return argv.some((word) => /^--(?:at|in)(?:=|$)/.test(word));
}

/** Returns the arguments for the text, which are none for stdin. Null if the text is unclear. */
function textOf({ flags, words }: GuessedCommandLine, io: Io): string[] | null {
  const valuesOf = (name: string): string[] =>
    flags.flatMap(([flag, value]) => (flag === name ? value : []));
  const sources = [words, valuesOf("text"), valuesOf("text-file")].filter((it) => it.length > 0);

  // Two sources probably mean a value without its quotes.
  if (sources.length > 1) return null;
  if (words.join() === "-") return [];
  const isBody = words.some((word) => word.startsWith("{") || word.endsWith(".json"));
  if (isBody) return null;

  const hasContent = sources.length > 0 || valuesOf("title").length > 0 || hasInput(io);
  return hasContent ? [...words, ...valuesOf("text")] : null;
}

function renamed(argv: readonly string[]): string[] {
  return argv.with(commandAt(argv), "enqueue");
}

function typedFlag([name, value]: readonly [string, string]): string[] {
  if (value === "") return [`--${name}`];
  return value.startsWith("-") ? [`--${name}=${value}`] : [`--${name}`, value];
}
