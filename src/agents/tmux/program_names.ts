/** Names the program that a process runs, which is the script if the process is an interpreter. */
import { basename } from "node:path";
import { OutboxError } from "../../core/errors.ts";
import { quoted } from "../../core/text.ts";
import { tryStats } from "../../platform/files.ts";
import type { Process } from "../../platform/linux.ts";
import { AGENTS } from "../screen/agents.ts";
import { SHELL } from "./receiver.ts";

/**
 * The options that may precede the script, `alone` or `withValue`. After any other option the
 * script is unknown, because that option may take code or a value.
 */
interface Interpreter {
  readonly name: RegExp;
  readonly alone: RegExp;
  readonly withValue: RegExp;
}

const INTERPRETERS: readonly Interpreter[] = [
  {
    name: /^(?:node(?:js)?-?\d*|bun|deno)$/,
    alone:
      /^(?:run|-A|--|--bun|--inspect)$|^--(?!eval|print)[\w-]+=|^--(?:no|allow|enable|experimental|expose|preserve|trace|use)[-_]/,
    withValue: /^(?:-r|--(?:require|import|preload|(?:experimental-)?loader|env-file))$/,
  },
  {
    name: /^(?:python|pypy)[\d.]*t?$/i,
    alone: /^-(?:[bBEIOPqsSu]+m?|m|-|[WX].+)$/,
    withValue: /^-[WX]$/,
  },
  { name: /^(?:ruby|perl|php|java)[\d.]*$/, alone: /^-(?:w|jar|[DIX].+)$/, withValue: /^-[Ir]$/ },
];

/** These start a program and leave the keys to it. */
const LAUNCHER =
  /^(?:npm|npx|pnpm(?:\.c?js)?|yarn|bunx|tsx|uvx?|pipx|poetry|env|time|timeout|caffeinate|su|sudo|doas)$/;

/** The most spaces that a path from `ps` is expected to have. */
const MAX_SPACES = 8;

export function programName({ argv, args }: Process): string {
  const [program = "", ...rest] = argv ?? wordsOf(args);
  const interpreter = INTERPRETERS.find(({ name }) => name.test(nameOf(program)));
  return nameOf((interpreter && scriptOf(interpreter, rest)) ?? program);
}

export function isLauncher(name: string): boolean {
  return SHELL.test(name) || LAUNCHER.test(name);
}

/** Whether the name says nothing about what is running. */
export function runsAnything(name: string): boolean {
  return isLauncher(name) || INTERPRETERS.some((each) => each.name.test(name));
}

/** @throws OutboxError `usage` for a value of --agent that would match no program, or any */
export function checkAgentName(name: string): void {
  const refusal = (why: string, fix: string): OutboxError =>
    new OutboxError("usage", `--agent ${quoted(name)} ${why}`, fix);
  if (/[/,\p{Cc}]|^\s|\s$|\s-/u.test(name))
    throw refusal(
      "is not the name of a program",
      "pass one file name without a directory or arguments, as in --agent aider",
    );
  if (runsAnything(name))
    throw refusal("would allow anything that it runs", "name the agent's own program or script");
}

function scriptOf({ alone, withValue }: Interpreter, words: readonly string[]): string | undefined {
  const script = words.find(
    (word, at) =>
      !alone.test(word) && !withValue.test(word) && !withValue.test(words[at - 1] ?? ""),
  );
  return script?.startsWith("-") ? undefined : script;
}

function nameOf(path: string): string {
  // A title such as "npm exec @openai/codex" is no path.
  if (path.startsWith("npm ")) return "npm";
  const agent = AGENTS.find(({ files }) => files.test(path));
  // Nix renames a program to ".claude-wrapped", and puts a script in its place.
  const file = basename(path).replace(/^\.(.+)-(?:un)?wrapped$/, "$1");
  return agent?.program ?? file.replace(/^-|\.exe$/g, "");
}

/** `ps` does not show where a word ends, so an absolute path extends to the longest existing file. */
function wordsOf(args: string): string[] {
  const parts = args.split(" ");
  const words: string[] = [];
  const endsFile = (_: string, at: number): boolean =>
    tryStats(parts.slice(0, at + 1).join(" "))?.isFile() === true;
  while (parts.length > 0) {
    const last = parts[0]?.startsWith("/")
      ? parts.slice(0, MAX_SPACES + 1).findLastIndex(endsFile)
      : 0;
    words.push(parts.splice(0, Math.max(last, 0) + 1).join(" "));
  }
  return words;
}
