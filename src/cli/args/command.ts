/** What outbox adds to citty's command definitions, for the strict check, help and completion. */
import type { CommandContext, CommandDef, CommandMeta } from "citty";
import type { Io } from "../terminal/io.ts";
import { type Args, argsOf, type CheckedLine } from "./args.ts";

declare module "citty" {
  interface CommandMeta {
    /** The heading under which `outbox --help` lists the command. */
    group: string;
    /** The synopsis, without the program's name: `ack [ID TOKEN]`. */
    usage: string;
    /** Paragraphs below the usage line. */
    details?: readonly string[];
    /** The choices of the first argument that the help and the reference describe separately. */
    subcommands?: readonly Subcommand[];
    /** Requires a command to run after `--`, which is passed on unchanged. */
    rest?: { readonly name: string; readonly description: string };
    /** Groups of mutually exclusive flags. */
    excludes?: readonly (readonly string[])[];
    examples: readonly { readonly line: string; readonly description: string }[];
    /** Exit codes listed in the help, besides 0 and 2. */
    exits: readonly number[];
  }
}

export interface Subcommand {
  readonly name: string;
  /** The placeholders of the arguments that follow the name, as the usage shows them. */
  readonly argument?: string;
  readonly description: string;
  /** The names of the command's flags that have an effect here. */
  readonly flags: readonly string[];
}

export interface Flag {
  readonly type: "boolean" | "string";
  readonly description: string;
  /** The placeholder for a string flag's value: `JSON`. */
  readonly valueHint?: string;
  /** The values of a flag whose placeholder has no room to list them. */
  readonly choices?: readonly string[];
  /** The heading under which help lists the flag. Defaults to "Flags". */
  readonly group?: string;
  /** The flag may be repeated. */
  readonly multiple?: true;
  readonly allowEmpty?: true;
}

/** Defines a flag that takes one value. */
export function valueFlag(valueHint: string, description: string, group?: string): Flag {
  return { type: "string", valueHint, description, ...(group !== undefined && { group }) };
}

export interface Positional {
  readonly type: "positional";
  readonly description: string;
  readonly required?: false;
  /** The maximum number of values. Defaults to 1. */
  readonly max?: number;
  readonly choices?: readonly string[];
  /** Accepts other values besides `choices`, which completion still offers. */
  readonly isOpen?: true;
  /** Keeps errors and hints from repeating the arguments. */
  readonly isSecret?: true;
}

/** Flags by name, and positional arguments by placeholder. */
export type Arguments = Readonly<Record<string, Flag | Positional>>;

/** A definition with its flags and positional arguments separated. */
export interface Command extends CommandMeta {
  /** One word, or two: `inbox run`. */
  readonly name: string;
  readonly description: string;
  readonly flags: Readonly<Record<string, Flag>>;
  readonly words: readonly (Positional & { readonly name: string; readonly max: number })[];
  readonly definition: CommandDef<Arguments>;
}

/** `meta` and `args` must be plain objects, although citty also accepts functions and promises. */
export function commandOf(definition: CommandDef<Arguments>): Command {
  const flags: Record<string, Flag> = {};
  const words: Command["words"][number][] = [];
  for (const [name, arg] of Object.entries(definition.args as Arguments)) {
    if (arg.type === "positional") words.push({ name, max: 1, ...arg });
    else flags[name] = arg;
  }
  const meta = definition.meta as CommandMeta & Pick<Command, "name" | "description">;
  return { ...meta, flags, words, definition };
}

/** Returns the positional arguments that a line with these words can have. */
export function placesFor(
  { words, subcommands }: Command,
  [first]: readonly string[],
): Command["words"] {
  const isBare = subcommands?.some(
    ({ name, argument }) => name === first && argument === undefined,
  );
  return isBare === true ? words.slice(0, 1) : words;
}

/** Whether a word may be a secret, even if it stands in the wrong place. */
export function maybeSecret(word: string, places: Command["words"]): boolean {
  return places.some(({ isSecret }) => isSecret) && !/^[a-z_-]{0,12}$/i.test(word);
}

/**
 * Loads every command. Help and completion receive this function as an argument, because importing
 * the list of commands would form a cycle.
 */
export type LoadCommands = () => Promise<readonly Command[]>;

/** The `data` that citty passes to a handler. */
export interface Invocation {
  readonly line: CheckedLine;
  readonly io: Io;
  readonly loadCommands: LoadCommands;
}

/** Adapts a function that returns an exit code to citty's `run`. */
export function handler(
  run: (args: Args, io: Io, loadCommands: LoadCommands) => Promise<number>,
): (context: CommandContext<Arguments>) => Promise<number> {
  return ({ args, data }) => {
    const { line, io, loadCommands } = data as Invocation;
    return run(argsOf(args, line), io, loadCommands);
  };
}
