/**
 * `outbox show ID...`: explains messages and prints their details. On a terminal, prints only the
 * details that there is room for.
 */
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

export async function run(args: Args, io: Io): Promise<number> {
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
