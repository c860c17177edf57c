/**
 * `outbox send`: stores a person's message, and makes the first attempt as `enqueue --now` does.
 * It reads the settings after stdin has ended, so that no mistake in them kills the job in front.
 */
import { defineCommand } from "citty";
import { enqueueSettings } from "../../app/database/settings.ts";
import { DEFAULT_ADDRESS } from "../../core/built_in_kinds.ts";
import { textBody } from "../../core/envelope.ts";
import { OutboxError } from "../../core/errors.ts";
import { inheritedOrigin } from "../../core/origin.ts";
import { type CheckedRequest, checkRequest } from "../../core/request.ts";
import { quoted } from "../../core/text.ts";
import { routeLike } from "../../settings/named_routes.ts";
import { limitsFor, type Settings } from "../../settings/settings.ts";
import { type Address, completedAddress, givenAddress } from "../args/address.ts";
import type { Args } from "../args/args.ts";
import { type Arguments, handler, valueFlag } from "../args/command.ts";
import { contextOf } from "../args/context.ts";
import { NETWORK_FS } from "../args/flags.ts";
import { type DueTime, dueTimeOf } from "../args/send_time.ts";
import { freeText } from "../args/values.ts";
import { OK } from "../exit.ts";
import { sendNow } from "../screens/send.ts";
import { hasInput, warnOfReplacedBytes } from "../terminal/input.ts";
import type { Io } from "../terminal/io.ts";
import { fittedText, givenText, type LongText, readLongText } from "../terminal/long_input.ts";
import { warn } from "../terminal/output.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "send",
    group: "Delivery",
    description: "Send a text or a command's output, now or later",
    usage: "send [TEXT...] [flags]",
    details: [
      "The text is the arguments. Without any, it is stdin, which is read to its end. A long text keeps its start and its end. A blank pipe or file without a title sends nothing.",
      "The message is stored and attempted at once, as with enqueue --now, and exit code 0 means that it is stored. Retries and later times need a runner, such as that of outbox service cron --install. Outside a terminal, only problems are printed.",
      "Without --kind, a single --to selects the route of that name, if that route has its own command or URL and needs no destination. For dedup keys, JSON bodies and batches, use outbox enqueue.",
    ],
    excludes: [["at", "in"]],
    examples: [
      { line: "outbox send 'Backup finished'", description: "Send a text" },
      { line: "df -h | outbox send --title Disk", description: "Send a command's output" },
      {
        line: "outbox send --at 'tomorrow 9am' 'Call the bank'",
        description: "Send a reminder at a given time",
      },
      { line: "outbox send --in 5m 'Tea is ready'", description: "Send it in five minutes" },
      {
        line: "outbox send --to slack 'Deploy failed'",
        description: "Use the route of outbox config route slack --kind slack",
      },
    ],
    exits: [1, 65, 74, 75, 77, 78, 130, 143],
  },
  args: {
    TEXT: {
      type: "positional",
      description: "The text (default: stdin); put -- before one that may look like a flag",
      required: false,
      max: Infinity,
    },
    title: { ...valueFlag("TEXT", "Add a title to the text"), allowEmpty: true },
    to: {
      ...valueFlag("DEST", "Destination, or the name of a route (default: defaults.to, else me)"),
      multiple: true,
    },
    kind: valueFlag(
      "KIND",
      "Message type, which selects the route (default: defaults.kind, else note)",
    ),
    at: valueFlag("TIME", "Send at this time"),
    in: valueFlag("DURATION", "Send after this long"),
    "skip-empty": { type: "boolean", description: "Send nothing if the text is blank" },
    ...NETWORK_FS,
  },
  run: handler(run),
});

async function run(args: Args, io: Io): Promise<number> {
  const context = contextOf(args, io);
  const given = givenAddress(args, io);
  const due = dueTimeOf(args, io);
  const title = freeText(args, "title", io);

  const readsStdin = args.words.length === 0 && hasInput(io);
  const input = readsStdin ? readLongText(io) : givenText(args.words.join(" "));
  if (isSkipped(input, { title, readsStdin, skipsEmpty: args.on("skip-empty") }, io)) {
    context.inform?.("the text is blank, so nothing was sent");
    return OK;
  }
  if (args.words.length > 0) warnOfUnreadStdin(io);

  const loaded = await enqueueSettings({ ...context, skipsSchedules: true });
  const address = completedAddress(given, loaded, context.warn);
  if (given.kind === undefined && io.terminal().stderr)
    for (const name of given.destinations) warnOfMisspelling(name, loaded.settings, io);

  const requests = requestsOf({ ...address, ...due, input, title }, loaded.settings, io);
  return sendNow(requests, loaded, args, io);
}

interface Message extends Address, DueTime {
  readonly input: LongText;
  readonly title: string | undefined;
}

/**
 * Returns one request for each destination.
 * @throws OutboxError `data`
 */
function requestsOf(message: Message, settings: Settings, io: Io): CheckedRequest[] {
  const { kind = DEFAULT_ADDRESS.kind, destinations, at, delayS, input, title } = message;
  const limits = limitsFor(settings, kind);
  const text = fittedText(input, title, limits.payloadBytes);
  if (!input.isUtf8 && text.includes("\ufffd")) warnOfReplacedBytes(io, "the text");

  const body = textBody(text, title);
  const fields = {
    kind,
    // The delay counts from the end of the input, which may have taken hours.
    not_before: delayS === undefined ? at : io.clock.now() + delayS,
    traceparent: io.env["TRACEPARENT"],
    ...inheritedOrigin(io.env),
  };

  const recipients = destinations.length === 0 ? [DEFAULT_ADDRESS.to] : destinations;
  return recipients.map((deliver_to) =>
    Object.assign(checkRequest({ ...fields, deliver_to }, limits, body), { delay_s: delayS }),
  );
}

interface BlankRules {
  readonly title: string | undefined;
  readonly readsStdin: boolean;
  readonly skipsEmpty: boolean;
}

/** @throws OutboxError `usage` if the message is empty, and the reason is not a quiet job */
function isSkipped(
  { isBlank }: LongText,
  { title = "", readsStdin, skipsEmpty }: BlankRules,
  io: Io,
): boolean {
  if (!isBlank) return false;
  if (skipsEmpty) return true;
  if (title.trim() !== "") return false;
  if (readsStdin) return true;

  const hint =
    io.stdinType?.() === "delivery"
      ? 'the runner\'s input counts as empty, so pass -- "{text}" in notify_template'
      : "use outbox send 'TEXT', or pipe the text to it; --skip-empty allows a blank one";
  throw new OutboxError("usage", "send requires a text or a title", hint);
}

function warnOfMisspelling(destination: string, settings: Settings, io: Io): void {
  const meant = routeLike(destination, settings);
  if (meant === null) return;
  warn(io, `no route is named ${quoted(destination)}; did you mean --to ${quoted(meant)}?`);
}

/** Only on a terminal, because in a loop or under ssh, stdin belongs to another command. */
function warnOfUnreadStdin(io: Io): void {
  if (!io.terminal().stderr) return;
  const stdin = io.unreadStdin?.();
  if (stdin !== "data" && stdin !== "open") return;
  const fix = "to send it, pass the argument as --title; to ignore it, add < /dev/null";
  warn(io, `stdin is not read, because the text is an argument; ${fix}`);
}
