/** Prints the lines of `ls --export`, and says on stderr what `enqueue` will do with them. */
import type { Exported } from "../../app/messages/export.ts";
import { DESPITE_DEDUP, isSent } from "../../app/messages/resend.ts";
import { count, jsonText } from "../../core/format.ts";
import { BATCH_LIMIT } from "../args/batch.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";

/** How many characters are collected for one write. */
const WRITE_LENGTH = 65_536;

/** Returns the number of messages, including the skipped ones. */
export async function printExport(messages: AsyncIterable<Exported>, io: Io): Promise<number> {
  const total = {
    messages: 0,
    bytes: 0,
    expired: 0,
    keyed: 0,
    withdrawn: 0,
    superseded: 0,
    overdue: 0,
    armed: 0,
  };
  const isShown = io.terminal().stdout;

  let unwritten = "";
  const write = (): void => {
    io.out(unwritten);
    total.bytes += Buffer.byteLength(unwritten);
    unwritten = "";
  };

  for await (const { row, request, line, skipped } of messages) {
    if (skipped !== null) {
      total[skipped] += 1;
      continue;
    }

    // Escapes would change the stored bytes of a body, so only a terminal gets them.
    unwritten += `${isShown ? jsonText(line) : line}\n`;
    if (unwritten.length >= WRITE_LENGTH) write();

    total.messages += 1;
    if (row.expires_at !== null && request.expires_at === null) total.expired += 1;
    // `enqueue` warns of a duplicate of a dead or expired message, but does not warn a script of a
    // duplicate of a delivered one.
    if (request.dedup_key !== null && isSent(row.status)) total.keyed += 1;
  }
  write();

  if (total.withdrawn > 0)
    warn(
      io,
      `skipped ${count(total.withdrawn, "cancelled or replaced message")}; ` +
        "to export such messages, select them with --status cancelled or --status replaced",
    );
  if (total.superseded > 0)
    warn(
      io,
      `skipped ${count(total.superseded, "superseded message")}; to export one, give its ID`,
    );
  if (total.armed > 0)
    warn(io, `skipped ${count(total.armed, "armed overdue alert")}; to export one, give its ID`);
  if (total.overdue > 0)
    warn(
      io,
      `skipped ${count(total.overdue, "expired message")} that no runner has ended yet; ` +
        "to export such messages, select them with --status expired",
    );
  if (total.expired > 0)
    warn(io, `left out the past expiry of ${count(total.expired, "message")}, so copies are sent`);
  if (total.keyed > 0)
    warn(
      io,
      `exported ${count(total.keyed, "delivered message")} with a dedup key; ` +
        `enqueue skips a key that its database already has, unless you add ${DESPITE_DEDUP}`,
    );
  if (total.messages > BATCH_LIMIT.messages || total.bytes > BATCH_LIMIT.bytes) {
    const mebibytes = (bytes: number): string => `${Math.ceil(bytes / 2 ** 20)} MiB`;
    warn(
      io,
      `exported ${count(total.messages, "message")} (${mebibytes(total.bytes)}), but one batch ` +
        `takes at most ${BATCH_LIMIT.messages} (${mebibytes(BATCH_LIMIT.bytes)}); ` +
        "split the lines into several files, and enqueue them in order",
    );
  }
  return total.messages + total.withdrawn + total.superseded + total.overdue + total.armed;
}
