/** Turns the guesses about a wrong filter into commands that keep the rest of the command line. */
import { type FilterGuess, UnknownValue } from "../../app/messages/filter_guesses.ts";
import { parseFilter } from "../../app/messages/filters.ts";
import { checkSelection } from "../../app/operator/operation_input.ts";
import { OutboxError } from "../../core/errors.ts";
import type { Parameter } from "../../core/filters.ts";
import { shortened } from "../../core/format.ts";
import { copyable, hidePasswords, quoted } from "../../core/text.ts";
import { flagsOf, inShell } from "../../diagnostics/fixes.ts";
import { exitCode } from "../exit.ts";
import { printNotes } from "../screens/problem_text.ts";
import type { Io } from "../terminal/io.ts";
import { handler, type Invocation } from "./command.ts";
import { checkIdsAlone } from "./filters.ts";
import { COMMON } from "./flags.ts";

type FilterCommand = "ls" | Parameters<typeof checkSelection>[0];

/** Like `handler`, for a command that takes filters. */
export function filterHandler(
  command: FilterCommand,
  run: Parameters<typeof handler>[0],
): ReturnType<typeof handler> {
  return async (context) => {
    try {
      return await handler(run)(context);
    } catch (error) {
      if (!(error instanceof UnknownValue) || error.guesses.length === 0) throw error;
      return printGuesses(command, error, context.data as Invocation);
    }
  };
}

function printGuesses(
  command: FilterCommand,
  { message, given, guesses }: UnknownValue,
  { line: { rawArgs }, io }: Invocation,
): number {
  const end = rawArgs.indexOf("--");
  const isRight = (flag: string, value: string): boolean =>
    !given.some((wrong) => wrong[0] === flag && wrong[1] === value);
  const words = rawArgs.slice(end + 1);
  const flags = rawArgs
    .slice(0, end)
    .map((arg): Parameter => {
      const [, name = "", value = ""] = /^--([^=]*)=?(.*)/s.exec(arg) ?? [];
      return [name, value];
    })
    .filter((flag) => isRight(...flag));

  const tried = guesses.map((guess) => {
    const parameters = [...filtersOf(guess, command), ...flags];
    return { guess, parameters, problem: problemOf(command, parameters, words, io) };
  });

  const start = ["outbox", command, ...words.map(quoted)].join(" ");
  const fixes = tried
    .filter(({ guess, problem }) => problem === null && (!guess.isHeld || command === "ls"))
    .map(({ guess, parameters }) => inShell(guess.label, hidePasswords(start + typed(parameters))));
  if (guesses.some(({ isHeld }) => isHeld)) {
    const common = flags.filter(([name]) => Object.hasOwn(COMMON, name));
    fixes.push(inShell("List holds", `outbox hold${typed(common)}`));
  }

  const problem = tried[0]?.problem;
  if (fixes.length === 0 && problem != null)
    throw new OutboxError("usage", `${message}; ${problem.message}`, problem.hint);

  if (!io.terminal().stderr) {
    const hints = fixes.map((fix) => `${fix.label.toLowerCase()}: ${copyable(fix.command)}`);
    throw new OutboxError("usage", message, hints.join("; "));
  }
  printNotes([{ why: `outbox: ${shortened(message)}`, fixes }], io);
  return exitCode("usage");
}

/** `purge` deletes pending messages only if `--status` says so. */
function filtersOf({ filters }: FilterGuess, command: FilterCommand): readonly Parameter[] {
  const isSwitch = filters.some(([, value]) => value === "");
  return command === "purge" && isSwitch ? [...filters, ["status", "pending"]] : filters;
}

/**
 * Returns the error with which the command would refuse these flags, or null. A second unknown
 * value does not count, because it gets its own hint when the corrected command is run.
 */
function problemOf(
  command: FilterCommand,
  parameters: readonly Parameter[],
  words: readonly string[],
  io: Io,
): OutboxError | null {
  try {
    const filter = parseFilter(parameters, { ...io, warn: () => undefined });
    const all = parameters.some(([name]) => name === "all");
    const hasIds = words.length > 0;
    if (command !== "ls") checkSelection(command, filter, { hasIds, all, now: io.clock.now() });
    else if (hasIds) checkIdsAlone(filter);

    const ended = filter.status?.find((each) => each !== "pending" && each !== "delivering");
    return command === "move" && ended !== undefined
      ? new OutboxError("usage", "only pending messages can be moved", "use --status pending")
      : null;
  } catch (error) {
    if (!(error instanceof OutboxError)) throw error;
    return error instanceof UnknownValue ? null : error;
  }
}

/** Returns the flags as a shell reads them, each after a space. */
export function typed(parameters: readonly Parameter[]): string {
  return parameters.map(([flag, value]) => flagsOf({ [flag]: value })).join("");
}
