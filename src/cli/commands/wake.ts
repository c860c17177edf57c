/** `outbox wake PANE`: types the text on stdin into the agent in a tmux pane, and submits it. */
import { defineCommand } from "citty";
import { wake } from "../../agents/wake/wake.ts";
import { type ErrorKind, OutboxError } from "../../core/errors.ts";
import { DEFAULT_PING_TEXT } from "../../core/revival.ts";
import { escapeControls } from "../../core/text.ts";
import { formatTime } from "../../core/time.ts";
import type { Args } from "../args/args.ts";
import { type Arguments, handler } from "../args/command.ts";
import { contextOf } from "../args/context.ts";
import { exitCode, OK } from "../exit.ts";
import { payloadLimit, readFreeText } from "../terminal/input.ts";
import type { Io } from "../terminal/io.ts";

/** The most that `limits.payload` can allow. */
const MAX_TEXT_BYTES = 256 * 1_024 * 1_024;

export default defineCommand<Arguments>({
  meta: {
    name: "wake",
    group: "Delivery",
    description: "Type a ping into the agent in a tmux pane",
    usage: "wake PANE [--agents-only [--agent NAME]...]",
    details: [
      "wake reads the text from stdin, and without one asks the agent to continue, in words that approve nothing. It types only into an empty prompt, and otherwise exits 1 with the reason. If the agent answers with a rate limit notice, wake schedules another ping for the time in the notice.",
      "A ping from the watcher or from revive --from-pane is typed only while its agent is still at that limit. If the agent has answered, is working or has been replaced, wake cancels the ping and exits 0. Without a text of its own, such a ping uses run.wake_text.",
      "With --agents-only, wake types only into Claude Code, Codex, Gemini CLI, opencode, pi, Qwen Code and the programs that you name with --agent. Without it, any program that shows a prompt can get the text.",
      "The route that `outbox init --agents` sets up runs this command for each ping. To schedule a ping, use `outbox revive`.",
    ],
    examples: [
      {
        line: "outbox wake work:0 --agents-only",
        description: "Wake the agent in window 0 of the session work",
      },
    ],
    exits: [1, 65],
  },
  args: {
    PANE: { type: "positional", description: "A tmux session, window or pane" },
    "agents-only": { type: "boolean", description: "Type only into a recognized agent" },
    agent: {
      type: "string",
      valueHint: "NAME",
      multiple: true,
      description: "Also recognize this program or script",
    },
  },
  run: handler(run),
});

async function run(args: Args, io: Io): Promise<number> {
  const [target = ""] = args.words;
  const agents = args.on("agents-only") ? args.list("agent") : null;
  if (agents === null && args.list("agent").length > 0)
    throw new OutboxError("usage", "--agent requires --agents-only", "add --agents-only");

  const input =
    io.isStdinRedirected?.() === false
      ? ""
      : await readFreeText(io, "-", payloadLimit(MAX_TEXT_BYTES));
  // A ping without --text arrives on stdin as its JSON body, which must not be typed.
  const isMissing = input.trim() === "" || input.startsWith('{"reset_epoch":');
  const text = isMissing ? DEFAULT_PING_TEXT : input.replace(/(?<!\n)\n+$/, "");

  // Under a runner, this line becomes the message's error, which needs no program name.
  const prefix = io.env["OUTBOX_DELIVER_TO"] === undefined ? "outbox: " : "";
  const fail = (kind: ErrorKind, error: string): number => {
    io.err(prefix + escapeControls(error));
    return exitCode(kind);
  };
  if (/(?![\t\n])\p{Cc}/u.test(text))
    return fail("data", `tmux ${target}: the text has control characters, which would act as keys`);

  try {
    const ping = { seat: target, text, hasLimit: isMissing && input.includes('"limit":{') };
    const woken = await wake(contextOf(args, io), ping, agents);
    if (woken.is === "unneeded") io.out(`Nothing was typed, because ${woken.why}\n`);
    if (!("until" in woken)) return OK;

    const note = `limited again; the next ping is due at ${formatTime(woken.until, io.zone)}`;
    const waitS = Math.ceil(woken.until - io.clock.now());
    io.out(woken.is === "limited" ? `The agent is ${note}\n` : `retry-after: ${waitS}\n`);
    return woken.is === "limited" ? OK : fail("no", `tmux ${target}: ${note}`);
  } catch (error) {
    if (error instanceof OutboxError && error.kind !== "usage")
      return fail(error.kind, error.message);
    throw error;
  }
}
