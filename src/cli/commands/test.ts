/**
 * `outbox test [DEST]`: runs the command once with a test message, and prints its input and its
 * result.
 */
import { defineCommand } from "citty";
import { strictSettings } from "../../app/database/settings.ts";
import { testDelivery } from "../../app/setup/test_delivery.ts";
import { notUtf8 } from "../../app/values.ts";
import { textBody } from "../../core/envelope.ts";
import { OutboxError } from "../../core/errors.ts";
import { jsonLine } from "../../core/format.ts";
import { REVIVAL_KIND } from "../../core/revival.ts";
import { kindNamedBy } from "../../settings/named_routes.ts";
import type { Args } from "../args/args.ts";
import { type Arguments, handler, valueFlag } from "../args/command.ts";
import { contextOf } from "../args/context.ts";
import { JSON_FLAG } from "../args/flags.ts";
import { exactText, freeText } from "../args/values.ts";
import { exitCode, interruptedCode, OK } from "../exit.ts";
import { testJson, testText } from "../screens/test_delivery.ts";
import { printNotes } from "../screens/problem_text.ts";
import { type Io, StdoutClosed } from "../terminal/io.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "test",
    group: "Delivery",
    description: "Send a test message to check your settings",
    usage: "test [DEST] [--kind KIND] [--title TEXT] [--text TEXT | --body JSON]",
    details: [
      "Makes one delivery attempt and shows its input and result. Exits 0 on success and 1 on failure.",
      "The message is not stored, so `outbox ack` and `outbox inbox run` cannot find it. The test uses your shell's environment, which may differ from the runner's under cron or systemd.",
    ],
    excludes: [
      ["text", "body"],
      ["title", "body"],
    ],
    examples: [
      { line: "outbox test me", description: "Test the default route" },
      {
        line: `outbox test seat-1 --kind ${REVIVAL_KIND}`,
        description: "Test the route for one kind",
      },
      {
        line: `outbox test me --body '{"host":"nas"}'`,
        description: "Test a route that uses {body.host}",
      },
    ],
    exits: [1, 65, 77, 78, 130, 143],
  },
  args: {
    DEST: {
      type: "positional",
      description: "Destination, or the name of a route (default: defaults.to in the settings)",
      required: false,
    },
    kind: valueFlag("KIND", "Message type, which selects the route (default: test)"),
    text: { type: "string", valueHint: "TEXT", description: "Message text", allowEmpty: true },
    title: { type: "string", valueHint: "TEXT", description: "Message title", allowEmpty: true },
    body: valueFlag("JSON", "Message body, as a JSON object"),
    ...JSON_FLAG,
  },
  run: handler(run),
});

async function run(args: Args, io: Io): Promise<number> {
  const context = contextOf(args, io);
  const loaded = await strictSettings(context);
  const [destination = loaded.settings.defaults.to] = args.words;
  if (destination === undefined)
    throw new OutboxError(
      "usage",
      "test requires DEST",
      "use outbox test me, for example, or set defaults.to in the settings",
    );
  if (destination.includes("\ufffd")) throw notUtf8("the destination", "convert it to UTF-8");
  if (args.text("body") === "-")
    throw new OutboxError("data", "--body - does not read stdin", 'use --body "$(cat)"');

  const isSchedule = loaded.settings.schedules.some(
    ({ name, request }) => name === destination && request.deliver_to !== name,
  );
  if (isSchedule)
    context.warn(
      `${destination} is used as a destination; to test the schedule, use outbox schedules run ${destination}`,
    );

  const kind = exactText(args, "kind") ?? kindNamedBy(args.words, loaded, context.inform);
  const text = freeText(args, "text", io) ?? "Test message from outbox";
  const test = await testDelivery(context, loaded, {
    destination,
    kind: kind ?? "test",
    body: freeText(args, "body", io) ?? textBody(text, freeText(args, "title", io)),
    interrupts: () => io.interrupts(),
  });
  if ("why" in test) {
    printNotes([{ why: `Nothing was run: ${test.why}`, fixes: test.fixes }], io);
    return exitCode("no");
  }

  try {
    await io.outAsync(args.on("json") ? jsonLine(testJson(test)) : testText(test, io.terminal()));
  } catch (error) {
    // If the reader closes stdout early, the exit code still reports the result.
    if (!(error instanceof StdoutClosed)) throw error;
  }
  if (test.stoppedBy !== null) return interruptedCode(test.stoppedBy);
  return test.outcome.kind === "ok" ? OK : exitCode("no");
}
