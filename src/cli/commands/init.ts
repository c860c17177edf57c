/** `outbox init [FILE]`: writes a first settings file. It works without changes. */
import { defineCommand } from "citty";
import { createSettings } from "../../app/setup/settings_file.ts";
import { rememberSettings } from "../../app/state/last_valid.ts";
import { OutboxError } from "../../core/errors.ts";
import { jsonLine } from "../../core/format.ts";
import { escapeControls, quoted } from "../../core/text.ts";
import { MESSAGES, skeleton } from "../../settings/skeleton.ts";
import type { Args } from "../args/args.ts";
import { type Arguments, handler } from "../args/command.ts";
import { contextOf } from "../args/context.ts";
import { JSON_FLAG } from "../args/flags.ts";
import { OK } from "../exit.ts";
import type { Io } from "../terminal/io.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "init",
    group: "Setup",
    description: "Create a settings file",
    usage: "init [FILE] [--agents [--watch] [--add] [--agent NAME]...]",
    details: [
      "The new file works immediately: it appends each message to ~/messages.txt until you set your own command. All other settings are listed as comments. An existing file is never overwritten. Without FILE, the default location is used.",
      "--agents also writes wake-tmux next to the settings. This script passes the pings of `outbox revive` to `outbox wake --agents-only`, which types them into an agent's tmux pane. If the settings exist, the lines that they lack are printed, and --add inserts the route, or repairs it if the script has moved. --add also updates an existing script, unless you have edited it.",
      "--watch sets run.watch_agents, so that a runner wakes every Claude Code, Codex and Gemini CLI in tmux when its limit resets. It also sets run.watch_errors and run.watch_alerts, unless watching is already on. The agents then continue unattended; see `outbox help agents`.",
      "--tmux sets up the same route without --agents-only, and never changes an existing script.",
    ],
    examples: [
      { line: "outbox init", description: "Create ~/.config/outbox/settings.yaml" },
      {
        line: "outbox init --agents --watch",
        description: "Wake the agents in tmux when their limits reset",
      },
    ],
    exits: [1, 65, 74, 77, 78],
  },
  args: {
    FILE: {
      type: "positional",
      description: "Path of the new file (- for stdout)",
      required: false,
    },
    agents: { type: "boolean", description: "Route revival pings to agents in tmux" },
    watch: { type: "boolean", description: "Notice rate limits, and schedule the pings" },
    agent: {
      type: "string",
      valueHint: "NAME",
      multiple: true,
      description: "Also recognize this program or script",
    },
    tmux: { type: "boolean", description: "Route revival pings to any program in tmux" },
    add: { type: "boolean", description: "Add the route to existing settings" },
    ...JSON_FLAG,
  },
  run: handler(run),
});

async function run(args: Args, io: Io): Promise<number> {
  const [word] = args.words;
  const wakeFlag = ["agents", "tmux"].find((flag) => args.on(flag));
  if (args.list("agent").length > 0 && !args.on("agents"))
    throw new OutboxError(
      "usage",
      "--agent requires --agents",
      "use outbox init --agents --agent NAME",
    );
  if (args.on("watch") && !args.on("agents"))
    throw new OutboxError("usage", "--watch requires --agents", "use outbox init --agents --watch");
  if (args.on("add") && wakeFlag === undefined)
    throw new OutboxError("usage", "--add requires --agents", "use outbox init --agents --add");

  if (word === "-") {
    if (wakeFlag !== undefined)
      throw new OutboxError(
        "usage",
        `--${wakeFlag} writes two files, so it cannot print to stdout`,
        "pass a path, or omit it for the default location",
      );
    io.out(skeleton());
    return OK;
  }

  if (word === "")
    throw new OutboxError(
      "usage",
      "init requires a file name",
      "pass a path, or omit it for the default location",
    );
  if (wakeFlag !== undefined) return initTmux(args, io);

  const file = await createSettings(contextOf(args, io), word);
  await rememberSettings({ ...contextOf(args, io), config: file });
  io.out(args.on("json") ? jsonLine({ file }) : `${escapeControls(file)}\n`);
  if (io.terminal().stderr)
    io.err(`Messages are appended to ${MESSAGES} until you change notify_template.`);
  return OK;
}

async function initTmux(args: Args, io: Io): Promise<number> {
  const { setUpTmux } = await import("../../agents/setup.ts");
  const agents = args.on("agents") ? args.list("agent") : null;
  const setup = await setUpTmux(contextOf(args, io), args.words[0], {
    mayAdd: args.on("add"),
    agents,
    watches: args.on("watch"),
  });
  await rememberSettings({ ...contextOf(args, io), config: setup.file });

  const file = escapeControls(setup.file);
  const script = escapeControls(setup.script);
  const flag = (args.words[0] ?? args.text("config")) ? ` --config ${quoted(file)}` : "";
  const toFile = `Alerts and other messages are appended to ${MESSAGES}. To get them on your phone or in a chat, run: outbox config route${flag}`;
  const { watching, alertsToFile, ...files } = setup;

  if (args.on("json")) io.out(jsonLine({ ...files, agents: watching?.agents }));
  else if (setup.created) io.out(`${file}\n${script}\n`);
  else if (/^ +(?:routes|watch_agents):/m.test(setup.add))
    io.out(
      `# ${file} was left unchanged.\n# Repeat this command with --add to insert ${args.on("watch") ? "the route and the settings below run" : "the route"}, or merge these lines with outbox config edit:\n${setup.add}`,
    );
  else {
    const state = setup.added ? `Added a route to ${file} that` : `${file} already`;
    io.out(`${state} sends revival pings to ${script}\n`);
    if (setup.updated) io.out(`Updated ${script}, which types only into agents\n`);
    if (setup.add !== "") io.out(`These settings are recommended too:\n${setup.add}`);
  }

  if (watching !== undefined && !args.on("json")) {
    const { agentLines } = await import("../screens/agents.ts");
    const lines = agentLines(watching, { now: io.clock.now(), zone: io.zone }, io.terminal());
    io.out(
      `\nAgents in tmux will continue unattended when their limits reset.\n${lines.join("\n")}\n`,
    );
    if (alertsToFile) io.out(`${toFile}\n`);
  }

  if (setup.created && io.terminal().stderr) {
    if (watching === undefined) io.err(toFile);
    io.err(`Start delivery with: outbox service cron --install${flag}`);
  }
  return OK;
}
