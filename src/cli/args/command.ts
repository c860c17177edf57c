/** What outbox adds to citty's command definitions, for the strict check, help and completion. */
import type { CommandContext } from "citty";
import type { Io } from "../terminal/io.ts";
import type { Args } from "./args.ts";

declare module "citty" {
  interface CommandMeta {
    /** The heading under which `outbox --help` lists the command. */
    group: string;
    /** The synopsis, without the program's name: `ack [ID TOKEN]`. */
    usage: string;
    /** Paragraphs below the usage line. */
    details?: readonly string[];
    /** Requires a command to run after `--`, which is passed on unchanged. */
    rest?: { readonly name: string; readonly description: string };
    /** Groups of mutually exclusive flags. */
    excludes?: readonly (readonly string[])[];
    examples: readonly { readonly line: string; readonly description: string }[];
    /** Exit codes listed in the help, besides 0 and 2. */
    exits: readonly number[];
  }
}

export interface Flag {
  readonly type: "boolean" | "string";
  readonly description: string;
  /** The placeholder for a string flag's value: `JSON`. */
  readonly valueHint?: string;
  /** The heading under which help lists the flag. Defaults to "Flags". */
  readonly group?: string;
  /** The flag may be repeated. */
  readonly multiple?: true;
  readonly allowEmpty?: true;
}

export interface Positional {
  readonly type: "positional";
  readonly description: string;
  readonly required?: false;
  /** The maximum number of values. Defaults to 1. */
  readonly max?: number;
  readonly choices?: readonly string[];
}

/** Flags by name, and positional arguments by placeholder. */
export type Arguments = Readonly<Record<string, Flag | Positional>>;

/** Adapts a function that returns an exit code to citty's `run`. */
export function handler(run: (args: Args, io: Io) => Promise<number>) {
  return ({ data }: CommandContext<Arguments>): Promise<number> => run(data.args, data.io);
}
