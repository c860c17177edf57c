/**
 * `outbox show ID...`: explains messages and prints their details. On a terminal, prints only the
 * details that there is room for.
 */
import { defineCommand } from "citty";
import { explainMessage } from "../../app/message_details.ts";
import { findMessage, type MessageId } from "../../app/message_ids.ts";
import { createInspector } from "../../app/surroundings.ts";
import { waitForMessages, type WaitOptions } from "../../app/watch.ts";
import { rawBody } from "../../core/envelope.ts";
import { OutboxError } from "../../core/errors.ts";
import { jsonLine, jsonText, shortened } from "../../core/format.ts";
import { nearest } from "../../core/text.ts";
import type { Found } from "../../store/view.ts";
import type { Args } from "../args/args.ts";
import { type Arguments, handler } from "../args/command.ts";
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
    group: "Look",
    description: "Say why a message is where it is, with its attempts",
    usage: "show ID... [--wait delivered|acked [--timeout D]]",
    details: [
      "--wait shows them once all have come so far, exit 0, or one cannot any more, exit 1. After --timeout it is exit 75: ask again, that sends nothing.",
    ],
    excludes: [["body", "json"]],
    examples: [
      { line: "outbox show 417", description: "By the number that ls prints" },
      {
        line: "outbox show 417 --body | outbox enqueue --kind K --to OTHER --body-file -",
        description: "Send the same elsewhere",
      },
      {
        line: "outbox show 417 --wait delivered --timeout 1m",
        description: "Go on when it is delivered",
      },
    ],
    exits: [1, 65, 74, 75, 77, 78],
  },
  args: {
    ID: IDS,
    wait: {
      type: "string",
      valueHint: "delivered|acked",
      description:
        "First wait until its command took it (delivered), or its consumer said so (acked)",
    },
    timeout: { type: "string", valueHint: "D", description: "Wait no longer than this" },
    body: { type: "boolean", description: "Print the body alone, to the letter" },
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
    // With a wait, signals no longer end the program, so printing must not block it.
    const print = async (text: string): Promise<void> =>
      wait === null ? io.out(text) : io.outAsync(text);
    let isFirst = true;
    for (const id of ids) {
      const message = await findMessage(id);
      if (message === null) {
        warn(io, `there is no message ${shortened(id.text)}`);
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
function bodyText({ row }: Found, io: Io): string {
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
    throw new OutboxError("usage", "--timeout says how long --wait waits", "add --wait delivered");
  }
  const goal = GOALS.find((each) => each === text);
  if (goal !== undefined) return { goal, timeoutMs };
  const meant = nearest(text, GOALS);
  throw new OutboxError(
    "usage",
    `--wait "${text}" is nothing to wait for`,
    meant === null ? `write one of ${GOALS.join(", ")}` : `did you mean ${meant}?`,
  );
}

async function waitFor(ids: readonly MessageId[], options: WaitOptions, io: Io): Promise<number> {
  const { stop } = io.interrupts();
  const result = await waitForMessages(ids, { ...options, clock: io.clock, stop });
  if (result.outcome === "stopped") return interruptedCode(stop);
  if (result.outcome !== "timeout") return result.outcome === "reached" ? OK : exitCode("no");
  const id = shortened(result.waiting.text);
  warn(io, `message ${id} is not ${options.goal} yet; ask again, that sends nothing`);
  return exitCode("busy");
}
