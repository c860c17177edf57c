/** The parsed words and flags of a command line. */
import { PLACE_FLAGS } from "../../app/context.ts";
import { invariant } from "../../core/errors.ts";
import type { Flag } from "./command.ts";

/** The arguments of a command. Asking for a flag that it does not define is a bug. */
export interface Args {
  readonly words: readonly string[];
  /** The words after `--`: a command to run. */
  readonly rest: readonly string[];
  /** The value of a `string` flag. */
  text(flag: string): string | undefined;
  /** The values of a `multiple` flag, in the order given. */
  list(flag: string): readonly string[];
  /** Whether a `boolean` flag was given. */
  on(flag: string): boolean;
  /** The positional argument that stands right after the value of a flag, if there is one. */
  wordAfter(flag: string): string | undefined;
  /** Whether the command defines the flag. */
  takes(flag: string): boolean;
}

/** A command line that has passed the strict check. */
export interface CheckedLine {
  /** The arguments in the one form that citty cannot misread: `--flag --name=value -- WORD...`. */
  readonly rawArgs: string[];
  /** Every flag that the command takes. */
  readonly flags: Readonly<Record<string, Flag>>;
  /** The flags in `rawArgs`. citty gets only these, because each definition adds start-up time. */
  readonly given: Readonly<Record<string, Flag>>;
  readonly rest: readonly string[];
  /** What `Args.wordAfter` returns, by the name of the flag. */
  readonly wordsAfter: ReadonlyMap<string, string>;
}

/** Wraps the values that citty has parsed from the line. */
export function argsOf(
  parsed: { readonly _: string[] },
  { rawArgs, flags, rest, wordsAfter }: CheckedLine,
): Args {
  // The copy drops citty's proxy, which tries other spellings of an absent flag.
  const values: Readonly<Record<string, unknown>> = { ...parsed };
  const defined = (name: string, type: Flag["type"] | "multiple"): string => {
    const actual = flags[name]?.multiple === true ? "multiple" : flags[name]?.type;
    invariant(actual === type, `--${name} is not a ${type} flag of this command`);
    return name;
  };

  return {
    words: parsed._,
    rest,
    text: (name) => values[defined(name, "string")] as string | undefined,
    on: (name) => values[defined(name, "boolean")] === true,
    wordAfter: (name) => wordsAfter.get(defined(name, "string")),
    takes: (name) => name in flags,
    // citty keeps only the last value of a repeated flag.
    list: (name) => {
      const prefix = `--${defined(name, "multiple")}=`;
      const options = rawArgs.slice(0, rawArgs.indexOf("--"));
      return options.filter((arg) => arg.startsWith(prefix)).map((arg) => arg.slice(prefix.length));
    },
  };
}

/**
 * Returns the arguments with one `--source` or none. A command that accepts several works on one at
 * a time.
 */
export function withSource(args: Args, name: string | undefined): Args {
  return { ...args, text: (flag) => (flag === "source" ? name : args.text(flag)) };
}

/** Returns the flags that chose the settings and the database, for a command that repeats them. */
export function placeFlags(args: Args): Record<string, string> {
  const given = PLACE_FLAGS.map((flag) => [flag, args.text(flag)]);
  return Object.fromEntries(given.filter(([, value]) => value !== undefined));
}
