/** `outbox completion bash|zsh|fish`: prints a completion script for a shell. */
import { defineCommand } from "citty";
import type { Args } from "../args/args.ts";
import { bashCompletion } from "../completion/bash.ts";
import { fishCompletion } from "../completion/fish.ts";
import { zshCompletion } from "../completion/zsh.ts";
import { contextOf } from "../args/context.ts";
import { readSettings } from "../../settings/load.ts";
import { OK } from "../exit.ts";
import type { Io } from "../terminal/io.ts";
import { type Arguments, type Command, handler, type LoadCommands } from "../args/command.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "completion",
    group: "Setup",
    description: "Generate a shell completion script",
    usage: "completion bash|zsh|fish",
    details: [
      'For bash, add `eval "$(outbox completion bash)"` to ~/.bashrc. For zsh, add the equivalent to ~/.zshrc. For fish, save the script as ~/.config/fish/completions/outbox.fish.',
    ],
    examples: [
      {
        line: "outbox completion bash",
        description: "Print the script for bash",
      },
    ],
    exits: [],
  },
  args: {
    SHELL: {
      type: "positional",
      description:
        "bash, zsh or fish. The scripts themselves pass `sources` to list the source names",
      choices: ["bash", "zsh", "fish", "sources"],
    },
  },
  run: handler(run),
});

type Shell = "bash" | "zsh" | "fish";

const SCRIPTS: Readonly<Record<Shell, (commands: readonly Command[]) => string>> = {
  bash: bashCompletion,
  zsh: zshCompletion,
  fish: fishCompletion,
};

/** The command that installs each script. It is printed only on a terminal. */
const INSTALL: Readonly<Record<Shell, string>> = {
  bash: `echo 'eval "$(outbox completion bash)"' >> ~/.bashrc`,
  zsh: `echo 'eval "$(outbox completion zsh)"' >> ~/.zshrc`,
  fish: "mkdir -p ~/.config/fish/completions; outbox completion fish > ~/.config/fish/completions/outbox.fish",
};

async function run(args: Args, io: Io, loadCommands: LoadCommands): Promise<number> {
  const asked = args.words[0] as Shell | "sources";
  if (asked === "sources") {
    const { settings } = await readSettings(contextOf(args, io));
    io.out([...settings.sources.keys()].map((name) => `${name}\n`).join(""));
    return OK;
  }
  io.out(SCRIPTS[asked](await loadCommands()));
  const { stdout, stderr } = io.terminal();
  if (stdout && stderr) for (const line of ["", `To install:  ${INSTALL[asked]}`]) io.err(line);
  return OK;
}
