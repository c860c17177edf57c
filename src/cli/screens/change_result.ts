/** Prints the result of `retry`, `cancel` and `purge`. */
import { type Status, STATUSES } from "../../core/lifecycle.ts";
import { formatTime } from "../../core/time.ts";
import type { Tally } from "../../store/operations.ts";
import type { Args } from "../args/args.ts";
import type { Change } from "./change.ts";
import type { Io } from "../terminal/io.ts";
import { count, jsonLine, relative } from "../terminal/output.ts";

export interface ChangeResult {
  readonly changed: number;
  /** The number of changed messages, by their status before the change. */
  readonly statuses: Readonly<Partial<Record<Status, number>>>;
  readonly refused: number;
  /** When the last changed message is due, in epoch seconds. Null if due times are not spread. */
  readonly lastDueAt: number | null;
}

export async function printResult(
  args: Args,
  io: Io,
  change: Change,
  { changed, statuses, refused, lastDueAt }: ChangeResult,
): Promise<void> {
  if (args.on("json")) return io.outAsync(jsonLine({ changed, refused }));
  const spread =
    lastDueAt === null || changed < 2
      ? ""
      : `, one after the other until ${formatTime(lastDueAt, io.zone)} ` +
        `(${relative(lastDueAt, io.clock.now())})`;
  // `ls` cannot show purged messages any more, so this line has their statuses.
  const purged = change.verb === "purge" ? STATUSES.filter((status) => statuses[status]) : [];
  const byStatus =
    purged.length === 0
      ? ""
      : `: ${purged.map((status) => `${statuses[status]} ${status}`).join(", ")}`;
  if (change.verb === "retry" && spread === "" && !args.on("dry-run"))
    return io.outAsync(`${count(changed, "message")} ${changed === 1 ? "is" : "are"} due now.\n`);
  const verb = args.on("dry-run") ? `would be ${change.participle}` : change.participle;
  await io.outAsync(`${count(changed, "message")} ${verb}${spread}${byStatus}\n`);
}

/** Returns why messages were refused, and what to do about it. */
export function refusalText(
  why: keyof Tally["refused"],
  number: number,
  { wrongStatus }: Pick<Change, "wrongStatus">,
): string {
  const isOne = number === 1;
  switch (why) {
    case "wrong_status":
      return wrongStatus;
    case "live":
      return (
        `${isOne ? "it is" : "they are"} leased to a runner; ` +
        "wait (outbox show ID says when a lease ends), or use --force"
      );
    case "past_expiry":
      return `${isOne ? "its" : "their"} expiry has passed; give a new one with --expires-in`;
    case "expires_first":
      return (
        `${isOne ? "it would expire before it is" : "they would expire before they are"} due; ` +
        "give a later expiry with --expires-in, or a faster --rate"
      );
    case "moving":
      return (
        `${isOne ? "it is" : "they are"} on the way to another source; ` +
        "outbox hold says where, and outbox move goes on"
      );
    default:
      return why satisfies never;
  }
}
