/**
 * Writes a body as JSON, and refuses the values whose contents `JSON.stringify` would drop. An
 * `Error` is written as its summary instead.
 *
 * The body is checked while it is copied, and the copy is then written. So each getter and each
 * `toJSON` runs once, and what was checked is what is stored. A replacer function would do the
 * same, but it makes `JSON.stringify` several times slower.
 */
import { errorSummary } from "./error_summary.ts";
import { OutboxError } from "./errors.ts";
import { MAX_DEPTH } from "./json.ts";
import { firstLine } from "./text.ts";

/** The types that are refused even if they have properties of their own, each with its fix. */
const FIXES: ReadonlyMap<string, string> = new Map([
  ["Set", "convert it with [...set]"],
  ["Map", "convert it with Object.fromEntries(map)"],
  ["Promise", "await it first"],
]);

/** JSON writes an object of these types as the primitive that it wraps, or refuses it. */
const WRAPPERS: readonly string[] = ["String", "Number", "Boolean", "BigInt"];

/** The way from the body to the value that is being copied. */
interface Trail {
  /** What errors call the whole value. */
  readonly name: "body" | "result" | "progress";
  readonly parents: object[];
  readonly keys: (string | number)[];
}

/** @throws OutboxError `data`, or whatever a getter, a `toJSON` or `JSON.stringify` throws */
export function stringifyBody(body: object): string | undefined {
  return JSON.stringify(checkedCopy(body, "", { name: "body", parents: [], keys: [] }));
}

/** Like `stringifyBody`, for a handler's result or progress, which need not be an object. */
export function stringifyValue(value: unknown, name: Trail["name"]): string | undefined {
  if (!isReference(value)) return JSON.stringify(value);
  return JSON.stringify(checkedCopy(value, "", { name, parents: [], keys: [] }));
}

function checkedCopy(given: object, key: string | number, trail: Trail): unknown {
  return copyValue(afterToJson(given, key), key, trail);
}

function copyValue(value: unknown, key: string | number, trail: Trail): unknown {
  if (typeof value === "function") return undefined;
  if (typeof value !== "object" || value === null || isScalar(value)) return value;

  const lost = lostTypeOf(value);
  if (lost !== null && typeOf(value) === "Error") return errorSummary(value);

  const { parents, keys } = trail;
  keys.push(key);
  if (lost !== null)
    throw new OutboxError(
      "data",
      `${pathOf(trail)} is of type ${lost}, whose contents JSON cannot hold`,
      FIXES.get(lost) ?? "convert it to a string, an array or a plain object",
    );
  if (parents.includes(value)) throw new TypeError(`${pathOf(trail)} is a circular reference`);
  if (parents.length === MAX_DEPTH)
    throw new OutboxError("data", `the ${trail.name} is nested deeper than ${MAX_DEPTH} levels`);

  parents.push(value);
  const copy = Array.isArray(value) ? copyItems(value, trail) : copyFields(value, trail);
  parents.pop();
  keys.pop();
  return copy;
}

/** An array of only primitives needs no copy. */
function copyItems(array: readonly unknown[], trail: Trail): readonly unknown[] {
  let copy: unknown[] | undefined;
  for (let index = 0; index < array.length; index += 1) {
    const item = array[index];
    if (!isReference(item)) continue;
    copy ??= [...array];
    copy[index] = checkedCopy(item, index, trail);
  }
  return copy ?? array;
}

function copyFields(object: object, trail: Trail): object {
  const copy: Record<string, unknown> = { ...object };
  for (const name in copy) {
    const field = copy[name];
    if (isReference(field) && Object.hasOwn(copy, name))
      copy[name] = checkedCopy(field, name, trail);
  }
  return copy;
}

function isReference(value: unknown): value is object {
  return typeof value === "object" ? value !== null : typeof value === "function";
}

function hasToJson(value: unknown): value is { toJSON(key: string): unknown } {
  return typeof (value as { toJSON?: unknown } | null | undefined)?.toJSON === "function";
}

/**
 * Returns what `JSON.stringify` would write in place of a value that is stored under `key`. The
 * `toJSON` of an error is ignored, because that of an HTTP client can return credentials.
 */
export function afterToJson(value: unknown, key: string | number): unknown {
  return hasToJson(value) && typeOf(value) !== "Error" ? value.toJSON(String(key)) : value;
}

/** Whether JSON writes this object as a string, a number or a boolean. */
export function isScalar(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Object.prototype || Array.isArray(value)) return false;
  const isRawJson = prototype === null && Object.isFrozen(value) && "rawJSON" in value;
  return isRawJson || WRAPPERS.includes(typeOf(value));
}

/**
 * Returns the type of an object whose contents JSON would drop, or null. Besides an error and the
 * types of `FIXES`, that is whatever would become `{}`: a special type such as a RegExp or a Blob,
 * or a class that keeps its fields behind getters.
 */
export function lostTypeOf(value: object): string | null {
  if (Array.isArray(value)) return null;
  // The queries of ORMs are promises only by this method.
  if (typeof (value as { then?: unknown }).then === "function") return "Promise";
  if (Object.getPrototypeOf(value) === Object.prototype) return null;

  const type = typeOf(value);
  if (type === "Error" || FIXES.has(type)) return type;
  // An empty typed array has no keys, but loses nothing.
  if (type.endsWith("Array") || Object.keys(value).length > 0) return null;
  if (type !== "Object") return type;
  return hasGetter(value) ? value.constructor?.name || type : null;
}

/** The last prototype is `Object.prototype` of some realm, whose `__proto__` is no field. */
function hasGetter(object: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(object);
  if (prototype === null) return false;

  const properties = Object.values(Object.getOwnPropertyDescriptors(object));
  return properties.some((property) => property.get !== undefined) || hasGetter(prototype);
}

/**
 * Names the built-in type of an object. The tag also matches a value from another realm, as under
 * Jest, and `instanceof` also matches a subclass with a tag of its own.
 */
export function typeOf(value: object): string {
  if (value instanceof Error) return "Error";
  if (value instanceof Set) return "Set";
  if (value instanceof Map) return "Map";

  const tag = Object.prototype.toString.call(value).slice("[object ".length, -1);
  return tag === "DOMException" ? "Error" : tag;
}

/** @example 'body.plans[0]["a b"]' for the keys ["", "plans", 0, "a b"] */
function pathOf({ name, keys: [, ...keys] }: Trail): string {
  const steps = keys.map((key) =>
    typeof key === "string" && /^[A-Za-z_$][\w$]*$/.test(key)
      ? `.${key}`
      : `[${JSON.stringify(key)}]`,
  );
  return firstLine(`${name}${steps.join("")}`);
}
