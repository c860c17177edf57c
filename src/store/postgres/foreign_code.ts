/** Tells an error in an application's trigger from damage to our schema. */
import type { ServerError } from "./driver.ts";
import ourFunctions from "./schema/functions.json" with { type: "json" };

/** An error of a client library. Sequelize wraps that of its driver. */
interface ClientError {
  /** The server's call stack, the innermost call first. */
  readonly where?: unknown;
  readonly original?: ClientError;
  readonly cause?: ClientError;
}

/** A function in the server's call stack. */
interface Call {
  /** Its name as the server printed it, with the schema if there was one. */
  readonly printed: string;
  readonly schema?: string | undefined;
  readonly name: string;
  /** Undefined if the server printed only the name. */
  readonly hasArguments?: boolean;
}

const IDENTIFIER = String.raw`[a-z_][a-z\d_]*|"(?:[^"]|"")+"`;

/**
 * Matches `PL/pgSQL function app.audit() line 3`, in any language of the server.
 * No quotation mark may come first, because `PL/pgSQL expression "f(x)"` is not a call.
 */
const SIGNATURE = new RegExp(
  String.raw`^[^"«»„“]*?(?<![\w.])((?:(${IDENTIFIER})\.)?(${IDENTIFIER}))\((\)?)`,
);

/** Matches a function in another language, or one that does not compile, but only in English. */
const NAME_ONLY = /^(?:compilation of )?(?:SQL|PL\/\w+) function "(.+)"(?: |$)/;

/** Returns the function in which the error was raised, unless it may be one of ours. */
export function foreignFunctionOf(error: ServerError, schema: string): string | null {
  const client = error.cause as ClientError;
  const where = client.where ?? (client.cause ?? client.original)?.where;
  if (typeof where !== "string") return null;

  const [innermost] = where.split("\n").flatMap((line) => callIn(line) ?? []);
  if (innermost === undefined) return null;

  const isAboutOurTable = error.message.includes(`"${schema}.`);
  return mayBeOurs(innermost, schema) || isAboutOurTable ? null : innermost.printed;
}

/** Returns null for a line about anything else, such as a statement or a DO block. */
function callIn(line: string): Call | null {
  const signature = line.includes("PL/pgSQL") ? SIGNATURE.exec(line) : null;
  if (signature !== null) {
    const [, printed = "", schema, name = "", closing] = signature;
    const hasArguments = closing === "";
    return { printed, schema: schema && unquoted(schema), name: unquoted(name), hasArguments };
  }

  const name = NAME_ONLY.exec(line)?.[1];
  return name === undefined ? null : { printed: name, name };
}

/**
 * The server leaves out a schema that was in the search path when it compiled the function. That
 * can happen to ours too, so the name must decide then.
 */
function mayBeOurs(call: Call, schema: string): boolean {
  if (call.schema !== undefined) return call.schema === schema;

  const withArguments = ourFunctions.withArguments.includes(call.name);
  const withoutArguments = ourFunctions.withoutArguments.includes(call.name);
  if (call.hasArguments === undefined) return withArguments || withoutArguments;
  return call.hasArguments ? withArguments : withoutArguments;
}

function unquoted(identifier: string): string {
  return identifier.replace(/^"|"$/g, "");
}
