/** Checks the body of a response against `http.expect`. */
import { parseOrText } from "../../core/json.ts";
import type { Head } from "./compression.ts";

export const EXPECT_LIMIT = 1_048_576;

/**
 * Returns why the body is not a success, or null.
 * @param signal the request's signal, whose reason explains an incomplete body, such as a timeout
 */
export function mismatchOf(expected: object, body: Head, signal: AbortSignal): string | null {
  if (body.bytes.length > EXPECT_LIMIT) return "the response is larger than 1 MiB";
  // The decoder drops a byte order mark. A whole JSON object counts even if the body never ended.
  const json = parseOrText(new TextDecoder().decode(body.bytes));
  if (contains(json, expected)) return null;
  if (typeof json !== "string") return "the response does not match http.expect";
  if (!body.isPartial) return `the response is ${body.bytes.length === 0 ? "empty" : "not JSON"}`;
  return `the response is incomplete${typeof signal.reason === "string" ? ` (${signal.reason})` : ""}`;
}

/** An object may have further keys, but a list must have the same length. */
function contains(actual: unknown, expected: unknown): boolean {
  if (typeof expected !== "object" || expected === null) return actual === expected;
  if (typeof actual !== "object" || actual === null) return false;
  if (lengthOf(actual) !== lengthOf(expected)) return false;
  return Object.entries(expected).every(
    ([key, value]) => Object.hasOwn(actual, key) && contains(Reflect.get(actual, key), value),
  );
}

function lengthOf(value: object): number | null {
  return Array.isArray(value) ? value.length : null;
}
