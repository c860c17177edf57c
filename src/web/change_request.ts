/** Validates the dashboard's request for a change, and writes the equivalent command. */
import * as v from "valibot";
import type { Context } from "../app/context.ts";
import type { Source } from "../app/database/databases.ts";
import { parseFilter } from "../app/messages/filters.ts";
import {
  checkSelection,
  missingScope,
  parseChange,
  parseHoldDuration,
  parseScope,
} from "../app/operator/operation_input.ts";
import type { Operation } from "../app/operator/operations.ts";
import type { MessageRef } from "../core/dispatch.ts";
import { OutboxError } from "../core/errors.ts";
import { FILTER_LIST, isRepeatable } from "../core/filters.ts";
import { alone, commandIn, readRef, refOf } from "../core/ref.ts";
import { copyable } from "../core/text.ts";
import { flagsOf } from "../diagnostics/fixes.ts";
import { mustReachAll } from "./other_sources.ts";

// Each query parameter arrives as the list of its values.
const cannotBe = ({ input }: v.BaseIssue<unknown>): string => `cannot be "${String(input)}"`;
const TEXT = v.pipe(v.string(), v.nonEmpty(cannotBe), v.excludes("\0", cannotBe));
const LIST = v.optional(v.array(TEXT));
const TWICE = "can only be given once";
const ONE = v.optional(
  v.pipe(
    v.strictTuple([TEXT], TWICE),
    v.transform(([text]) => text),
  ),
);
const SWITCH = v.pipe(
  v.optional(v.array(v.literal("", cannotBe)), []),
  v.maxLength(1, TWICE),
  v.transform((values) => values.length > 0),
);

const ONLY = v.pipe(ONE, v.optional(v.picklist(["hold", "circuit"], cannotBe)));
const OWNER = v.pipe(ONE, v.optional(v.literal("application", cannotBe)));
const SCOPE = { all: SWITCH, to: ONE, kind: ONE, "ordering-key": ONE };
const FILTERS = FILTER_LIST.map(
  ({ flag, type }) => [flag, type === "switch" ? SWITCH : isRepeatable(type) ? LIST : ONE] as const,
);
const MESSAGES = { id: LIST, all: SWITCH, ...Object.fromEntries(FILTERS) };

/**
 * Unknown parameters are refused. If `db` or `config` were ignored, a request would seem to have
 * acted on another file.
 */
const REQUEST = v.variant("verb", [
  v.strictObject({
    verb: v.literal("retry"),
    ...MESSAGES,
    "expires-in": ONE,
    rate: ONE,
    delay: ONE,
    "not-before": ONE,
    force: SWITCH,
  }),
  v.strictObject({ verb: v.literal("cancel"), ...MESSAGES, force: SWITCH }),
  v.strictObject({ verb: v.literal("purge"), ...MESSAGES }),
  v.strictObject({ verb: v.literal("hold"), ...SCOPE, for: ONE, note: ONE }),
  v.strictObject({ verb: v.literal("resume"), ...SCOPE, only: ONLY, owner: OWNER, force: SWITCH }),
  v.strictObject({ verb: v.literal("seen") }),
]);

function validate(query: URLSearchParams): v.InferOutput<typeof REQUEST> {
  const verb = query.get("verb") ?? "";
  const names = [...query.keys()].filter((name) => name !== "source");
  const fields = Object.fromEntries(names.map((name) => [name, query.getAll(name)]));
  const result = v.safeParse(REQUEST, { ...fields, verb });
  if (result.success) return result.output;

  const [{ type, path, message }] = result.issues;
  const name = String(path?.[0].key);
  const verbs = REQUEST.options.map(({ entries }) => entries.verb.literal).join(", ");
  if (name === "verb")
    throw new OutboxError("usage", `unknown verb "${verb}"`, `use one of ${verbs}, run`);
  if (type === "strict_object") throw new OutboxError("usage", `${verb} does not accept "${name}"`);
  throw new OutboxError("usage", `${message === TWICE ? "--" : ""}${name} ${message}`);
}

/** Returns the name of the schedule in a request to run one. */
export function scheduleIn(query: URLSearchParams): string {
  const name = query.get("schedule");
  if (name && query.size === 2) return name;
  throw new OutboxError("usage", `verb "run" requires one schedule, and accepts nothing else`);
}

