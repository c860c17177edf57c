/** Every `outbox ...` in the texts of the source and in the help names real commands and flags. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { COMMON } from "../../../src/cli/args/flags.ts";
import { TOPICS } from "../../../src/cli/screens/help_topics.ts";
import { OutboxError } from "../../../src/core/errors.ts";
import { COMMANDS, parse } from "../../fixtures/cli/commands.ts";
import { inProcess } from "../../support/in_process.ts";

const ROOT = join(import.meta.dir, "../../..");
const NAMES = COMMANDS.map(({ name }) => name).join("|");
/** A command, up to the end of its text, clause or pipe. `${...}` stands for any one word. */
const COMMAND = new RegExp(
  `(?<![\\w/.-])outbox (${NAMES})\\b((?: (?:'[^'\\n]*'|[^\\s"\`;|&>)]+))*)`,
  "g",
);
/** Words after these introduce a command, so a wrong name is no prose about the outbox. */
const INTRODUCED = /(?:\b(?:[Rr]un|[Ss]ee|[Uu]se|try) |: |`)outbox ([a-z]+)(?= --|`)/g;

/** Returns what is wrong with the commands in a text. Prose may follow a command. */
function flaws(text: string): string[] {
  const plain = text
    .replace(/\b(?:commandIn|commandFor)\(\s*["`]/g, "`outbox ")
    .replace(/\$\{(?:[^{}]|\{[^{}]*\})*\}/g, "$");
  const unknown = Array.from(plain.matchAll(INTRODUCED))
    .filter(([, word]) => !COMMANDS.some(({ name }) => name.split(" ")[0] === word))
    .map(([all]) => all);
  const wrong = Array.from(plain.matchAll(COMMAND)).filter(([, name = "", rest = ""]) => {
    const { flags, words } = COMMANDS.find((each) => each.name === name) ?? {};
    const known = { ...COMMON, ...flags, help: undefined };
    const tokens: string[] = rest.match(/'[^']*'|\S+/g) ?? [];
    const [first = ""] = /^[a-z-]+/.exec(tokens[0] ?? "") ?? [];
    if (name === "help" && /^[a-z]/.test(first) && tokens.length === 1)
      return !TOPICS.has(first) && !new RegExp(`^(?:${NAMES})$`).test(first);
    if (/^[a-z]/.test(first) && words?.[0]?.choices && words[0].required !== false)
      return !words[0].choices.includes(first);
    for (let token; (token = tokens.shift()) !== undefined && token !== "--";) {
      const [, flag] = /^\[?--([a-z][a-z-]*)/.exec(token) ?? [];
      if (flag === undefined && /^[a-z]+$/.test(token)) break;
      if (flag !== undefined && !Object.hasOwn(known, flag)) return true;
      if (/[.,]$/.test(token)) break;
      if (flags?.[flag ?? ""]?.type === "string" || Object.hasOwn(COMMON, flag ?? ""))
        tokens.shift();
    }
    return false;
  });
  return [...unknown, ...wrong.map(([all]) => all)];
}

const help = async (...topic: string[]): Promise<string> =>
  (await inProcess(["help", ...topic], { cwd: "/", env: {} })).stdout;

test("the commands in the source", () => {
  const transpiler = new Bun.Transpiler({ deadCodeElimination: false });
  const texts = Array.from(new Bun.Glob("src/**/*.{ts,tsx,sql,sh}").scanSync(ROOT), (path) => {
    const text = readFileSync(join(ROOT, path), "utf8");
    const loader = /\.(tsx?)$/.exec(path)?.[1] as "ts" | "tsx" | undefined;
    // The transpiler removes comments.
    return loader === undefined ? text : transpiler.transformSync(text, loader);
  });
  expect(texts.flatMap(flaws)).toEqual([]);
  expect(texts.join("\n").match(COMMAND)?.length).toBeGreaterThan(150);
});

test("the commands in the help", async () => {
  const topics = ["", ...TOPICS.keys(), ...COMMANDS.map(({ name }) => name)];
  const pages = await Promise.all(topics.map((topic) => help(...topic.split(" "))));
  expect(pages.filter((page) => page === "")).toEqual([]);
  expect(pages.flatMap(flaws)).toEqual([]);
});

test("every part of every example parses", () => {
  const parts = COMMANDS.flatMap(({ examples }) => examples)
    .flatMap(({ line }) => line.split(/ (?:\||&&) /))
    .filter((part) => part.startsWith("outbox "));
  const refused = parts.filter((part) => {
    const words = Array.from(part.matchAll(/'([^']*)'|\S+/g), ([all, quoted]) => quoted ?? all);
    const end = words.indexOf(">");
    try {
      return parse(words.slice(1, end === -1 ? undefined : end)).what !== "run";
    } catch (error) {
      if (error instanceof OutboxError) return true;
      throw error;
    }
  });
  expect([refused, parts.length > COMMANDS.length]).toEqual([[], true]);
});

test.each([
  '"see outbox ls --follow"',
  "`outbox retry ${id} --to erp --now`",
  'commandIn("hold --forever", naming)',
  "run outbox doctor --json",
  "see outbox help nothing",
  "outbox config validate",
])("the check catches %s", (text) => {
  expect(flaws(text)).toHaveLength(1);
});
