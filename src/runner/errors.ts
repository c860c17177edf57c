/** The errors about a database that several parts of a runner raise. */
import { OutboxError } from "../core/errors.ts";

export function newerSchema(path: string): OutboxError {
  const message = `database ${path} was migrated to a newer schema`;
  return new OutboxError("busy", message, "restart with the newer version of outbox");
}

export function notResponding(path: string): OutboxError {
  return new OutboxError("busy", `database ${path} is not responding`, "check the database server");
}

export function asOutboxError(error: unknown): OutboxError {
  if (error instanceof OutboxError) return error;
  const message = `unexpected database error: ${String(error)}`;
  return new OutboxError("bug", message, "please report this bug");
}
