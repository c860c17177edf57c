/** Describes what a handler has thrown. Any value can be thrown, so nothing here throws itself. */
import type { Report } from "../core/dispatch.ts";
import { firstLine, hidePasswords } from "../core/text.ts";
import { orNull } from "../platform/system.ts";

/** How many characters of a stack trace are kept. */
const STACK_LIMIT = 8_192;
const CODE_LIMIT = 200;
const MAX_CAUSE_DEPTH = 4;
/** How many errors are read for a missing reason. Each address of a host may have its own. */
const MAX_CHAIN_LENGTH = 16;
/** Node's `fetch` reports every network error as a TypeError with one of these messages. */
const FETCH_FAILURES = ["fetch failed", "terminated"];

export function messageOf(thrown: unknown): string {
  return storable(() => {
    if (isError(thrown)) return withReason(thrown.message, thrown);
    const text = String(thrown);
    return text === "[object Object]" ? JSON.stringify(thrown) : text;
  });
}

/** Returns the stack of an error and of its causes, where `fetch` puts the actual reason. */
export function traceOf(thrown: unknown, depth = MAX_CAUSE_DEPTH): string {
  if (!isError(thrown)) return storable(() => messageOf(thrown).slice(0, STACK_LIMIT));

  return storable(() => {
    const shown = causesOf(thrown).slice(0, depth);
    const { stack = "" } = thrown;
    const own =
      stack !== "" && stack.includes(thrown.message) ? stack : `${String(thrown)}\n${stack}`;
    const codes = Object.entries(codesOf(thrown, 0)).flatMap(([name, value]) =>
      value === undefined ? [] : `\n    ${name}: ${value}`,
    );

    return [
      withReason(own, thrown) + codes.join(""),
      ...shown.map((cause) => traceOf(cause, depth - 1)),
    ]
      .join("\nCaused by: ")
      .slice(0, STACK_LIMIT);
  });
}

/**
 * Appends the reason from the error's causes to the first line of `text`, if it is missing there:
 * "fetch failed" becomes "fetch failed (ECONNREFUSED)".
 */
function withReason(text: string, error: Error): string {
  const reason = orNull(() => missingReasonOf(error)) ?? "";
  if (text.includes(reason)) return text;
  return text === "" ? reason : text.replace(/$/m, () => ` (${reason})`);
}

/**
 * Returns the reason from the causes if the error's message is empty or repeats a failure of
 * `fetch`. Any other message is the handler's own, and must stay as it is, because programs may
 * compare it with `last_error`.
 */
function missingReasonOf(error: Error): string {
  const { message } = error;
  const isRepeated = (each: unknown): boolean =>
    isFetchFailure(each) && message.includes(each.message);
  const vague = message === "" ? error : chainOf(error).find(isRepeated);
  if (vague === undefined) return "";

  const chain = chainOf(vague);
  // A code is preferred, because it has no secret and is the same for every address.
  const codes = chain.map((each) => codesOf(each, 0).code).filter(isText);
  const texts = chain.map((each) => (isError(each) ? each.message : each)).filter(isText);
  const reasons = codes.length > 0 ? [...new Set(codes)] : texts.slice(-1);
  return firstLine(hidePasswords(reasons.filter((each) => !message.includes(each)).join(", ")));
}

function isFetchFailure(value: unknown): value is Error {
  return isError(value) && value.name === "TypeError" && FETCH_FAILURES.includes(value.message);
}

function isText(value: unknown): value is string {
  return typeof value === "string" && value !== "";
}

/** Returns an error and its causes, the nearest first. */
function chainOf(thrown: unknown): unknown[] {
  const chain = new Set([thrown]);
  for (const each of chain)
    for (const cause of causesOf(each).slice(0, MAX_CHAIN_LENGTH - chain.size)) chain.add(cause);
  return [...chain];
}

function causesOf(thrown: unknown): unknown[] {
  if (!isError(thrown)) return [];
  const causes: unknown[] = thrown instanceof AggregateError ? thrown.errors : [thrown.cause];
  return causes.filter((cause) => cause !== undefined);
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
  // Describing a value can throw, as for an object without `toString`. That must still end as an
  // ordinary failed attempt.
  return orNull(() => text().replaceAll("\0", "").toWellFormed()) ?? "";
}
