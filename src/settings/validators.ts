/**
 * The valibot schemas that settings are built from. Each message continues the name of the setting:
 * `dispatch.timeout must be at most 1d`.
 */
import * as v from "valibot";
import { parseConnectionUrl } from "../core/connection_url.ts";
import {
  DURATION_PATTERN,
  formatDuration,
  parseDuration,
  parsePace,
  RATE_PATTERN,
} from "../core/duration.ts";
import { OutboxError } from "../core/errors.ts";
import type { TextLimit } from "../core/cut.ts";
import { destinationProblem, kindProblem } from "../core/request.ts";
import {
  escapeControls,
  hidePasswords,
  isConnectionUrl,
  isForeignAddress,
  nearest,
  prefix,
} from "../core/text.ts";
import type { Key } from "./settings.ts";
import { isMapping } from "./yaml.ts";

/** Metadata from which the reference, the `init` file and the JSON Schema are generated. */
export type SettingMetadata = {
  /** The type in words, such as `a duration`. */
  readonly words?: string;
  /** The settings of a section. */
  readonly entries?: Readonly<Record<string, v.GenericSchema>>;
  /** The keys and values of a mapping with user-defined keys. */
  readonly dictionary?: readonly [key: v.GenericSchema, value: v.GenericSchema];
  /** The schema of a section that is listed as one setting. `{keys}` in its text lists its keys. */
  readonly details?: () => v.GenericSchema;
  /** JSON Schema keywords for a syntax that a parser checks. */
  readonly json?: Readonly<Record<string, unknown>>;
  /** An example to show instead of the default. */
  readonly example?: string;
  /** The default in words, if the schema does not supply it. */
  readonly unset?: string;
  /** Writes a value for `config show`, if it is not shown as it is. */
  readonly show?: (value: never) => string | string[];
};

type Message = (issue: { readonly input: unknown }) => string;

/** Shortens text for a message, hides passwords and escapes control characters. */
export function excerpt(written: string, longest = 60): string {
  const safe = hidePasswords(written);
  return escapeControls(safe.length > longest ? `${prefix(safe, longest)}…` : safe);
}

/** @example settingName(["dispatch", "notify_template", 2]) === "dispatch.notify_template[2]" */
export function settingName(path: readonly Key[]): string {
  const parts = path.map((key, index) => {
    if (typeof key === "number") return `[${key}]`;
    // If the `: ` after a key is missing, YAML reads the URL or header value as part of the key.
    // Such a key is cut, because it may contain a secret.
    const cut = path.slice(0, index).includes("http") ? key.search(/[\s:/=]/) : -1;
    if (cut !== -1 && (path[index - 1] !== "to" || key.includes("/")))
      return `."${excerpt(key.slice(0, cut))}…"`;
    return `${index === 0 ? "" : "."}${/^[\w-]+$/.test(key) ? excerpt(key) : `"${excerpt(key)}"`}`;
  });
  return parts.join("");
}

function describe(value: unknown): string {
  if (typeof value === "string") return `"${excerpt(value.replace(/(https?:\/\/)\S+/g, "$1…"))}"`;
  if (typeof value === "number" || typeof value === "boolean") return String(value);
  return Array.isArray(value) ? "a list" : "a mapping";
}

function mustBe(expected: string, hint?: (input: unknown) => string): Message {
  return ({ input }) =>
    input === null
      ? "has no value; set one or remove it"
      : `must be ${expected}, not ${describe(input)}${hint?.(input) ?? ""}`;
}

function suggest(input: unknown, choices: readonly string[]): string {
  const close = typeof input === "string" ? nearest(input, choices) : null;
  return close === null ? "" : `; did you mean ${close}?`;
}

function removeQuotes(input: unknown): string {
  return typeof input === "string" && /^\s*[0-9.]+\s*$/.test(input) ? "; remove the quotes" : "";
}

/** YAML reads an unquoted `{payload}` as a mapping from `payload` to null. */
function quotePlaceholder(input: unknown): string {
  const [only, ...others] = isMapping(input) ? Object.entries(input) : [];
  return only?.[1] === null && others.length === 0
    ? `; quote the placeholder: "{${excerpt(only[0])}}"`
    : "";
}

/** Adapts a parser that the command line also uses. */
export function parsedBy<Input extends string | number, Output>(parse: (text: string) => Output) {
  return v.rawTransform<Input, Output>(({ dataset, addIssue, NEVER }) => {
    try {
      return parse(String(dataset.value));
    } catch (error) {
      if (!(error instanceof OutboxError)) throw error;
      const hint = error.hint === "" ? "" : `; ${error.hint}`;
      addIssue({ message: `is invalid: ${excerpt(error.message, 200)}${hint}` });
      return NEVER;
    }
  });
}

/**
 * Accepts null, which is how YAML reads a section whose lines are all commented out. The error
 * message omits the value, which may be a secret.
 */
const mapping = v.nullable(
  v.custom<Readonly<Record<string, unknown>>>(isMapping, "must be a mapping of key: value pairs"),
  {},
);

