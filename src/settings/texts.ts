/** The types of settings that are text: a choice of words, a path, variables for a command. */
import { parseAddress } from "../core/address.ts";
import { OutboxError } from "../core/errors.ts";
import { destinationProblem } from "../core/request.ts";
import { isAddress, isForeignAddress, nearest } from "../core/text.ts";
import { type Fail, type Key, mappingOf, settingType } from "./kinds.ts";
import { found } from "./wording.ts";

/**
 * Returns a text, or undefined after a call of `fail`. NUL and half of a surrogate pair are
 * refused, because no command or file would get them unchanged.
 */
export function textOf(value: unknown, fail: Fail, at: readonly Key[] = []): string | undefined {
  if (typeof value === "number" || typeof value === "boolean")
    return fail(`is ${value}, must be text; write it in quotes`, at);
  if (typeof value !== "string") return fail(`is ${found(value)}, must be text`, at);
  if (value.includes("\0")) return fail("has a NUL character", at);
  if (!value.isWellFormed()) return fail("has half of a surrogate pair", at);
  return value;
}

export function oneOf<const T extends string>(words: readonly T[]) {
  const choices = words.join(", ").replace(/, ([^,]*)$/, " or $1");
  return settingType<T>({ words: choices, json: { enum: words } }, (value, fail) => {
    const known = words.find((word) => word === value);
    if (known !== undefined) return known;
    const close = typeof value === "string" ? nearest(value, words) : null;
    return fail(
      `is ${found(value)}, must be ${choices}${close === null ? "" : `; did you mean ${close}?`}`,
    );
  });
}

/** The path of a database file or the address of a server, as written. */
export function database() {
  const json = { type: "string", minLength: 1 };
  return settingType<string>({ words: "a path or an address", json }, (value, fail) => {
    const text = textOf(value, fail);
    if (text === undefined) return undefined;
    if (text === "") return fail("is empty, must be the path of a file");
    if (isAddress(text)) return addressOf(text, fail);
    if (isForeignAddress(text))
      return fail(`is ${found(text)}, an address that does not begin with postgres://`);
    if (text === ":memory:")
      return fail('is ":memory:", which nobody could read again; a database is a file');
    if (/(^|\/)\.{0,2}$/.test(text))
      return fail(`is ${found(text)}, a directory; name a file in it`);
    if (/^~[^/]*(\/|$)/.test(text) && !text.startsWith("~/"))
      return fail(`is ${found(text)}; only ~/ is understood, so write the whole path`);
    return text;
  });
}

function addressOf(text: string, fail: Fail): string | undefined {
  try {
    parseAddress(text);
    return text;
  } catch (error) {
    if (!(error instanceof OutboxError)) throw error;
    return fail(`is wrong: ${error.message}${error.hint === "" ? "" : `; ${error.hint}`}`);
  }
}

/** Where messages go, as `enqueue --to` takes it. */
export function destination() {
  const json = { type: "string", minLength: 1 };
  return settingType<string>({ words: "a destination", json }, (value, fail) => {
    const text = textOf(value, fail);
    if (text === undefined) return undefined;
    const problem = destinationProblem(text);
    return problem === null ? text : fail(problem);
  });
}

/**
 * Variables for a command. No message repeats their values, because those are often secrets and a
 * message may end in a log or a mail.
 */
export function environment() {
  const json = {
    type: "object",
    additionalProperties: { type: "string" },
    propertyNames: { pattern: "^(?!OUTBOX_)[^=]+$" },
  };
  return settingType<Readonly<Record<string, string>>>(
    { words: "names with values", json, mayBeNothing: true },
    (value, fail) => {
      if (typeof value === "string")
        return fail("must be a mapping: names, each with a colon and a value");
      const mapping = mappingOf(value, fail);
      if (mapping === undefined) return undefined;
      // Without a prototype, `env.constructor` is undefined unless the file sets it.
      const variables = Object.create(null) as Record<string, string>;
      for (const [name, given] of Object.entries(mapping)) {
        const wrong = wrongVariable(name);
        if (wrong !== null) fail(wrong, [name], "key");
        const text = variableOf(given, (message) => fail(message, [name]));
        if (text !== undefined) variables[name] = text;
      }
      return variables;
    },
  );
}

function wrongVariable(name: string): string | null {
  if (name.startsWith("OUTBOX_")) return "is a name that outbox sets itself; choose another";
  return name === "" || /[=\0]/.test(name) || !name.isWellFormed()
    ? "is no name for a variable"
    : null;
}

function variableOf(value: unknown, fail: (message: string) => undefined): string | undefined {
  if (value === null) return fail('has no value; for an empty one write ""');
  if (typeof value === "number" || typeof value === "boolean")
    return fail("must be text; write it in quotes");
  return textOf(value, fail);
}
