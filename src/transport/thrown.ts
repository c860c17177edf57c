/**
 * Describes what a handler has thrown. Any value can be thrown, so nothing here throws itself.
 *
 * An attempt keeps two texts: the message, as `last_error`, and the stack trace. Either may be too
 * long, as when an ORM quotes a whole statement and puts the database's reason in `cause`. So each
 * text is built from pieces, which share its room. Secrets are hidden in all pieces together, and
 * only as far as a piece can be kept, so a huge error takes little longer than a long one.
 */
import type { Report } from "../core/dispatch.ts";
import { errorLine, TRUNCATED } from "../core/error_line.ts";
import { errorSummary } from "../core/error_summary.ts";
import { firstLine, prefix } from "../core/text.ts";
import { LAST_ERROR_LIMIT } from "../core/transition.ts";
import { orNull } from "../platform/system.ts";
import type { Hide } from "./hide_secrets.ts";
import { asCut, joinWithin, startsWithin } from "./shared_room.ts";

/** How many characters of a stack trace are kept. */
const STACK_LIMIT = 8_192;
const CODE_LIMIT = 200;
/** More than the line to which a reason is cut. */
const REASON_LIMIT = 256;
const MAX_CAUSE_DEPTH = 4;
/** How many errors are read for a missing reason. Each address of a host may have its own. */
const MAX_CHAIN_LENGTH = 16;
/** Node's `fetch` reports every network error as a TypeError with one of these messages. */
const FETCH_FAILURES = ["fetch failed", "terminated"];
const CAUSED_BY = "\nCaused by: ";

/** What is stored of a thrown value. None of it has secrets. */
export interface Description {
  /** For `last_error`. */
  readonly error: string;
  /** The stack of the error and of its causes, where `fetch` puts the actual reason. */
  readonly trace: string;
  readonly codes: Codes;
}

export function describeThrown(thrown: unknown, hide: Hide): Description {
  const message = messageOf(thrown, hide);
  const causes = message.length <= LAST_ERROR_LIMIT ? [] : chainOf(thrown).slice(1);
  const messages = [message, ...causes.map((cause) => boundedText(() => textOf(cause)))];
  const stack = tracePieces(thrown, "", MAX_CAUSE_DEPTH, hide).map((it) => boundedText(() => it));
  const { code, status } = codesOf(thrown);

  const excerpts = [
    ...startsWithin([String(code ?? ""), String(status ?? "")], 4 * CODE_LIMIT),
    ...startsWithin(messages, 2 * LAST_ERROR_LIMIT),
    ...startsWithin(stack, STACK_LIMIT),
  ];
  const [codeText = "", statusText = "", ...pieces] = hide(excerpts).map((text, at) =>
    excerpts[at]?.after === undefined ? text : asCut(text),
  );

  return {
    error: lastErrorOf(pieces.slice(0, messages.length)),
    trace: joinWithin(pieces.slice(messages.length), STACK_LIMIT),
    codes: {
      code: typeof code === "string" ? prefix(codeText, CODE_LIMIT) : code,
      status: typeof status === "string" ? prefix(statusText, CODE_LIMIT) : status,
    },
  };
}

/**
 * Returns the error's message. If that must be cut, the messages of its causes follow, and the
 * innermost cause becomes the line that names the error in lists and alerts.
 */
function lastErrorOf([message = "", ...ofCauses]: readonly string[]): string {
  const causes = ofCauses.map((cause) => cause.trim()).filter(isText);
  const innermost = causes.pop();
  if (innermost === undefined) return message;

  const ending = TRUNCATED + errorLine(innermost);
  const pieces = [message, ...causes.map((cause) => CAUSED_BY + cause)];
  return joinWithin(pieces, LAST_ERROR_LIMIT - ending.length) + ending;
}

function messageOf(thrown: unknown, hide: Hide): string {
  return boundedText(() => {
    if (isError(thrown)) return withReason(thrown.message, thrown, hide);
    const text = String(thrown);
    return text === "[object Object]" ? JSON.stringify(thrown, withErrorSummaries) : text;
  });
}

/** A replacer. `value` is already the result of any `toJSON`, so it also looks at the field. */
function withErrorSummaries(this: Record<string, unknown>, key: string, value: unknown): unknown {
  const error = [this[key], value].find(isError);
  return error === undefined ? value : errorSummary(error);
}

/** @param lead stands before the first piece */
function tracePieces(thrown: unknown, lead: string, depth: number, hide: Hide): string[] {
  const own = orNull(() =>
    isError(thrown) ? stackPieces(thrown, hide) : [messageOf(thrown, hide)],
  );
  const [first = "", ...rest] = own ?? [];
  const causes = causesOf(thrown, depth);
  return [
    lead + first,
    ...rest,
    ...causes.flatMap((cause) => tracePieces(cause, CAUSED_BY, depth - 1, hide)),
  ];
}

