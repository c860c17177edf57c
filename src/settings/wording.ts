/**
 * Writes names and values of settings for a message: short, on one line, without control
 * characters.
 */
import { escapeControls, hidePasswords } from "../core/text.ts";

/** Longest text that a message repeats, in characters. */
const LONGEST = 60;

/** Returns what was found, in words: `"abc"`, `5`, `true`, `nothing`, `a list`, `a mapping`. */
export function found(value: unknown): string {
  if (typeof value === "string") return `"${excerpt(value)}"`;
  if (typeof value === "number" || typeof value === "boolean") return String(value);
  if (value === null || value === undefined) return "nothing";
  return Array.isArray(value) ? "a list" : "a mapping";
}

/** Returns the beginning of a text, safe for a terminal and without passwords. */
export function excerpt(written: string, longest = LONGEST): string {
  const text = hidePasswords(written);
  const cut =
    text.length > longest ? `${text.slice(0, longest).replace(/[\uD800-\uDBFF]$/, "")}…` : text;
  return escapeControls(cut);
}

/**
 * Returns the full name of the setting at a path.
 * @example settingName(["dispatch", "notify_template", 2]) === "dispatch.notify_template[2]"
 */
export function settingName(path: readonly (string | number)[]): string {
  const parts = path.map((key, index) => {
    if (typeof key === "number") return `[${key}]`;
    return `${index === 0 ? "" : "."}${/^[\w-]+$/.test(key) ? excerpt(key) : `"${excerpt(key)}"`}`;
  });
  return parts.join("");
}
