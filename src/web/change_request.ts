/** Reads which change the page asks for, and writes it as a command line. */
import type { Args } from "../cli/args/args.ts";
import type { Source } from "../cli/database.ts";
import type { Io } from "../cli/terminal/io.ts";
import { parse } from "../cli/args/parse.ts";
import { COMMANDS } from "../cli/table/commands.ts";
import { COMMON, FILTERS } from "../cli/table/flags.ts";
import { invariant, OutboxError } from "../core/errors.ts";
import { commandFor, commandIn, readRef } from "../core/ref.ts";
import { flagsOf } from "../diagnostics/fixes.ts";
import { copyable } from "../core/text.ts";
import type { Verb } from "./change_shapes.ts";

const MESSAGES = ["id", "all", ...Object.keys(FILTERS)];
const SCOPE = ["all", "to", "kind", "ordering-key"];

/** What a request may say besides `source`. With `db` or `config` it could reach any file. */
const TERMS: Readonly<Record<Verb, readonly string[]>> = {
  retry: [...MESSAGES, "expires-in", "rate", "force"],
  cancel: [...MESSAGES, "force"],
  purge: MESSAGES,
  hold: [...SCOPE, "for", "note"],
  resume: SCOPE,
  seen: [],
};

export type Flag = readonly [name: string, value: string];

/** A command line, without its database. */
export interface Line {
  readonly verb: Verb;
  /** Null unless it changes one message. */
  readonly seq: number | null;
  readonly flags: readonly Flag[];
}

export interface ChangeRequest {
  readonly verb: Verb;
  readonly flags: readonly Flag[];
  /** The ID and the flags, as the command reads them. */
  readonly args: Args;
  readonly sources: readonly Source[];
}

/** @throws OutboxError `usage` */
export function readChangeRequest(query: URLSearchParams, all: readonly Source[]): ChangeRequest {
  const verb = query.get("verb") ?? "";
  if (!isVerb(verb))
    throw new OutboxError(
      "usage",
      `"${verb}" is no verb`,
      `one of ${Object.keys(TERMS).join(", ")}`,
    );
  const terms = [...query].filter(([name]) => name !== "verb" && name !== "source");
  for (const [name, value] of terms) {
    if (!TERMS[verb].includes(name)) throw new OutboxError("usage", `${verb} takes no "${name}"`);
    if ((value === "") !== (name === "all" || name === "force") || value.includes("\0"))
      throw new OutboxError("usage", `${name} cannot be "${value}"`);
  }
  const ids = query.getAll("id");
  const [id] = ids.map(readRef);
  if (ids.length > 1 || id?.ref === null || ids[0]?.startsWith("-"))
    throw new OutboxError("usage", `"${ids.join(" ")}" is not the ID of a message`);
  const flags = terms.filter(([name]) => name !== "id");
  const argv = [...wordsOf({ verb, seq: null, flags }), ...ids];
  const parsed = parse(argv, { commands: COMMANDS, common: COMMON });
  invariant(parsed.what === "run", "a change is a command that runs");
  const sources = named(id?.source == null ? query.getAll("source") : [id.source], all);
  // A number without a source means the first one. A long id may be in any, or in two.
  if (id !== undefined && "id" in id.ref && sources.length > 1)
    throw new OutboxError("usage", `${ids[0]} names no source`, "give the number of the message");
  return { verb, flags, args: parsed.args, sources: id ? sources.slice(0, 1) : sources };
}

function isVerb(text: string): text is Verb {
  return Object.hasOwn(TERMS, text);
}

/** A page that was started for one source reaches no other. */
function named(names: readonly string[], all: readonly Source[]): readonly Source[] {
  const unknown = names.find((name) => !all.some((source) => source.name === name));
  if (unknown !== undefined) throw new OutboxError("usage", `this page has no source "${unknown}"`);
  return names.length === 0 ? all : all.filter(({ name }) => names.includes(name));
}

/** With `=`, no value can pass for a flag. */
function wordsOf({ verb, seq, flags }: Line): readonly string[] {
  return [
    ...(verb === "seen" ? ["status", "--seen"] : [verb]),
    ...(seq === null ? [] : [String(seq)]),
    ...flags.map(([name, value]) => (value === "" ? `--${name}` : `--${name}=${value}`)),
  ];
}

/**
 * Returns the arguments that the server runs. They name the database as the server was given it,
 * because the path of a source lacks the password that `OUTBOX_DB` may have.
 */
export function argvOf(line: Line, source: Source, own: Args, { env }: Io): readonly string[] {
  const isOfVariable = source.name === "default" && own.text("source") === undefined;
  const db = own.text("db") ?? (isOfVariable ? env["OUTBOX_DB"] : undefined);
  const config = own.text("config");
  return [
    ...wordsOf(line),
    db ? `--db=${db}` : `--source=${source.name}`,
    ...(config === undefined ? [] : [`--config=${config}`]),
    ...(own.on("allow-shared-dir") ? ["--allow-shared-dir"] : []),
  ];
}

/** Returns the same command for a person to paste. */
export function commandOf({ verb, seq, flags }: Line, source: Source, own: Args): string {
  const { naming } = source;
  const shared = own.on("allow-shared-dir") ? " --allow-shared-dir" : "";
  const rest = flags.map(([name, value]) => flagsOf({ [name]: value })).join("") + shared;
  if (seq !== null) return copyable(commandFor(verb, seq, naming) + rest);
  if (verb !== "seen") return copyable(commandIn(verb + rest, naming));
  // Without a source, `status` takes all of them.
  const name = naming.flags.startsWith(" --db") ? null : (naming.source ?? "default");
  return copyable(commandIn(`status --seen${rest}`, { ...naming, source: name }));
}
