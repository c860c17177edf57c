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
