import { describe, expect, test } from "bun:test";
import { COMMANDS, parse } from "../../../fixtures/cli/commands.ts";
import { COMMON } from "../../../../src/cli/args/flags.ts";
import { commandName } from "../../../../src/cli/args/parse.ts";
import { loadCommands } from "../../../../src/cli/commands/index.ts";
import { withGuess } from "../../../../src/cli/guesses/hint.ts";
import { ioIn } from "../../../support/in_process.ts";
import { OutboxError } from "../../../../src/core/errors.ts";

const read = (...argv: string[]) => parse(argv);

function refusal(...argv: string[]): string {
  try {
    return `accepted: ${read(...argv).what}`;
  } catch (error) {
    if (!(error instanceof OutboxError && error.kind === "usage")) throw error;
    const io = ioIn({ cwd: "/", env: {} });
    return `${error.message}; ${withGuess(error, { argv, commands: COMMANDS, io }).hint}`;
  }
}

function args(...argv: string[]) {
  const parsed = read(...argv);
  if (parsed.what !== "run") throw new Error(`"${argv.join(" ")}" asks for ${parsed.what}`);
  return parsed.args;
}

test.each([
  [["ls", "--kind", "run"], "ls"],
  [["--db", "run", "--allow-shared-dir", "--config=show", "ls"], "ls"],
  [["--source", "x", "inbox", "run"], "inbox run"],
])("%j loads only %s", async (argv, name) => {
  expect((await loadCommands(commandName(argv))).map((command) => command.name)).toEqual([name]);
});

describe("parse() accepts", () => {
  test.each([
    "--no-json",
    "--no-such thing",
    "-h",
    "--",
    "--kind=x",
    "--_=x",
    "=",
    "false",
    "é\n😀",
  ])("%j unchanged through citty, as a value and as an argument", (text) => {
    const given = args("retry", "--json", `--rate=${text}`, `--kind=${text}`, "--", text);
    expect([given.on("json"), given.text("rate"), given.list("kind"), given.words]).toEqual([
      true,
      text,
      [text],
      [text],
    ]);
  });

  test("a separate value that citty would take for a negated flag", () => {
    expect(args("enqueue", "--text", "--no-verify was used").text("text")).toBe(
      "--no-verify was used",
    );
  });

  test("a value as the next word or after an equals sign", () => {
    expect(args("enqueue", "--kind", "a", "--to=b=c").text("kind")).toBe("a");
    expect(args("enqueue", "--kind", "a", "--to=b=c").list("to")).toEqual(["b=c"]);
  });

  test("the common flags before and after the command", () => {
    expect(args("--db", "x", "ls").text("db")).toBe("x");
    expect(args("ls", "--db=x").text("db")).toBe("x");
    expect(args("--config=c", "ls", "--source", "shop").text("config")).toBe("c");
  });

  test("a repeated list flag, in the order given", () => {
    expect(args("ls", "--kind", "b", "--kind=a").list("kind")).toEqual(["b", "a"]);
    expect(args("ls").list("kind")).toEqual([]);
  });

  test("a lone dash and an empty text as values", () => {
    expect(args("enqueue", "--body-file", "-").text("body-file")).toBe("-");
    expect(args("enqueue", "--text", "").text("text")).toBe("");
    expect(args("enqueue", "--text=").text("text")).toBe("");
  });

  test("a value that looks like a flag after an equals sign", () => {
    expect(args("enqueue", "--text=-h").text("text")).toBe("-h");
    expect(args("enqueue", "--text=--help").text("text")).toBe("--help");
  });

  test("everything after -- as positional arguments", () => {
    expect(args("show", "--json", "--", "--help", "-h", "--").words).toEqual([
      "--help",
      "-h",
      "--",
    ]);
  });

  test("a name of two words, with its flags before and after it", () => {
    const given = args("--db", "x", "inbox", "run", "417", "--consumer", "audit", "--", "true");
    expect([given.text("db"), given.text("consumer"), given.words, given.rest]).toEqual([
      "x",
      "audit",
      ["417"],
      ["true"],
    ]);
  });

  test("everything after -- verbatim, as another program's command", () => {
    const odd = ["--help", "--", "-h", "", "--consumer", "--db=x", "inbox"];
    expect(args("inbox", "run", "--", ...odd)).toMatchObject({ words: [], rest: odd });
    expect(args("inbox", "run", "--", "cmd", ...odd)).toMatchObject({
      words: [],
      rest: ["cmd", ...odd],
    });
    expect(args("inbox", "run", "--", "cmd").text("consumer")).toBeUndefined();
    expect(args("ls").rest).toEqual([]);
  });

  test("a boolean flag without a value", () => {
    expect(args("ls", "--json").on("json")).toBeTrue();
    expect(args("ls").on("json")).toBeFalse();
  });
});

describe("parse() finds help and version", () => {
  test.each([
    [["--help"], null],
    [["-h"], null],
    [["--db", "x", "--help", "nonsense"], null],
    [["enqueue", "--help"], "enqueue"],
    [["enqueue", "--kind", "k", "-h", "--nonsense"], "enqueue"],
    [["inbox", "--help"], "inbox run"],
    [["inbox", "run", "-h", "--", "x"], "inbox run"],
  ])("%p asks for help", (argv, name) => {
    const parsed = read(...argv);
    expect(parsed.what === "help" && (parsed.command?.name ?? null)).toBe(name);
  });

  test("--version stands alone", () => {
    expect(read("--version").what).toBe("version");
    expect(refusal("--version", "enqueue")).toStartWith('unexpected argument "enqueue"');
  });

  test("and reports a line without a command, even if it has common flags", () => {
    expect(read().what).toBe("nothing");
    expect(read("--db", "x").what).toBe("nothing");
  });
});

