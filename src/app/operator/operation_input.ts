/** Parses the parts of an operation from what a user typed. Fields are named like the flags. */
import { gapOfRate, parseDuration } from "../../core/duration.ts";
import { OutboxError } from "../../core/errors.ts";
import { pendingFlagIn, refuseFutureBefore, TEXT_FILTERS } from "../../core/filters.ts";
import { CHANGEABLE, dueAtOf, storedStatus } from "../../store/operations.ts";
import type { HoldScope } from "../../store/view.ts";
import type { FlagFilter } from "../messages/filters.ts";
import { WRONG_STATUS } from "./operation_text.ts";
import type { MessageChange } from "./operations.ts";
import { naming, notUtf8, readTime, type TimeReader } from "../values.ts";

interface ChangeInput {
  readonly force: boolean;
  readonly "expires-in"?: string | undefined;
  readonly rate?: string | undefined;
  readonly delay?: string | undefined;
  readonly "not-before"?: string | undefined;
}

export function parseChange(
  verb: MessageChange["verb"],
  input: ChangeInput,
  reader: TimeReader,
): MessageChange {
  const { force, rate, delay, "not-before": time } = input;
  if (verb !== "retry") return { verb, force };

  const expiresInS = seconds("--expires-in", input["expires-in"]);
  if (delay !== undefined && time !== undefined)
    throw new OutboxError("usage", "--delay cannot be combined with --not-before", "remove one");
  const start = {
    dueInS: seconds("--delay", delay) ?? 0,
    notBefore: readTime(time, { name: "--not-before", reader, past: false, after: undefined }),
  };

  const now = reader.clock.now();
  if (expiresInS !== null && now + expiresInS <= (dueAtOf(start, now) ?? 0))
    throw new OutboxError(
      "usage",
      "the message would expire before it is due",
      `--expires-in must be later than --${delay === undefined ? "not-before" : "delay"}`,
    );
  return { verb, ...start, gapS: rate === undefined ? 0 : secondsAtRate(rate), expiresInS, force };
}

function seconds(flag: string, text: string | undefined): number | null {
  return text === undefined ? null : naming(flag, () => parseDuration(text)) / 1_000;
}

/** Reads a rate such as `5/s`. Returns the seconds between two messages. */
function secondsAtRate(text: string): number {
  const gap = gapOfRate(text);
  if (gap?.isAccepted !== true)
    throw new OutboxError(
      "usage",
      `invalid --rate "${text}"`,
      "use a count per s, m, h or d, such as 5/s",
    );
  return gap.ms / 1_000;
}

/** @throws OutboxError `usage` unless there is exactly one selection, and it fits the command */
export function checkSelection(
  command: MessageChange["verb"] | "move",
  filter: FlagFilter,
  { hasIds, all, now }: { readonly hasIds: boolean; readonly all: boolean; readonly now: number },
): void {
  const hasFilter = Object.keys(filter).length > 0;
  if (hasIds && (hasFilter || all))
    throw seeHelp(command, `IDs cannot be combined with ${all ? "--all" : "a filter"}`);
  if (hasFilter && all)
    throw new OutboxError("usage", "--all cannot be combined with a filter", "remove one");

  // Nearly every text has a space, so this is more likely an unset variable than a search.
  const blank = TEXT_FILTERS.find(({ field }) => filter[field]?.toString().trim() === "");
  if (blank !== undefined)
    throw new OutboxError(
      "usage",
      `--${blank.flag} cannot be blank`,
      "give the text to find, or use --all",
    );

  refuseFutureBefore(filter, now, "usage", ["--before", "--due-before"]);

  // Without a selection, `move` continues an interrupted move.
  if (command === "move") return;
  if (!hasIds && !hasFilter && !all)
    throw seeHelp(command, `${command} requires an ID, a filter or --all`);

  const pendingFlag = pendingFlagIn(filter);
  if (command === "purge" && pendingFlag !== null && filter.status === undefined)
    throw new OutboxError(
      "usage",
      `--${pendingFlag} selects messages that are still waiting`,
      "add --status pending to delete them, or use outbox cancel",
    );

  const { allowed } = CHANGEABLE[command];
  const wrong = filter.status?.find((each) => !allowed.includes(storedStatus(each)));
  if (wrong !== undefined)
    throw new OutboxError(
      "usage",
      `--status ${wrong}: ${WRONG_STATUS[command]}`,
      `use one of ${allowed.join(", ")}`,
    );
}

function seeHelp(command: string, message: string): OutboxError {
  return new OutboxError("usage", message, `see outbox ${command} --help`);
}

const SCOPE_FIELDS = ["to", "kind", "ordering-key"] as const;

type ScopeInput = { readonly [K in (typeof SCOPE_FIELDS)[number]]?: string | undefined } & {
  readonly all: boolean;
};

/** Returns null if the input has no scope. */
export function parseScope(input: ScopeInput): HoldScope | null {
  const given = SCOPE_FIELDS.filter((name) => input[name] !== undefined);
  for (const name of given) {
    if (input.all)
      throw new OutboxError("usage", `--all cannot be combined with --${name}`, "remove one");
    if (input[name]?.includes("\ufffd") === true) throw notUtf8(`--${name}`, "convert it to UTF-8");
  }
  const { to = null, kind = null, "ordering-key": orderingKey = null } = input;
  return input.all || given.length > 0 ? { deliverTo: to, kind, orderingKey } : null;
}

export function missingScope(command: string): OutboxError {
  return seeHelp(command, `${command} requires --to, --kind, --ordering-key or --all`);
}

/** Returns seconds, or null for a hold without an end. */
export function parseHoldDuration(text: string | undefined): number | null {
  const forS = seconds("--for", text);
  if (forS === 0)
    throw new OutboxError("usage", "--for must be greater than 0", "omit it to hold until resumed");
  return forS;
}
