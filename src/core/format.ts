/** Formats errors, JSON, counts and relative times for display. */
import { shortDuration } from "./duration.ts";
import { OutboxError } from "./errors.ts";
import { hidePasswords, prefix, replaceControls } from "./text.ts";

/** Returns the error as part of a line: `WHAT; HINT`. */
export function errorText(error: unknown): string {
  if (error instanceof OutboxError)
    return shortened(error.message) + (error.hint === "" ? "" : `; ${hidePasswords(error.hint)}`);
  const message = error instanceof Error ? error.message : String(error);
  return `${shortened(`internal error: ${message}`)}; please report this bug`;
}

/** Like `errorText`, without the hint of an expected error. */
export function errorMessage(error: unknown): string {
  return error instanceof OutboxError ? error.message : errorText(error);
}

/**
 * Returns the value as one line of JSON. Characters that JSON allows but a terminal does not show
 * are escaped. A parser still reads the same value.
 */
export function jsonLine(value: unknown): string {
  return `${jsonText(JSON.stringify(value))}\n`;
}

/** Escapes the characters that a terminal does not show, in a text that is already JSON. */
export function jsonText(json: string): string {
  return replaceControls(json, (character) =>
    character.replace(/[^]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`),
  );
}

const LONGEST = 1_500;

/**
 * Shortens what somebody typed and hides its passwords, so that a sentence can quote it. The empty
 * text becomes `""`.
 */
export function shortened(typed: string): string {
  if (typed === "") return '""';
  const text = hidePasswords(typed);
  return text.length <= LONGEST ? text : `${prefix(text, LONGEST)}…`;
}

/** The longest cause in a direct message (docs/reference/limits.md#monitoring). */
const LONGEST_CAUSE = 240;

/**
 * Returns the message of a database's error as one short line without passwords. A cut is made in
 * the middle, because the reason follows a path or URL of any length.
 */
export function causeLine(message: string): string {
  const line = hidePasswords(message).replace(/\s+/g, " ");
  if (line.length <= LONGEST_CAUSE) return line.toWellFormed();

  const start = prefix(line, LONGEST_CAUSE / 3);
  return `${start}…${line.slice(start.length + 1 - LONGEST_CAUSE)}`.toWellFormed();
}

/**
 * Returns how far a time is from now.
 * @example relative(now + 90, now) === "in 1m30s"
 */
export function relative(epochS: number, now: number): string {
  const ms = (epochS - now) * 1_000;
  if (Math.abs(ms) < 500) return "now";
  return ms > 0 ? `in ${shortDuration(ms)}` : `${shortDuration(ms)} ago`;
}

/** @example count(2, "row") === "2 rows" */
export function count(number: number, singular: string): string {
  return `${number} ${singular}${number === 1 ? "" : "s"}`;
}