describe("parse() refuses", () => {
  test.each([
    [["enqueue", "--text", "-h"], /value.* --text=-h$/],
    [["enqueue", "--text", "--help"], /value.* --text=--help$/],
    [["enqueue", "--text", "--"], /value.* --text=--$/],
    [["enqueue", "--kind"], /value.* --kind KIND/],
    [["enqueue", "--kind="], /empty.* --kind KIND/],
    [["--db", "", "ls"], /^--db .*empty/],
    [["ls", "--source="], /^--source .*empty/],
    [["enqueue", "--kind", "a", "--kind", "a"], /^--kind .*repeated/],
    [["--db", "a", "ls", "--db", "a"], /^--db .*repeated/],
    [["ls", "--json", "--json"], /^--json .*repeated/],
    [["ls", "--json=true"], /^--json .*value/],
    [["ls", "--no-json"], /unknown flag --no-json .*outbox ls --help/],
    [["enqueue", "--tetx", "a"], /--tetx .* --text\?/],
    [["enqueue", "--max_attempts=3"], /--max_attempts .* --max-attempts\?/],
    [["enqueue", "-kind", "a"], /"-kind" .* --kind\?/],
    [["test", "-x"], /"-x" .* after --; usage: outbox test \[DEST\]/],
    [["--constructor", "ls"], /unknown flag --constructor.*outbox --help/],
    [["ls", "--__proto__=x"], /unknown flag --__proto__ /],
    [["ls", "--=x"], /unknown flag -- /],
    [["--json", "ls"], /^--json .*after the command/],
    [["--nonsense", "ls"], /unknown flag --nonsense.*outbox --help/],
    [["enqeue"], /"enqeue".* enqueue\?/],
    [[""], /command "".*outbox --help/],
    [["-"], /command "-".*outbox --help/],
    [["constructor"], /command "constructor".*outbox --help/],
    [["toString"], /command "toString".*outbox --help/],
    [["__proto__"], /command "__proto__".*outbox --help/],
    [["inbox"], /subcommand.*usage: outbox inbox run \[ID\]/],
    [["inbox", "--db", "x"], /subcommand.*usage: outbox inbox run \[ID\]/],
    [["inbox", "rum", "--", "true"], /"inbox rum".* inbox run\?/],
    [["inbx", "run"], /"inbx".* inbox run\?/],
    [["inb", "run"], /"inb".* inbox run\?/],
    [["inbox", "run", "417", "true"], /-- before .*outbox inbox run \[ID\]/],
    [["inbox", "run", "--"], /requires \w+ after --/],
    [["inbox", "run", "--", ""], /requires \w+ after --/],
    [["inbox", "run", "1", "2", "--", "true"], /argument "2"; usage: outbox inbox run \[ID\]/],
    [["inbox", "run", "--json", "--", "true"], /unknown flag --json .*usage: outbox inbox run /],
    [["show"], /requires ID.*usage: outbox show ID/],
    [["enqueue", "extra"], /argument "extra"/],
    [["ack", "a", "b", "c"], /argument "c"/],
    [["--db", "a", "ls", "--source", "b"], /--db .*combined.* --source/],
    [["enqueue", "--text", "a", "--body", "{}"], /--body .*combined.* --text/],
    [["enqueue", "--retry-for=1d", "--max-attempts=3"], /--max-attempts .*combined.* --retry-for/],
  ])("%p", (argv, line) => {
    expect(refusal(...argv)).toMatch(line);
  });

  test("to look up a flag that the command does not have", () => {
    expect(() => args("ls").text("limits")).toThrow("internal error");
    expect(() => args("ls").on("limit")).toThrow("internal error");
  });
});

/** Returns the first command of outbox in a pipeline. */
const ownPart = (line: string): string =>
  line.split(" | ").find((part) => part.startsWith("outbox ")) ?? "";

describe("the command definitions", () => {
  test.each(COMMANDS.map((command) => [command.name, command] as const))(
    "%s is coherent",
    (_, command) => {
      for (const group of command.excludes ?? [])
        for (const flag of group) expect(Object.hasOwn(command.flags, flag)).toBeTrue();
      // A command may say more of a common flag, and help then shows it among the common ones.
      for (const [flag, { group }] of Object.entries(command.flags))
        expect(Object.hasOwn(COMMON, flag)).toBe(group === "Common");
      expect(`${command.usage} `).toStartWith(`${command.name} `);
      for (const { line } of command.examples)
        expect(ownPart(line)).toMatch(RegExp(`^outbox (help )?${command.name}\\b|^outbox help`));
      expect(command.description).not.toEndWith(".");
      // Whoever opens files refuses a path that lost bytes, from --db and --config on.
      if (command.exits.length > 0) expect(command.exits).toContain(65);
    },
  );

  test.each(COMMANDS.flatMap((command) => command.examples.map(({ line }) => [line] as const)))(
    "the example %p is understood",
    (line) => {
      const words = [...ownPart(line).matchAll(/'([^']*)'|(\S+)/g)].map(
        (match) => match[1] ?? match[2] ?? "",
      );
      expect(refusal(...words.slice(1))).toBe("accepted: run");
    },
  );
});