/** Splits a request with IDs from several sources into one request per source. */
export function splitBySource(query: URLSearchParams): readonly URLSearchParams[] {
  const others = [...query].filter(([name]) => name !== "id");
  const groups = Map.groupBy(new Set(query.getAll("id")), (id) => readRef(id).source);
  if (groups.size === 0) return [query];
  return Array.from(groups.values(), (ids) => {
    const part = new URLSearchParams(others);
    for (const id of ids) part.append("id", id);
    return part;
  });
}

/** @throws OutboxError `usage`, `data` */
export function readChangeRequest(
  query: URLSearchParams,
  all: readonly Source[],
  context: Context,
): { readonly operation: Operation; readonly sources: readonly Source[] } {
  const input = validate(query);

  const ids = query.getAll("id");
  const [id] = ids.map(readRef);
  const refs = ids.map((text) => {
    const { source, ref } = readRef(text);
    if (ref !== null && source === id?.source && !text.startsWith("-")) return ref;
    throw new OutboxError("usage", `invalid message ID "${text}"`);
  });

  const sources = named(id?.source == null ? query.getAll("source") : [id.source], all);
  // A number without a source means the first source. A full ID may be in any, or in two.
  if (refs.some((ref) => "id" in ref) && sources.length > 1)
    throw new OutboxError("usage", `ID ${ids.join(" ")} requires a source`, "use SOURCE:NUMBER");

  const operation = operationOf(input, refs, query, context);
  return { operation, sources: id ? sources.slice(0, 1) : sources };
}

function operationOf(
  input: v.InferOutput<typeof REQUEST>,
  refs: readonly MessageRef[],
  query: URLSearchParams,
  context: Context,
): Operation {
  if (input.verb === "seen") return input;
  if (input.verb === "hold" || input.verb === "resume") {
    const scope = parseScope(input);
    if (scope === null) throw missingScope(input.verb);
    return input.verb === "hold"
      ? { verb: "hold", scope, forS: parseHoldDuration(input.for), note: input.note ?? null }
      : { verb: "resume", scope, only: input.only, owner: input.owner, force: input.force };
  }

  const change = parseChange(input.verb, { force: false, ...input }, context);
  const filter = parseFilter([...query], context);
  checkSelection(input.verb, filter, {
    hasIds: refs.length > 0,
    all: input.all,
    now: context.clock.now(),
  });
  return refs.length === 0 ? { ...change, filter } : { ...change, refs };
}

/**
 * Returns the sources with these names, or all if none is named. A dashboard that was started for
 * one source has only that one in `all`, so it reaches no other.
 */
function named(names: readonly string[], all: readonly Source[]): readonly Source[] {
  const unknown = names.find((name) => !all.some((source) => source.name === name));
  if (unknown !== undefined) throw new OutboxError("usage", `unknown source "${unknown}"`);
  return names.length === 0 ? all : all.filter(({ name }) => names.includes(name));
}

/** Returns the command that does the same as a previewed operation, for the user to copy. */
export function commandOf(
  operation: Operation,
  query: URLSearchParams,
  { naming }: Source,
): string {
  const { verb } = operation;
  const flags = new URLSearchParams(query);
  for (const name of ["verb", "source", "id", "only", "owner"]) flags.delete(name);
  const shortensHold = operation.verb === "hold" && operation.force === true;
  if (shortensHold || query.has("owner")) flags.set("force", "");
  if ("filter" in operation) {
    flags.delete("all");
    for (const { flag, field } of FILTER_LIST.filter(({ type }) => type === "time")) {
      const at = operation.filter[field];
      flags.delete(flag);
      if (typeof at === "number") flags.set(flag, new Date(Math.round(at * 1_000)).toISOString());
    }
  }

  const rest = Array.from(flags, ([name, value]) => flagsOf({ [name]: value })).join("");
  if ("refs" in operation) {
    const ids = operation.refs.map((ref) => ("seq" in ref ? refOf(ref.seq, naming) : ref.id));
    return copyable(`outbox ${verb} ${ids.join(" ")}${naming.flags}${rest}`);
  }

  const concernsAll = mustReachAll(operation);
  if (verb !== "seen")
    return copyable(commandIn(verb + rest, concernsAll ? alone(naming) : naming));
  // Without a source, `status --seen` would act on all sources, so even the default is named.
  const name = naming.flags.startsWith(" --db") ? null : (naming.source ?? "default");
  return copyable(commandIn(`status --seen${rest}`, { ...naming, source: name }));
}
