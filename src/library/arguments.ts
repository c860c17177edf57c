/**
 * Checks the arguments that a program passes. Types alone do not protect JavaScript callers, and a
 * wrong value must not silently become a default.
 */
import { type MessageRef, parseRef } from "../core/dispatch.ts";
import { OutboxError } from "../core/errors.ts";
import { nameProblem, textProblem } from "../core/text.ts";
import { MAX_TIME } from "../core/time.ts";

/**
 * Identifies a message: its ID of 32 hex digits, or its short number `seq`, as a number or a
 * string.
 */
export type Id = string | number;

/** Says what is wrong with a value; null if it is valid. */
export type Check = (value: unknown) => string | null;

export const boolean: Check = (value) => (typeof value === "boolean" ? null : "must be a boolean");
export const wholeNumber: Check = (value) =>
  Number.isSafeInteger(value) && Number(value) >= 0 ? null : "must be a non-negative integer";
export const number: Check = (value) =>
  typeof value === "number" && !Number.isNaN(value) ? null : "must be a number";
export const time: Check = (value) =>
  typeof value === "number" && value >= 0 && value <= MAX_TIME
    ? null
    : "must be a Unix time in seconds (years 1970 to 9999)";
export const text: Check = (value) =>
  typeof value === "string" ? textProblem(value, 255) : "must be a string";
/** A name must have a visible character. */
export function nameUpTo(limitBytes: number): Check {
  return (value) =>
    typeof value === "string" ? nameProblem(value, limitBytes) : "must be a string";
}
export const workerName: Check = nameUpTo(255);
/** A text to send: any string is valid. */
export const content: Check = (value) => (typeof value === "string" ? null : "must be a string");
export const texts: Check = (value) =>
  (Array.isArray(value) ? value : [value]).every((each) => typeof each === "string")
    ? null
    : "must be a string or an array of strings";
export const signal: Check = (value) =>
  value instanceof AbortSignal ? null : "must be an AbortSignal";

/**
 * Checks an object of options. A value of undefined counts as not given.
 * @param what a name for messages: "retry() options"
 * @param hints what to use in place of some unknown keys
 * @throws OutboxError `data`, with the name of the wrong option
 */
export function checkOptions(
  what: string,
  given: unknown,
  checks: Readonly<Record<string, Check>>,
  hints?: ReadonlyMap<string, string>,
): void {
  if (typeof given !== "object" || given === null || Array.isArray(given))
    throw bad(`${what} must be an object, not ${nameOf(given)}`);

  for (const [name, value] of Object.entries(given)) {
    if (value === undefined) continue;
    const check = Object.hasOwn(checks, name) ? checks[name] : undefined;
    if (check === undefined)
      throw bad(
        `unknown key "${name}" in ${what}`,
        hints?.get(name) ?? `valid keys: ${Object.keys(checks).join(", ")}`,
      );

    const problem = check(value);
    if (problem !== null) throw bad(`${name} ${problem}`);
  }
}

/**
 * Parses an id; null if no message can have it.
 * @throws OutboxError `data` if the id is neither a string nor a number
 */
export function refOf(id: unknown): MessageRef | null {
  if (typeof id !== "string" && typeof id !== "number")
    throw bad(`id must be a string or a number, not ${nameOf(id)}`);
  return parseRef(String(id));
}

/** @throws OutboxError `data` if the token is not a string */
export function checkToken(token: unknown): void {
  if (typeof token !== "string")
    throw bad(
      `token must be a string, not ${nameOf(token)}`,
      "pass the ack_token from the envelope or from enqueue()",
    );
}

export function hasMethods<T extends object>(value: unknown, ...names: (keyof T)[]): value is T {
  return names.every((name) => typeof (value as T | undefined)?.[name] === "function");
}

export function nameOf(value: unknown): string {
  if (value === null || value === undefined) return String(value);
  if (Array.isArray(value)) return "an array";
  if (value instanceof Promise) return "a promise";
  return typeof value === "object" ? "an object" : `a ${typeof value}`;
}

export function bad(message: string, hint = ""): OutboxError {
  return new OutboxError("data", message, hint);
}
