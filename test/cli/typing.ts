/** Types command lines into a real shell with the completion of outbox, and presses Tab. */
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { BINARY } from "../support/home.ts";
import { until, Workstation } from "../support/workstation.ts";

export type Shell = "bash" | "zsh" | "fish";

const START: Readonly<Record<Shell, readonly string[]>> = {
  bash: ["bash", "--norc", "--noprofile", "-i"],
  zsh: ["zsh", "-f", "-i"],
  fish: ["fish", "--no-config", "-i"],
};

/** Replaces `outbox` by a function that prints each of its words in brackets. */
const SAYS: Readonly<Record<Shell, string>> = {
  bash: `PS1='ready> '; eval "$(outbox completion bash)"; outbox() { printf '[%s]' "$@" end; echo; }`,
  zsh: `PS1='ready> '; eval "$(outbox completion zsh)"; outbox() { printf '[%s]' "$@" end; echo }`,
  fish: `function fish_prompt; echo -n 'ready> '; end; outbox completion fish | source; function outbox; printf '[%s]' $argv end; echo; end`,
};

/**
 * Types each line and presses Enter. `\t` is the Tab key.
 * @returns the words that the program was given
 */
async function type(
  place: Workstation,
  shell: Shell,
  lines: readonly string[],
): Promise<readonly (readonly string[])[]> {
  let screen = "";
  writeFileSync(place.file("start"), `${SAYS[shell]}\n`);
  const child = Bun.spawn([...START[shell]], {
    cwd: place.home,
    env: {
      ...place.env({ PATH: `${dirname(BINARY)}:/usr/bin:/bin`, TERM: "xterm" }),
      XDG_DATA_HOME: join(place.home, "data"),
    },
    terminal: {
      cols: 200,
      rows: 50,
      data: (_, bytes) => void (screen += new TextDecoder().decode(bytes)),
    },
  });
  try {
    child.terminal?.write(`${shell === "fish" ? "source" : "."} ./start\r`);
    const answers: (readonly string[])[] = [];
    for (const line of lines) {
      await until(() => screen.includes("ready> "));
      screen = "";
      child.terminal?.write(`${line}\r`);
      await until(() => screen.includes("[end]"));
      const said = /[\r\n]((?:\[[^\]\r\n]*\])+)\[end\]/.exec(screen)?.[1] ?? "";
      answers.push([...said.matchAll(/\[([^\]]*)\]/g)].map((match) => match[1] ?? ""));
    }
    return answers;
  } finally {
    child.kill("SIGKILL");
    await child.exited;
  }
}

/** The name of a file that a shell has to quote. */
const ODD = "odd $HOME `id` 'a*\\";

/**
 * What is typed, and the words that it becomes. The settings have a source `shop`, and there is a
 * file `my file`.
 */
export const TYPED: readonly (readonly [line: string, words: readonly string[]])[] = [
  ["outbox enq\t", ["enqueue"]],
  ["outbox inb\tr\t-- dirn\t", ["inbox", "run", "--", "dirname"]],
  ["outbox ls --status=dea\t", ["ls", "--status=dead_letter"]],
  ["outbox ls --status dea\t--status ac\t", ["ls", "--status", "dead_letter", "--status", "acked"]],
  ["outbox ls --reason max\t", ["ls", "--reason", "max_attempts"]],
  ["outbox ls --source s\t", ["ls", "--source", "shop"]],
  ["outbox enqueue --on-duplicate f\t", ["enqueue", "--on-duplicate", "fail"]],
  ["outbox enqueue --on-duplicate keep_\t", ["enqueue", "--on-duplicate", "keep_while_unfinished"]],
  ["outbox backup my\t", ["backup", "my file"]],
  ['outbox backup "my\t', ["backup", "my file"]],
  ["outbox backup odd\t", ["backup", ODD]],
  ["outbox --db=my\tmi\t", ["--db=my file", "migrate"]],
  ["outbox --db my\tmi\t", ["--db", "my file", "migrate"]],
  ["outbox --source run ls --old\t", ["--source", "run", "ls", "--oldest"]],
  ["outbox retry --dry\t", ["retry", "--dry-run"]],
  ["outbox service sy\t", ["service", "systemd"]],
  ["outbox help pu\t", ["help", "purge"]],
  ["outbox help tr\t", ["help", "transport"]],
];

/** Types all these lines, each at its own prompt. */
export async function typeAll(shell: Shell): Promise<typeof TYPED> {
  using place = new Workstation();
  place.settings({ sources: { shop: "shop.db" } });
  for (const name of ["my file", ODD]) writeFileSync(place.file(name), "");
  const lines = TYPED.map(([line]) => line);
  const words = await type(place, shell, lines);
  return lines.map((line, at) => [line, words[at] ?? []]);
}
