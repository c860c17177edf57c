/** Finds what a shell can offer at the cursor. It all comes from the command definitions. */
import { REASONS, shortReason, STATUSES } from "../../core/lifecycle.ts";
import { WITHDRAWN } from "../../store/operations.ts";
import { TOPICS } from "../screens/help_topics.ts";
import { COMMON } from "../args/flags.ts";
import type { Command, Flag } from "../args/command.ts";

/** Known values, names of files, names of sources in the settings, or nothing (null). */
export type CompletionOffer = readonly string[] | "files" | "sources" | null;

/** The first words of the commands. */
export function firstWords(commands: readonly Command[]): readonly string[] {
  return [...new Set(commands.map((command) => command.name.split(" ")[0] ?? ""))];
}

/** Groups the two-word commands by their first word, as in `["inbox", ["run"]]`. */
export function families(
  commands: readonly Command[],
): readonly (readonly [name: string, seconds: readonly string[]])[] {
  const pairs = commands.map(({ name }) => name.split(" ")).filter((words) => words.length > 1);
  const byFirst = Map.groupBy(pairs, ([first = ""]) => first);
  return [...byFirst].map(([name, members]) => [name, members.map(([, second = ""]) => second)]);
}

/** What is offered for each placeholder in the command definitions. */
const BY_PLACEHOLDER: Readonly<Record<string, CompletionOffer>> = {
  FILE: "files",
  PATH: "files",
  STATUS: [...STATUSES, ...WITHDRAWN],
  REASON: [...new Set(REASONS.map(shortReason))].toSorted(),
};

/** The descriptions that fish shows beside these values. */
export const MEANINGS: Readonly<Record<string, string>> = {
  pending: "Waiting for delivery",
  delivering: "Delivery in progress",
  delivered: "Delivered successfully",
  acked: "Acknowledged by the consumer",
  dead_letter: "Failed permanently",
  expired: "Not delivered in time",
  cancelled: "Cancelled by a user",
  replaced: "Superseded by a newer message",
};

export function offerOf(name: string, { valueHint, choices }: Flag): CompletionOffer {
  if (choices !== undefined) return choices;
  if (valueHint === undefined) return null;
  if (name === "source" || name === "into") return "sources";
  // A placeholder such as `delivered|acked` lists all values.
  return valueHint.includes("|") ? valueHint.split("|") : (BY_PLACEHOLDER[valueHint] ?? null);
}

export function offerOfWord(
  { name, choices }: Command["words"][number],
  commands: readonly Command[],
): CompletionOffer {
  if (name === "COMMAND") return [...firstWords(commands), ...TOPICS.keys()];
  return choices ?? BY_PLACEHOLDER[name] ?? null;
}

const HELP: Flag = { type: "boolean", description: "Show help" };

/** The flags that may stand before the name of a command. */
export const FIRST: Readonly<Record<string, Flag>> = {
  ...COMMON,
  help: HELP,
  version: { type: "boolean", description: "Print the version" },
};

/** Returns the flags that may follow the name of the command. */
export function flagsOf(command: Command): Readonly<Record<string, Flag>> {
  return { ...COMMON, ...command.flags, help: HELP };
}