/** A mapping with user-defined keys. `v.record` would silently drop keys such as `constructor`. */
export function dictionary<Value extends v.GenericSchema>(
  key: v.GenericSchema<string>,
  value: Value,
) {
  return v.pipe(
    mapping,
    v.transform((input): unknown => new Map(Object.entries(input))),
    v.map(key, value),
    v.metadata({ words: "a mapping", dictionary: [key, value] }),
  );
}

/** Reports a key that is not among `names`. `guesses.ts` finds the setting that it stands for. */
function knownKey(names: readonly string[]): v.GenericSchema<string> {
  return v.pipe(
    v.string(),
    v.rawCheck(({ dataset: { value }, addIssue }) => {
      if (!names.includes(String(value))) addIssue({ message: "is not a known setting" });
    }),
  );
}

/** Whether the issue is about a key that its section does not have. */
export function isUnknownKey({ type, path }: v.BaseIssue<unknown>): boolean {
  return type === "raw_check" && path?.at(-1)?.origin === "key";
}

type Section<Entries extends v.ObjectEntries> = v.GenericSchema<
  unknown,
  v.InferOutput<v.ObjectSchema<Entries, undefined>>
>;

/** A mapping with fixed keys. `v.strictObject` would report only the first unknown key. */
export function section<const Entries extends v.ObjectEntries>(entries: Entries): Section<Entries> {
  const names = Object.keys(entries);
  const object = v.object(entries);
  const knownKeys = () =>
    v.pipe(
      dictionary(knownKey(names), v.unknown()),
      v.transform(() => ({})),
    );

  return v.pipe(
    mapping as v.GenericSchema,
    // `knownKeys` is built only if a key is unknown. Building it always would slow every start.
    v.lazy((input) =>
      Object.keys(input as object).every((name) => names.includes(name))
        ? object
        : (v.intersect([object, knownKeys()]) as Section<Entries>),
    ),
    v.metadata({ words: "a mapping", entries }),
  );
}

export function list<Item extends v.GenericSchema>(item: Item, words: string, example: string) {
  return v.pipe(
    v.array(item, mustBe(`a list such as ${example}`, quotePlaceholder)),
    v.metadata({ words }),
  );
}

/** @example listed(["a", "b", "c"], "or") === "a, b or c" */
export function listed(words: readonly string[], last: "and" | "or"): string {
  return words.join(", ").replace(/, ([^,]*)$/, ` ${last} $1`);
}

export function oneOf<const Choice extends string>(choices: readonly Choice[]) {
  const words = listed(choices, "or");
  const message = mustBe(words, (input) => suggest(input, choices));
  return v.pipe(v.picklist(choices, message), v.metadata({ words }));
}

export function integer(min: number, max: number) {
  const message = mustBe(`an integer from ${min} to ${max}`, removeQuotes);
  return v.pipe(
    v.number(message),
    v.integer(message),
    v.minValue(min, message),
    v.maxValue(max, message),
    v.metadata({ words: "an integer" }),
  );
}

const notFraction = mustBe("a number from 0 to 1", removeQuotes);
export const boolean = v.pipe(
  v.boolean("must be true or false"),
  v.metadata({ words: "true or false" }),
);

export const fraction = v.pipe(
  v.number(notFraction),
  v.minValue(0, notFraction),
  v.maxValue(1, notFraction),
  v.metadata({ words: "a number from 0 to 1" }),
);

const DURATION = {
  words: "a duration",
  examples: "90s or 1h30m",
  pattern: DURATION_PATTERN,
  parse: parseDuration,
};

export const PACE = {
  words: "a duration or a rate",
  examples: "200ms or 5/s",
  pattern: `${DURATION_PATTERN}|${RATE_PATTERN}`,
  parse: parsePace,
};

/** A duration in milliseconds. Only 0 needs no unit. */
export function duration(minMs: number, maxMs: number, syntax = DURATION) {
  const { words, examples, pattern, parse } = syntax;
  return v.pipe(
    v.union([v.string(), v.number()], mustBe(`${words} such as ${examples}`)),
    v.metadata({ words, json: { pattern, minimum: 0, maximum: 0 }, show: formatDuration }),
    parsedBy(parse),
    v.minValue(minMs, () => `must be at least ${formatDuration(minMs)}`),
    v.maxValue(maxMs, () => `must be at most ${formatDuration(maxMs)}`),
  );
}

const SIZE = /^\s*([0-9]+(?:\.[0-9]+)?)\s*([KMG]iB|B)?\s*$/;
const UNITS = { B: 1, KiB: 1_024, MiB: 1_048_576, GiB: 1_073_741_824 } as const;

