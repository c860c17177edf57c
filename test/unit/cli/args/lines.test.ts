/**
 * Command lines that nobody would write: the parser answers each with a decision or a usage error,
 * never with anything else.
 */
import { expect } from "bun:test";
import * as fc from "fast-check";
import { parse } from "../../../fixtures/cli/commands.ts";
import { COMMON } from "../../../../src/cli/args/flags.ts";
import type { Command } from "../../../../src/cli/args/command.ts";
import { OutboxError } from "../../../../src/core/errors.ts";
import { lines } from "../../../fixtures/cli/lines.ts";
import { rareTest, test } from "../../../support/matrix.ts";
import { detailsOf } from "../../../support/properties.ts";

type Parser = typeof parse;

/** What is wrong with the answer of a parser to this line; null when nothing is. */
function flaw(argv: readonly string[], parser: Parser): string | null {
  try {
    const parsed = parser(argv);
    return parsed.what === "run" ? readAll(parsed.command, parsed.args) : null;
  } catch (error) {
    if (!(error instanceof OutboxError)) return `threw ${String(error)}`;
    if (error.kind !== "usage") return `answered ${error.kind}`;
    return error.message === "" || error.hint === "" ? "said nothing" : null;
  }
}

/** Every flag of the command can be asked for; a value that must not be empty is not. */
function readAll(
  command: Command,
  args: Extract<ReturnType<Parser>, { what: "run" }>["args"],
): string | null {
  for (const [name, flag] of Object.entries({ ...COMMON, ...command.flags })) {
    if (flag.type === "boolean") args.on(name);
    else
      for (const text of flag.multiple === true ? args.list(name) : [args.text(name)])
        if (text === "" && flag.allowEmpty !== true) return `--${name} is empty`;
  }
  const most = command.words.reduce((sum, word) => sum + word.max, 0);
  return args.words.length > most ? "more words than the command takes" : null;
}

rareTest("the parser accepts a command line or refuses it with a readable error", async () => {
  const came = { taken: 0, refused: 0 };
  await fc.assert(
    fc.property(lines, (argv) => {
      expect(flaw(argv, parse)).toBeNull();
      try {
        parse(argv);
        came.taken += 1;
      } catch {
        came.refused += 1;
      }
    }),
    { numRuns: 3_000 },
  );
  // Lines of both sorts were among them.
  expect(Math.min(came.taken, came.refused)).toBeGreaterThan(50);
});

test.each([
  [
    "looks a name up as JavaScript does",
    (argv) =>
      argv.some((word) => word.includes("__proto__")) ? (undefined as never) : parse(argv),
  ],
  [
    "counts no words",
    (argv) => {
      const parsed = parse(argv);
      if (parsed.what !== "run") return parsed;
      const { args } = parsed;
      const text = (flag: string) => args.text(flag);
      return {
        ...parsed,
        args: {
          words: argv,
          rest: args.rest,
          text,
          list: (flag) => args.list(flag),
          on: (flag) => args.on(flag),
          takes: (flag) => args.takes(flag),
        },
      };
    },
  ],
  [
    "forgets the kind of its error",
    (argv) => {
      try {
        return parse(argv);
      } catch (error) {
        throw error instanceof OutboxError
          ? new OutboxError("data", error.message, error.hint)
          : error;
      }
    },
  ],
] as const satisfies readonly (readonly [string, Parser])[])(
  "a parser that %s is caught",
  async (_, broken: Parser) => {
    const search = fc.property(lines, (argv) => flaw(argv, broken) === null);
    expect((await detailsOf(search, { numRuns: 3_000 })).failed).toBeTrue();
  },
);