/** Returns the message, the frames and the codes of one error, so that none displaces another. */
function stackPieces(error: Error, hide: Hide): string[] {
  const { stack = "", message: anyValue }: { stack?: string; message: unknown } = error;
  const message = String(anyValue);
  const hasMessage = stack !== "" && stack.includes(message);
  const text = withReason(hasMessage ? stack : `${String(error)}\n${stack}`, error, hide);
  const lineEnd = text.indexOf("\n", message.length);
  const framesAt = lineEnd === -1 ? text.length : lineEnd;

  const codes = Object.entries(codesOf(error, 0)).flatMap(([name, value]) =>
    value === undefined ? [] : `\n    ${name}: ${value}`,
  );
  return [text.slice(0, framesAt), text.slice(framesAt), codes.join("")];
}

/**
 * Appends the reason from the error's causes to the first line of `text`, if it is missing there:
 * "fetch failed" becomes "fetch failed (ECONNREFUSED)".
 */
function withReason(text: string, error: Error, hide: Hide): string {
  const reason = orNull(() => missingReasonOf(error, hide)) ?? "";
  if (text.includes(reason)) return text;
  return text === "" ? reason : text.replace(/$/m, () => ` (${reason})`);
}

/**
 * Returns the reason from the causes if the error's message is empty or repeats a failure of
 * `fetch`. Any other message is the handler's own, and must stay as it is, because programs may
 * compare it with `last_error`.
 */
function missingReasonOf(error: Error, hide: Hide): string {
  const { message } = error;
  const isRepeated = (each: unknown): boolean =>
    isFetchFailure(each) && message.includes(each.message);
  const vague = message === "" ? error : chainOf(error).find(isRepeated);
  if (vague === undefined) return "";

  const chain = chainOf(vague);
  // A code is preferred, because it has no secret and is the same for every address.
  const codes = chain.map((each) => codesOf(each, 0).code).filter(isText);
  const texts = chain.map(textOf).filter(isText);
  const reasons = codes.length > 0 ? [...new Set(codes)] : texts.slice(-1);
  const missing = boundedText(() => reasons.filter((each) => !message.includes(each)).join(", "));
  return firstLine(hide(startsWithin([missing], REASON_LIMIT)).join(""));
}

function isFetchFailure(value: unknown): value is Error {
  return isError(value) && value.name === "TypeError" && FETCH_FAILURES.includes(value.message);
}

/** Other values than errors and strings have no text, because their fields may hold secrets. */
function textOf(cause: unknown): string {
  const text: unknown = isError(cause) ? cause.message : cause;
  return typeof text === "string" ? text : "";
}

function isText(value: unknown): value is string {
  return typeof value === "string" && value !== "";
}

/** Returns an error and its causes, the nearest first. */
function chainOf(thrown: unknown): unknown[] {
  const chain = new Set([thrown]);
  for (const each of chain)
    for (const cause of causesOf(each, MAX_CHAIN_LENGTH - chain.size)) chain.add(cause);
  return [...chain];
}

/** Returns the direct causes of an error; none if they cannot be read. */
function causesOf(thrown: unknown, most: number): unknown[] {
  const causes = orNull((): unknown[] => {
    if (!isError(thrown)) return [];
    const all: unknown[] = thrown instanceof AggregateError ? thrown.errors : [thrown.cause];
    return all.slice(0, most).filter((cause) => cause !== undefined);
  });
  return causes ?? [];
}

type Codes = NonNullable<Report["thrown"]>;

/** Returns the `code` and `status` of an error, or of its nearest cause that has them. */
function codesOf(thrown: unknown, depth = MAX_CAUSE_DEPTH): Codes {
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
  if (typeof value === "string") return boundedText(() => value);
  return Number.isFinite(value) ? Number(value) : undefined;
}

/** Under Jest, the errors of Node's own modules belong to another realm. */
function isError(value: unknown): value is Error {
  return value instanceof Error || Object.prototype.toString.call(value) === "[object Error]";
}

/** Returns text that a database can hold, and no more than `startsWithin` reads of one piece. */
function boundedText(text: () => string): string {
  // Describing a value can throw, as for an object without `toString`. That must still end as an
  // ordinary failed attempt.
  return (
    orNull(() =>
      text()
        .slice(0, 2 * STACK_LIMIT)
        .replaceAll("\0", "")
        .toWellFormed(),
    ) ?? ""
  );
}
