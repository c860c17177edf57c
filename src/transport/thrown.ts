/** Describes what a handler has thrown. Any value can be thrown, so nothing here throws itself. */
import type { Report } from "../core/dispatch.ts";
import { orNull } from "../platform/system.ts";

/** How many characters of a stack trace are kept. */
const STACK_LIMIT = 8_192;
const CODE_LIMIT = 200;
const MAX_CAUSE_DEPTH = 4;

export function messageOf(thrown: unknown): string {
  return storable(() => {
    if (isError(thrown)) return thrown.message;
    const text = String(thrown);
    return text === "[object Object]" ? JSON.stringify(thrown) : text;
  });
}

/** Returns the stack of an error and of its causes, where `fetch` puts the actual reason. */
export function traceOf(thrown: unknown, depth = MAX_CAUSE_DEPTH): string {
  if (!isError(thrown)) return storable(() => messageOf(thrown).slice(0, STACK_LIMIT));
  return storable(() => {
    const causes: unknown[] = thrown instanceof AggregateError ? thrown.errors : [thrown.cause];
    const shown = causes.filter((cause) => cause !== undefined).slice(0, depth);
    const { stack = "" } = thrown;
    const own =
      stack !== "" && stack.includes(thrown.message) ? stack : `${String(thrown)}\n${stack}`;
    const codes = Object.entries(codesOf(thrown, 0)).flatMap(([name, value]) =>
      value === undefined ? [] : `\n    ${name}: ${value}`,
    );
    return [own + codes.join(""), ...shown.map((cause) => traceOf(cause, depth - 1))]
      .join("\nCaused by: ")
      .slice(0, STACK_LIMIT);
  });
}

type Codes = NonNullable<Report["thrown"]>;

/** Returns the `code` and `status` of an error, or of its nearest cause that has them. */
export function codesOf(thrown: unknown, depth = MAX_CAUSE_DEPTH): Codes {
  try {
    // The code of an abort or a timeout is a legacy number that only repeats its name.
    if (thrown instanceof DOMException) return {};
    const { code, status, statusCode, cause } = Object(thrown) as Record<string, unknown>;
    const inner = cause === undefined || depth === 0 ? {} : codesOf(cause, depth - 1);
    return {
      code: scalar(code) ?? inner.code,
      status: scalar(status ?? statusCode) ?? inner.status,
    };
  } catch {
    return {};
  }
}

function scalar(value: unknown): string | number | undefined {
  if (typeof value === "string") return storable(() => value.slice(0, CODE_LIMIT));
  return Number.isFinite(value) ? Number(value) : undefined;
}

/** Under Jest, the errors of Node's own modules belong to another realm. */
function isError(value: unknown): value is Error {
  return value instanceof Error || Object.prototype.toString.call(value) === "[object Error]";
}

function storable(text: () => string): string {
  // An object without `toString` is still only a failed attempt.
  return orNull(() => text().replaceAll("\0", "").toWellFormed()) ?? "";
}
