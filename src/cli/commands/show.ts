/**
 * `outbox show ID...`: explains messages and prints their details. On a terminal, prints only the
 * details that there is room for.
 */
import { defineCommand } from "citty";
import { rawBody } from "../../core/envelope.ts";
import { explain } from "../../diagnostics/explain.ts";
import type { Found } from "../../store/view.ts";
import type { Args } from "../args/args.ts";
import { dispatchJson } from "../screens/dispatch_json.ts";
import { exitCode, OK } from "../exit.ts";
import type { Io } from "../terminal/io.ts";
import { withMessageIds } from "../../app/message_ids.ts";
import { messageScreen } from "../screens/message.ts";
import { messageText } from "../screens/message_text.ts";
import { jsonLine, jsonText, shortened, warn } from "../terminal/output.ts";
import { onlookerOf, surroundingsOf } from "../../app/surroundings.ts";
import { waitFor, waitTerms } from "../wait.ts";
import { type Arguments, handler } from "../args/command.ts";
import { IDS, JSON_FLAG } from "../args/flags.ts";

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
  const wait = waitTerms(args);
  const onlooker = onlookerOf(args, io);
  return withMessageIds(args, io, async (given) => {
    const waited = wait === null ? { code: OK, ids: given } : await waitFor(given, wait, io);
    const { ids } = waited;
    let { code } = waited;
    if (wait !== null && io.interrupts().stop.aborted) return code;
    // With a wait, signals no longer end the program, so printing must not block it.
    const print = async (text: string): Promise<void> =>
      wait === null ? io.out(text) : io.outAsync(text);
    let isFirst = true;
    for (const { text, ref, store, naming } of ids) {
      const found = ref === null ? null : await store.find(ref);
      if (found === null) {
        warn(io, `there is no message ${shortened(text)}`);
        code = exitCode("no");
        continue;
      }
      if (args.on("body")) await print(`${isFirst ? "" : "\n"}${bodyText(found, io)}`);
      else if (args.on("json")) await print(jsonLine(dispatchJson(found, naming)));
      else {
        const around = await surroundingsOf([found.row], store, naming, onlooker);
        const terminal = io.terminal();
        const page = { ...around, explained: explain(found.row, around), terminal };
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