/** A number of bytes: `1MiB`, `8KiB`, `512B` or `4096`. */
export function size(min: number, max: number) {
  const message = mustBe("a size in B, KiB, MiB or GiB");
  return v.pipe(
    v.union([v.string(), v.number()], message),
    v.metadata({ words: "a size", json: { pattern: SIZE.source, minimum: min }, show: formatSize }),
    v.toString(),
    v.regex(SIZE, message),
    v.transform((input) => {
      const [, count, unit = "B"] = SIZE.exec(input) ?? [];
      return Number(count) * UNITS[unit as keyof typeof UNITS];
    }),
    v.integer("must be a whole number of bytes; use a smaller unit"),
    v.minValue(min, `must be at least ${formatSize(min)}`),
    v.maxValue(max, `must be at most ${formatSize(max)}`),
  );
}

/** A number of characters, or a size with a unit. The minimum fits one letter and an ellipsis. */
export function textLimit(): v.GenericSchema<unknown, TextLimit> {
  const most = 256 * UNITS.MiB;
  const pattern = /^\s*[0-9]+(?:\.[0-9]+)?\s*(?:[KMG]i)?B\s*$/;
  const words = "a number of characters such as 2000, or a size such as 4095B or 4KiB";
  const message = mustBe(words, removeQuotes);

  const counted = (unit: TextLimit["unit"]) =>
    v.transform((count: number): TextLimit => ({ size: count, unit }));
  const characters = v.pipe(integer(2, most), counted("characters"));
  const hasUnit = (input: unknown): boolean => typeof input === "string" && pattern.test(input);
  const bytes = v.pipe(
    v.custom<string | number>(hasUnit, message),
    size(4, most),
    counted("bytes"),
  );

  const anyOf = [
    { type: "integer", minimum: 2, maximum: most },
    { type: "string", pattern: pattern.source },
  ];
  return v.pipe(
    v.lazy((input) => (typeof input === "number" ? characters : bytes)),
    v.metadata({ json: { anyOf } }),
  );
}

/** @example formatSize(8_192) === "8KiB" */
export function formatSize(bytes: number): string {
  for (const unit of ["GiB", "MiB", "KiB"] as const)
    if (bytes > 0 && bytes % UNITS[unit] === 0) return `${bytes / UNITS[unit]}${unit}`;
  return `${bytes}B`;
}

/** A string that reaches a command or the file system unchanged. It may be a secret. */
export const text = v.pipe(
  v.string(({ input }) =>
    typeof input === "object"
      ? mustBe("a string", quotePlaceholder)({ input })
      : "must be a string; put it in quotes",
  ),
  v.excludes("\0", "contains a NUL character"),
  v.check((input) => input.isWellFormed(), "contains an unpaired Unicode surrogate"),
);

const homePrefix = v.regex<string, string>(
  /^(?!~)|^~\//,
  "can use ~ only as ~/; write the full path",
);

export const database = v.pipe(
  text,
  v.metadata({ words: "a path or a connection URL" }),
  v.nonEmpty("is empty; set a file path or a postgres:// URL"),
  v.notValue(":memory:", "cannot be :memory:, which would lose every message; use a file"),
  v.check(
    (input) => isConnectionUrl(input) || !isForeignAddress(input),
    mustBe("a file path or a postgres:// URL"),
  ),
  v.check(
    (input) => isConnectionUrl(input) || !/(^|\/)\.{0,2}$/.test(input),
    "is a directory; add a file name",
  ),
  homePrefix,
  parsedBy((input) => {
    if (isConnectionUrl(input)) parseConnectionUrl(input);
    return input;
  }),
);

function checkedBy(problemOf: (input: string) => string | null) {
  return v.check(
    (input: string) => problemOf(input) === null,
    ({ input }) => problemOf(input) ?? "",
  );
}

export const kindName = v.pipe(text, checkedBy(kindProblem));

export const destination = v.pipe(
  text,
  v.nonEmpty("is empty"),
  checkedBy(destinationProblem),
  v.metadata({ words: "a destination" }),
);

/** A text that is typed into a program, where a control character would act as a key. */
export const typedText = v.pipe(
  text,
  v.trim(),
  v.nonEmpty("is empty"),
  v.regex(/^(?:[\t\n]|\P{Cc})*$/u, "contains a control character, which would act as a key"),
  v.metadata({ words: "a text" }),
);

const variableName = v.pipe(
  text,
  v.check((name) => !name.startsWith("OUTBOX_"), "uses the reserved prefix OUTBOX_; rename it"),
  v.regex(/^(?!OUTBOX_)[^=]+$/, "is not a valid variable name"),
);
export const environment = v.pipe(
  dictionary(variableName, text),
  v.transform((variables): Readonly<Record<string, string>> => Object.fromEntries(variables)),
  // Values of variables are often secrets, and people send `config show` when they ask for help.
  v.metadata({ words: "a mapping of variables", show: Object.keys }),
);

/** The first element of a command. */
const program = v.pipe(
  v.string(),
  v.regex(/\S/, "is empty; the first element is the program to run"),
  homePrefix,
  v.regex(/[^/]$/, "is a directory; add the name of the program"),
);

export const command = v.pipe(
  list(text, "a list: a command and its arguments", '[notify-seat, "{deliver_to}"]'),
  v.nonEmpty("is an empty list; add the command to run"),
  v.tupleWithRest([program], v.string()),
);
