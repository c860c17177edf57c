/** The errors for a database whose schema is not the one of this program. */
import { OutboxError } from "../core/errors.ts";
import { isAddress, quoted } from "../core/text.ts";

export function needsMigration(path: string, feature: string): OutboxError {
  return new OutboxError(
    "settings",
    `${feature} needs a newer schema than database ${path} has`,
    `as the owner of the schema, run: outbox migrate --db ${quoted(path)}`,
    { about: { is: "older" } },
  );
}

export function newerSchema(path: string, version: number, known: number): OutboxError {
  return new OutboxError(
    "settings",
    `database ${path} has schema ${version}, this outbox knows up to ${known}`,
    `use the newer outbox; the ${isAddress(path) ? "database" : "file"} was left untouched`,
    { about: { is: "newer" } },
  );
}

/** The error for an outbox database in which a part is missing or replaced. */
export function notWhole(path: string, why: string, cause?: unknown): OutboxError {
  return new OutboxError(
    "io",
    `database ${path} is not a whole outbox database: ${why}`,
    "restore it from a copy",
    { cause },
  );
}
