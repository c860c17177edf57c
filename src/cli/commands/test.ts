/**
 * `outbox test DEST`: runs the command once with a test message, and prints its input and its
 * result.
 */
import { defineCommand } from "citty";
import { strictSettings } from "../../app/settings.ts";
import { testDelivery } from "../../app/test_delivery.ts";
import { notUtf8 } from "../../app/values.ts";
import { jsonLine } from "../../core/format.ts";
import type { Args } from "../args/args.ts";
import { type Arguments, handler } from "../args/command.ts";
import { contextOf } from "../args/context.ts";
import { JSON_FLAG } from "../args/flags.ts";
import { exactText, freeText } from "../args/values.ts";
import { exitCode, interruptedCode, OK } from "../exit.ts";
import { testJson, testText } from "../screens/test_delivery.ts";
import { printNotes } from "../screens/trouble_text.ts";
import { type Io, StdoutClosed } from "../terminal/io.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "test",
    group: "Send",
    description: "Run your command once with a test message",
    usage: "test DEST [--kind KIND] [--text TEXT]",
    details: [
      "Shows what the command was given and what it answered. Exit 0 if it took the message, 1 if not.",
      "Nothing is stored: an `outbox ack` or `outbox inbox run` within the command does not find the message. The command has the environment of this shell; under cron or systemd it has that of the runner.",
    ],
    examples: [
      { line: "outbox test me", description: "Does it work?" },
      {
        line: "outbox test seat-1 --kind revival_ping",
        description: "With the command of that kind",
      },
    ],
    exits: [1, 65, 77, 78, 130, 143],
  },
  args: {
    DEST: { type: "positional", description: "Where the test message goes" },
    kind: {
      type: "string",
      valueHint: "KIND",
      description: "Its kind, which selects a route (test)",
    },
    text: { type: "string", valueHint: "TEXT", description: "Its text", allowEmpty: true },
    ...JSON_FLAG,
  },
  run: handler(run),
});

async function run(args: Args, io: Io): Promise<number> {
  const context = contextOf(args, io);
  const loaded = await strictSettings(context);
  const [destination = ""] = args.words;
  if (destination.includes("\ufffd")) throw notUtf8("the destination", "convert it");
  const test = await testDelivery(context, loaded, {
    destination,
    kind: exactText(args, "kind") ?? "test",
    text: freeText(args, "text", io) ?? "Test message of outbox",
    interrupts: () => io.interrupts(),
  });
  if ("why" in test) {
    printNotes([{ why: `Nothing was run: ${test.why}`, remedies: test.remedies }], io);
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
