/**
 * Describes a command as data. The parser, the help and the documentation all use this data.
 * `commands.ts` lists all commands.
 */
import type { CommandDef } from "citty";
import type { Arguments } from "../args/command.ts";
import type { Args } from "../args/args.ts";
import type { Io } from "../terminal/io.ts";

export interface CommandSpec {
  /** One word, or two: `inbox run`. */
  readonly name: string;
  /** The heading under which `outbox --help` lists it. */
  readonly group: string;
  /** One line, imperative, without a full stop. */
  readonly summary: string;
  /** How to call it, without the program's name: `ack [ID TOKEN]`. */
  readonly usage: string;
  /** Paragraphs below the usage line. */
  readonly about?: readonly string[];
  readonly words: readonly WordSpec[];
  /** The user's own command: everything after `--`, unchanged. At least its name must be there. */
  readonly rest?: { readonly name: string; readonly about: string };
  readonly flags: Readonly<Record<string, FlagSpec>>;
  /** Groups of flags of which at most one may be given. */
  readonly excludes?: readonly (readonly string[])[];
  readonly examples: readonly { readonly line: string; readonly about: string }[];
  /** Exit codes worth naming in its help, besides 0 and 2. */
  readonly exits: readonly number[];
  /** Loads the code of the command, once it is to run. */
  readonly load: () => Promise<CommandModule | { default: CommandDef<Arguments> }>;
}

export interface CommandModule {
  /**
   * Does the work and returns the exit code.
   * @throws OutboxError for errors that a user can fix; `command_line.ts` prints them and returns
   *   their exit code
   */
  run(args: Args, io: Io): Promise<number>;
}

export type FlagSpec =
  | { readonly kind: "boolean"; readonly about: string; readonly group?: string }
  | {
      /** A `list` flag may be repeated. */
      readonly kind: "string" | "list";
      /** The placeholder of the value, as help prints it: `JSON`. */
      readonly value: string;
      readonly about: string;
      /** The heading under which help lists the flag; "Flags" without one. */
      readonly group?: string;
      /** Lets the value be empty. */
      readonly mayBeEmpty?: true;
    };

/** An argument without a flag. */
export interface WordSpec {
  /** The placeholder, as help prints it: `ID`. */
  readonly name: string;
  readonly about: string;
  readonly min: number;
  readonly max: number;
  readonly choices?: readonly string[];
}
