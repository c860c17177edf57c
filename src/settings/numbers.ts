/** Handles the numbers that YAML rewrites (1.10 to 1.1, 007 to 7) in headers, forms and bodies. */
import type { Key } from "./settings.ts";
import { isMapping } from "./yaml.ts";

export type SourceOf = (path: readonly Key[]) => string | undefined;

const inEndpoints = (rest: string): string[] =>
  ["dispatch.http", "dispatch.routes.*.http"].flatMap((at) => [
    `${at}.${rest}`,
    `${at}.to.*.${rest}`,
  ]);

/** Changes the values at these paths in a copy, because an alias may also use them elsewhere. */
function mapAt(
  file: unknown,
  patterns: readonly string[],
  change: (value: unknown, path: readonly string[]) => unknown,
): unknown {
  const copy = (value: unknown, pattern: readonly string[], path: readonly string[]): unknown => {
    const step = pattern[path.length];
    if (step === undefined) return change(value, path);
    if (!isMapping(value)) return value;
    const entries = Object.entries(value).map(([key, member]) => [
      key,
      step === "*" || step === key ? copy(member, pattern, [...path, key]) : member,
    ]);
    return Object.fromEntries(entries);
  };
  return patterns.reduce((value, pattern) => copy(value, pattern.split("."), []), file);
}

/**
 * Replaces numbers with their text in the file: every number in a header, and in a form those with
 * a leading + or zero.
 */
export function withNumbersAsWritten(file: unknown, sourceOf: SourceOf): unknown {
  return mapAt(file, ["headers.*", "form.*"].flatMap(inEndpoints), (value, path) => {
    if (typeof value !== "number") return value;
    const source = sourceOf(path);
    return path.at(-2) === "headers" || /^(?:\+\.?|-?0)\d/.test(source ?? "") ? source : value;
  });
}

/** Returns the paths of the numbers in valid settings that are not sent as they are written. */
export function rewrittenNumbers(file: unknown, sourceOf: SourceOf): (readonly Key[])[] {
  const found: (readonly Key[])[] = [];
  const search = (value: unknown, path: readonly Key[]): void => {
    if (typeof value === "number" && sourceOf(path) !== String(value)) found.push(path);
    if (typeof value !== "object" || value === null) return;
    for (const [key, member] of Array.isArray(value) ? value.entries() : Object.entries(value))
      search(member, [...path, key]);
  };
  mapAt(file, [...["body", "form"].flatMap(inEndpoints), "schedules.*.body"], search);
  return found;
}
