/** The parsed words and flags of a command line. */
import { invariant } from "../../core/errors.ts";
import type { FlagSpec } from "../table/spec.ts";

/**
 * The words and flags of a command line. A command may ask only for flags in its own table entry.
 */
export interface Args {
  readonly words: readonly string[];
  /** The words after `--`: a command to run. */
  readonly rest: readonly string[];
  /** The value of a `string` flag. */
  text(flag: string): string | undefined;
  /** The values of a `list` flag, in the order given. */
  list(flag: string): readonly string[];
  /** Whether a `boolean` flag was given. */
  on(flag: string): boolean;
}

interface ParsedLine {
  readonly words: readonly string[];
  readonly rest: readonly string[];
  /** Every flag that the command takes. */
  readonly flags: Readonly<Record<string, FlagSpec>>;
  /** The values of each given flag. A `boolean` flag has no values. */
  readonly given: ReadonlyMap<string, readonly string[]>;
}

export class ParsedArgs implements Args {
  private readonly line: ParsedLine;

  constructor(line: ParsedLine) {
    this.line = line;
  }

  get words(): readonly string[] {
    return this.line.words;
  }

  get rest(): readonly string[] {
    return this.line.rest;
  }

  text(flag: string): string | undefined {
    return this.valuesOf(flag, "string")?.[0];
  }

  list(flag: string): readonly string[] {
    return this.valuesOf(flag, "list") ?? [];
  }

  on(flag: string): boolean {
    return this.valuesOf(flag, "boolean") !== undefined;
  }

  private valuesOf(flag: string, kind: FlagSpec["kind"]): readonly string[] | undefined {
    const { flags, given } = this.line;
    invariant(
      Object.hasOwn(flags, flag) && flags[flag]?.kind === kind,
      `--${flag} is not a ${kind} flag of this command`,
    );
    return given.get(flag);
  }
}

/**
 * Returns the arguments with one `--source` or none. A command that accepts several works on one at
 * a time.
 */
export function withSource(args: Args, name: string | undefined): Args {
  return {
    words: args.words,
    rest: args.rest,
    text: (flag) => (flag === "source" ? name : args.text(flag)),
    list: (flag) => args.list(flag),
    on: (flag) => args.on(flag),
  };
}
