/** Checks a corrected command line without running it, so that a hint offers only what works. */
import { parseFilter } from "../../app/messages/filters.ts";
import { checkSelection } from "../../app/operator/operation_input.ts";
import { naming, readTime } from "../../app/values.ts";
import { parseDuration } from "../../core/duration.ts";
import { OutboxError } from "../../core/errors.ts";
import { objectProblem } from "../../core/json.ts";
import { readRef } from "../../core/ref.ts";
import type { Command } from "../args/command.ts";
import { checkIdsAlone, givenId } from "../args/filters.ts";
import { placesFor } from "../args/command.ts";
import { parse } from "../args/parse.ts";
import type { Io } from "../terminal/io.ts";
import { flagOf, type GuessedCommandLine } from "./read.ts";

const SCOPE = ["to kind ordering-key all"];

/** A command needs one flag of each group. Without a scope, `hold` would only list the holds. */
const REQUIRED: Readonly<Record<string, readonly string[]>> = {
  enqueue: ["kind batch", "to batch"],
  revive: ["reset-epoch reset-in from-pane"],
  move: ["into"],
  hold: SCOPE,
  resume: SCOPE,
};

/** Pairs of the form `flag:needed`. For example, `--timeout` needs `--wait`. */
const NEEDS = "timeout:wait dedup-window:dedup-key max-age:check max-dead:check max-pending:check";

/** Whether the line has what its command needs, and no more. */
export function isComplete(reading: GuessedCommandLine): boolean {
  const { command, words } = reading;
  const hasAny = (group: string): boolean => group.split(" ").some((name) => has(reading, name));
  const pairs = NEEDS.split(" ").map((each) => each.split(":"));
  if (pairs.some(([flag = "", needed = ""]) => hasAny(flag) && !hasAny(needed))) return false;
  // `ack ID TOKEN` and `schedules run NAME` take both arguments or neither.
  if (["ack", "schedules"].includes(command.name) && words.length === 1) return false;
  if (command.name === "help") return words.length === 0;
  if ("prometheus" in command.flags && words.length > 0 && !hasAny("prometheus")) return false;
  return (REQUIRED[command.name] ?? []).every(hasAny) && freeWords(reading).length === 0;
}

/** Returns the error that a complete line would cause, as far as that shows without running it. */
export function remainingError(reading: GuessedCommandLine, io: Io): OutboxError | null {
  const { command, args, flags, words } = reading;
  return errorOf(() => {
    parse([...command.name.split(" "), ...args], [command]);
    const isLive = command.name === "ls" && has(reading, "watch");
    if (isLive && !has(reading, "json") && !io.terminal().stdout)
      refuse("--watch requires a terminal or --json");

    if (!("status" in command.flags)) return;
    const filter = parseFilter(flags, { ...io, warn: () => undefined });
    const verb = (["retry", "cancel", "purge", "move"] as const).find((is) => is === command.name);
    const hasIds = words.length > 0;
    if (verb !== undefined)
      checkSelection(verb, filter, { hasIds, all: has(reading, "all"), now: io.clock.now() });
    else if (hasIds) checkIdsAlone(filter);
  });
}

function has({ flags }: GuessedCommandLine, name: string): boolean {
  return flags.some(([each]) => each === name);
}

/** Returns the surplus arguments, and those that should be message IDs but are not. */
export function freeWords({ command, words }: GuessedCommandLine): readonly string[] {
  const [place] = command.words;
  // Without a valid subcommand, every argument after the first is surplus.
  const isAstray = command.subcommands?.every(({ name }) => name !== words[0]) === true;
  const most = isAstray ? 1 : placesFor(command, words).reduce((sum, { max }) => sum + max, 0);
  return words.filter(
    (word, at) => at >= most || (place?.name === "ID" && at < place.max && !readRef(word).ref),
  );
}

/** Returns the first invalid value's error, and the flags that would accept that value. */
export function wrongValue(
  { command, flags }: GuessedCommandLine,
  io: Io,
): [OutboxError, string[]] | [] {
  for (const [name, value] of flags) {
    const error = value === "" ? null : valueError(command, name, value, io);
    if (error === null) continue;
    const group = command.excludes?.find((each) => each.includes(name)) ?? [];
    const others = (name === "after" ? ["since"] : group).filter(
      (other) => flagOf(command, other)?.valueHint && !valueError(command, other, value, io),
    );
    return [error, others.map((other) => `--${other}`)];
  }
  return [];
}

/** Returns why a flag's value is invalid, or null. A warning about a time counts as an error. */
function valueError(command: Command, name: string, value: string, io: Io): OutboxError | null {
  const { valueHint = "", group, choices } = flagOf(command, name) ?? {};
  const allowed = /^[a-z]+\|/.test(valueHint) ? valueHint.split("|") : choices;
  return errorOf(() => {
    if (name === "overdue" && value === "off") return;

    // `--newer-than 1` must not become every message since 1970.
    if (valueHint === "DURATION" || (valueHint === "TIME" && /^[\d.]{1,8}$/.test(value)))
      naming(`--${name}`, () => parseDuration(value));
    if (valueHint === "TIME" && value === "0") refuse(`--${name} 0 means the year 1970`);
    if (valueHint === "TIME" && value !== "-") {
      const reader = { clock: io.clock, zone: io.zone, env: {}, warn: refuse };
      readTime(value, { name: `--${name}`, reader, past: group === "Filters", after: undefined });
    }

    if (name === "after") givenId(value, "--after");
    if (valueHint === "N" && !/^\d{1,9}$/.test(value)) refuse(`--${name} requires a number`);
    if (valueHint === "JSON" && value.trim() !== "null" && objectProblem(value) !== null)
      refuse(`--${name} requires a JSON object`);
    if (allowed !== undefined && !allowed.includes(value))
      refuse(`--${name} requires one of ${allowed.join(", ")}`);
  });
}

function refuse(text: string): never {
  throw new OutboxError("usage", text);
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
