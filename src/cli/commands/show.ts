/**
 * `outbox show ID...`: explains messages and prints their details. On a terminal, prints only the
 * details that there is room for.
 */
import { defineCommand } from "citty";
import { notFoundText } from "../../app/operator/audit.ts";
import { explainMessage } from "../../app/messages/message_details.ts";
import { findMessage, type MessageId } from "../../app/messages/message_ids.ts";
import { createInspector } from "../../app/status/surroundings.ts";
import { waitForMessages, type WaitOptions } from "../../app/messages/watch.ts";
import { rawBody } from "../../core/envelope.ts";
import { OutboxError } from "../../core/errors.ts";
import { jsonLine, jsonText, shortened } from "../../core/format.ts";
import { nearest } from "../../core/text.ts";
import type { MessageWithHistory } from "../../store/view.ts";
import type { Args } from "../args/args.ts";
import { type Arguments, handler, valueFlag } from "../args/command.ts";
import { contextOf } from "../args/context.ts";
import { IDS, JSON_FLAG } from "../args/flags.ts";
import { withMessageIds } from "../args/message_ids.ts";
import { duration } from "../args/values.ts";
import { exitCode, interruptedCode, OK } from "../exit.ts";
import { dispatchJson } from "../screens/dispatch_json.ts";
import { messageScreen } from "../screens/message.ts";
import { messageText } from "../screens/message_text.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "show",
    group: "Monitoring",
    description: "Show a message's status, attempts and history",
    usage: "show ID... [--wait delivered|acked [--timeout DURATION]]",
    details: [
      "With --wait, exits 0 once every message reaches the given status, 1 if a message can no longer reach it, or 75 on timeout. Waiting never triggers a delivery, so it is safe to repeat.",
    ],
    excludes: [["body", "json"]],
    examples: [
      { line: "outbox show 417", description: "Show a message by its number in outbox ls" },
      {
        line: "outbox show 417 --body | outbox enqueue --kind K --to OTHER --body-file -",
        description: "Forward the body to another destination",
      },
      {
        line: "outbox show 417 --wait delivered --timeout 1m",
        description: "Wait up to a minute for delivery",
      },
    ],
    exits: [1, 65, 74, 75, 77, 78],
  },
  args: {
    ID: IDS,
    wait: valueFlag("delivered|acked", "Wait until the messages are delivered or acknowledged"),
    timeout: valueFlag("DURATION", "Maximum time to wait"),
    body: { type: "boolean", description: "Print only the body, exactly as stored" },
    ...JSON_FLAG,
  },
  run: handler(run),
});

async function run(args: Args, io: Io): Promise<number> {
  const wait = waitOptions(args);
  const inspector = createInspector(contextOf(args, io));
  return withMessageIds(args, io, async (ids) => {
    let code = wait === null ? OK : await waitFor(ids, wait, io);
    if (wait !== null && io.interrupts().stop.aborted) return code;

    // `--wait` has installed signal handlers, which could not run during a blocking write.
    const print = async (text: string): Promise<void> =>
      wait === null ? io.out(text) : io.outAsync(text);
    let isFirst = true;
    for (const id of ids) {
      const message = await findMessage(id);
      if (message === null) {
        // If the only argument is not a valid ID, `explainIds` in `command_line.ts` prints this
        // error instead, with a hint.
        if (id.ref !== null || args.words.length > 1) warn(io, await notFoundText(id, io));
        code = exitCode("no");
        continue;
      }

      const { found, naming } = message;
      if (args.on("body")) await print(`${isFirst ? "" : "\n"}${bodyText(found, io)}`);
      else if (args.on("json")) await print(jsonLine(dispatchJson(found, naming)));
      else {
        const terminal = io.terminal();
        const page = { ...(await explainMessage(message, inspector)), terminal };
        const text = terminal.stdout ? messageScreen(found, page) : messageText(found, page);
        await print(isFirst ? text : `\n${text}`);
      }
      isFirst = false;
    }
    return code;
  });
}

/**
 * Returns the exact body, so that it can be enqueued again. On a terminal, control characters are
 * escaped.
 */
function bodyText({ row }: MessageWithHistory, io: Io): string {
  const body = rawBody(row.payload) ?? "{}";
  return io.terminal().stdout ? `${jsonText(body)}\n` : body;
}

const GOALS = ["delivered", "acked"] as const;

/**
 * Returns null without `--wait`.
 * @throws OutboxError `usage`
 */
function waitOptions(args: Args): WaitOptions | null {
  const text = args.text("wait");
  const timeoutMs = duration(args, "timeout") ?? Number.POSITIVE_INFINITY;
  if (text === undefined) {
    if (args.text("timeout") === undefined) return null;
    throw new OutboxError("usage", "--timeout requires --wait", "add --wait delivered");
  }

  const goal = GOALS.find((each) => each === text);
  if (goal !== undefined) return { goal, timeoutMs };
  const meant = nearest(text, GOALS);
  throw new OutboxError(
    "usage",
    `invalid --wait "${text}"`,
    meant === null ? `use ${GOALS.join(" or ")}` : `did you mean ${meant}?`,
  );
}

async function waitFor(ids: readonly MessageId[], options: WaitOptions, io: Io): Promise<number> {
  const { stop } = io.interrupts();
  const result = await waitForMessages(ids, {
    ...options,
    clock: io.clock,
    stop,
    warn: (text) => warn(io, text),
  });
  if (result.outcome === "stopped") return interruptedCode(stop);
  if (result.outcome !== "timeout") return result.outcome === "reached" ? OK : exitCode("no");
  const id = shortened(result.waiting.text);
  warn(io, `timed out: message ${id} is not ${options.goal} yet`);
  return exitCode("busy");
}
