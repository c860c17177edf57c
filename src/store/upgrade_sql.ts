/** The part of generating migration SQL that both engines share. */
import { OutboxError } from "../core/errors.ts";

/** @throws OutboxError `usage` if `from` is not a known revision */
export function upgradeSql(from: number, latest: number, script: () => string): string {
  if (!Number.isInteger(from) || from < 0 || from > latest)
    throw new OutboxError("usage", `unknown revision ${from}`, `use a number from 0 to ${latest}`);
  if (from === latest) return `-- The outbox schema is up to date at revision ${latest}.\n`;
  return `-- Migrates the outbox schema from revision ${from} to ${latest}.\n${script()}`;
}
