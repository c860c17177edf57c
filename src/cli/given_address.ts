/** Checks a PostgreSQL address in `--db` or `OUTBOX_DB`, before any output can quote it. */
import { parseAddress } from "../core/address.ts";
import { OutboxError } from "../core/errors.ts";
import { splitPassword } from "../core/text.ts";
import type { GivenDatabase } from "./database.ts";
import type { Io } from "./terminal/io.ts";

/** @throws OutboxError `usage` */
export function checkAddress({ from, text }: GivenDatabase, _: Io): void {
  // The command lines of the page stay within its process.
  if (from === "--db" && splitPassword(text).password !== null)
    throw new OutboxError(
      "usage",
      "--db has a password, which ps shows to every user",
      "put it into ~/.pgpass or PGPASSWORD, or the whole address into the settings or OUTBOX_DB",
    );
  try {
    parseAddress(text);
  } catch (error) {
    if (!(error instanceof OutboxError)) throw error;
    throw new OutboxError(error.kind, `${from}: ${error.message}`, error.hint);
  }
}
