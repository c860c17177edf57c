/** Tells an error in an application's trigger from damage to our schema. */
import type { ServerError } from "./driver.ts";

/** An error of a client library. Sequelize wraps that of its driver. */
interface ClientError {
  /** The server's call stack, the innermost call first. */
  readonly where?: unknown;
  readonly original?: ClientError;
  readonly cause?: ClientError;
}

/**
 * Returns the function in which the error was raised, if it belongs to another schema than ours.
 * The server qualifies the name of a function unless it is in the search path, and ours has only
 * the system's schemas.
 */
export function foreignFunctionOf(error: ServerError, schema: string): string | null {
  const client = error.cause as ClientError;
  const where = client.where ?? (client.cause ?? client.original)?.where;
  if (typeof where !== "string") return null;

  // The other words of the line depend on the server's language.
  const innermost = where.split("\n").find((line) => line.includes("PL/pgSQL")) ?? "";
  const [, name, itsSchema] = /(?:^|\s)(([^\s.(]+)\.[^\s(]+)\(/.exec(innermost) ?? [];
  if (name === undefined) return null;

  const isOurFunction = itsSchema === schema || itsSchema === `"${schema}"`;
  const isAboutOurTable = error.message.includes(`"${schema}.`);
  return isOurFunction || isAboutOurTable ? null : name;
}
