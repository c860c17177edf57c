/**
 * Restores what YAML loses in headers, forms and bodies: the spelling of a number (007 becomes 7),
 * and the difference between `{ text: null }` and an unquoted `{text}`.
 */
import type { Key } from "./settings.ts";
import { isMapping, WRITTEN_NULL } from "./yaml.ts";

export type SourceOf = (path: readonly Key[]) => string | undefined;

type Change = (value: unknown, path: readonly Key[]) => unknown;

const inEndpoints = (rest: string): string[] =>
  ["dispatch.http", "dispatch.routes.*.http"].flatMap((at) => [
    `${at}.${rest}`,
    `${at}.to.*.${rest}`,
  ]);

/** Changes the values at these paths in a copy, because an alias may also use them elsewhere. */
function mapAt(file: unknown, patterns: readonly string[], change: Change): unknown {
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

/** The settings whose values are sent or stored as data, at any depth. */
const DATA = [...["body", "form"].flatMap(inEndpoints), "schedules.*.body"];

/** Returns a function that applies `change` to every scalar in a copy of a value. */
function eachScalar(change: Change): Change {
  return function copy(value, path): unknown {
    if (Array.isArray(value)) return value.map((item, index) => copy(item, [...path, index]));
    if (!isMapping(value)) return change(value, path);
    const entries = Object.entries(value).map(([key, it]) => [key, copy(it, [...path, key])]);
    return Object.fromEntries(entries);
  };
}

/**
 * Replaces numbers with their text in the file: every number in a header, and in a form or a body
 * those with a leading + or zero. Also puts in `WRITTEN_NULL`.
 */
export function asWritten(file: unknown, sourceOf: SourceOf): unknown {
  const header: Change = (value, path) => (typeof value === "number" ? sourceOf(path) : value);
  const number: Change = (value, path) => {
    const source = typeof value === "number" ? sourceOf(path) : undefined;
    return /^(?:\+\.?|-?0)\d/.test(source ?? "") ? source : value;
  };

  const withHeaders = mapAt(file, inEndpoints("headers.*"), header);
  const withNumbers = mapAt(withHeaders, DATA, eachScalar(number));
  return mapAt(withNumbers, inEndpoints("body"), (body, path) => {
    const isMember = (at: readonly Key[]): boolean =>
      at.length > path.length && typeof at.at(-1) === "string";
    const mark: Change = (value, at) =>
      value === null && isMember(at) && sourceOf(at) ? WRITTEN_NULL : value;
    return eachScalar(mark)(body, path);
  });
}

/** Returns the paths of the numbers in valid settings that are not sent as they are written. */
export function rewrittenNumbers(file: unknown, sourceOf: SourceOf): (readonly Key[])[] {
  const found: (readonly Key[])[] = [];
  const note: Change = (value, path) => {
    if (typeof value === "number" && sourceOf(path) !== String(value)) found.push(path);
  };
  mapAt(file, DATA, eachScalar(note));
  return found;
}
