/** Warns of a `Date` in the body of a `typed` kind, whose handler gets a string in its place. */
import { isDate } from "../core/clock.ts";
import type { CheckedRequest } from "../core/request.ts";
import { firstLine } from "../core/text.ts";
import { orNull } from "../platform/system.ts";
import type { KindOptions } from "./api.ts";
import { isTyped } from "./kinds.ts";
import { warn } from "./log.ts";

/** How a `Date` ends in JSON. A body without this text is not searched. */
const END_OF_DATE = 'Z"';

/** The kinds that have been warned about, by name, because several may share one options object. */
const warned = new WeakMap<KindOptions, Set<string>>();

export function warnOfDates(declared: KindOptions, request: CheckedRequest, body: unknown): void {
  const { kind } = request;
  if (!isTyped(declared) || !request.body.includes(END_OF_DATE)) return;
  if (warned.get(declared)?.has(kind)) return;

  // A getter may throw when it is read again.
  const field = orNull(() => fieldWithDate(body, ""));
  if (field === null) return;
  warned.set(declared, new Set(warned.get(declared)).add(kind));
  warn(
    `a body of kind "${kind}" has a Date in the field "${firstLine(field)}", which its handler ` +
      "gets as a string; declare the field as a string in typed(), and enqueue date.toISOString()",
  );
}

/** Returns the name of the innermost field, because a path may have personal data in its keys. */
function fieldWithDate(value: unknown, name: string): string | null {
  if (typeof value !== "object" || value === null) return null;
  // The fields of an object with its own `toJSON` are not what is stored, and may form a cycle.
  if (typeof Reflect.get(value, "toJSON") === "function") return isDate(value) ? name : null;
  for (const [key, inner] of Object.entries(value)) {
    const found = fieldWithDate(inner, Array.isArray(value) ? name : key);
    if (found !== null) return found;
  }
  return null;
}
