/** `outbox enqueue`: stores one message or a batch. Prints each id after the commit. */
import { defineCommand } from "citty";
import { enqueue } from "../../app/enqueue.ts";
import { lenientSettings } from "../../app/settings.ts";
import { invariant, OutboxError } from "../../core/errors.ts";
import type { Args } from "../args/args.ts";
import { type Arguments, handler } from "../args/command.ts";
import { contextOf } from "../args/context.ts";
import { ACK_FLAG, ENQUEUE_OUTPUT, NETWORK_FS } from "../args/flags.ts";
import { requestsOf } from "../args/request.ts";
import { duration } from "../args/values.ts";
import { printEndings, printEnqueued, refuseDuplicate } from "../screens/enqueued.ts";
import type { Io } from "../terminal/io.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "enqueue",
    group: "Delivery",
    description: "Add a message or a batch to the queue",
    usage: "enqueue --kind KIND --to DEST [flags]",
    details: [
      "Prints the message ID once the message is committed to disk. With --dedup-key, enqueueing is idempotent: a repeat prints the existing ID and changes nothing.",
      "Repeat --to to store one message per destination in a single transaction. Each gets its own ID and is deduplicated separately.",
      "--now also makes the first delivery attempt. If that attempt fails or cannot start, the reason is printed and the message is left to the runner; the exit code is not affected.",
    ],
    excludes: [
      ["quiet", "json"],
      ["body", "body-file", "text", "text-file"],
      ["max-attempts", "retry-for"],
      ["expires-in", "expires-at"],
      ["delay", "not-before"],
      ["now", "batch"],
    ],
    examples: [
      {
        line: "outbox enqueue --kind build --to me --text 'main is red'",
        description: "Enqueue a text message",
      },
      {
        line: "outbox enqueue --kind backup --to me --dedup-key backup:2026-12-24",
        description: "Enqueue only once per day, however often the script runs",
      },
      {
        line: "outbox enqueue --kind report --to team --body-file - --retry-for 3d",
        description: "Read the body from stdin and keep retrying for three days",
      },
      {
        line: "outbox enqueue --kind step --to me --ordering-key job-7 --now",
        description: "Deliver immediately, unless earlier job-7 messages are waiting",
      },
    ],
    exits: [1, 65, 74, 75, 77, 78, 130, 143],
  },
  args: {
    kind: {
      type: "string",
      valueHint: "KIND",
      description: "Message type, which selects the route",
      group: "Message",
    },
    to: {
      type: "string",
      multiple: true,
      valueHint: "DEST",
      description: "Destination, such as a name or URL",
      group: "Message",
    },
    body: {
      type: "string",
      valueHint: "JSON",
      description: "Message body, as a JSON object",
      group: "Message",
    },
    "body-file": {
      type: "string",
      valueHint: "FILE",
      description: "Read the body from a file (- for stdin)",
      group: "Message",
    },
    text: {
      type: "string",
      valueHint: "TEXT",
      description: 'Set the body to {"text": TEXT}',
      group: "Message",
      allowEmpty: true,
    },
    "text-file": {
      type: "string",
      valueHint: "FILE",
      description: "Read the text from a file (- for stdin)",
      group: "Message",
    },
    "emitter-role": {
      type: "string",
      valueHint: "ROLE",
      description: "Sender's role, stored in the envelope",
      group: "Message",
    },
    "session-id": {
      type: "string",
      valueHint: "ID",
      description: "ID of the sending session",
      group: "Message",
    },
    "schedule-run-id": {
      type: "string",
      valueHint: "ID",
      description: "ID of the scheduled run",
      group: "Message",
    },
    batch: {
      type: "string",
      valueHint: "FILE",
      description: "Enqueue JSON Lines or a JSON array in a single transaction (- for stdin)",
      group: "Message",
    },
    "dedup-key": {
      type: "string",
      valueHint: "KEY",
      description: "Idempotency key: a repeat returns the existing message's ID",
      group: "Deduplication",
    },
    "on-duplicate": {
      type: "string",
      valueHint: "keep|fail|replace",
      description:
        "Print the existing ID (keep, the default), exit 1 (fail), or supersede the older message (replace)",
      group: "Deduplication",
    },
    "dedup-window": {
      type: "string",
      valueHint: "DURATION",
      description: "Deduplicate only against messages this recent",
      group: "Deduplication",
    },
    "ordering-key": {
      type: "string",
      valueHint: "KEY",
      description: "Deliver messages that share this key one at a time, in order (FIFO)",
      group: "Delivery",
    },
    now: {
      type: "boolean",
      description: "Deliver immediately, without waiting for a runner",
      group: "Delivery",
    },
    ack: ACK_FLAG,
    "max-attempts": {
      type: "string",
      valueHint: "N",
      description: "Maximum number of delivery attempts",
      group: "Delivery",
    },
    "retry-for": {
      type: "string",
      valueHint: "DURATION",
      description: "Keep retrying for about this long",
      group: "Delivery",
    },
    "expires-in": {
      type: "string",
      valueHint: "DURATION",
      description: "Expire if not delivered within this long",
      group: "Scheduling",
    },
    "expires-at": {
      type: "string",
      valueHint: "TIME",
      description: "Expire if not delivered by this time",
      group: "Scheduling",
    },
    delay: {
      type: "string",
      valueHint: "DURATION",
      description: "Delay delivery by this long",
      group: "Scheduling",
    },
    "not-before": {
      type: "string",
      valueHint: "TIME",
      description: "Delay delivery until this time",
      group: "Scheduling",
    },
    "tenant-id": {
      type: "string",
      valueHint: "ID",
      description: "Tenant ID (default: $OUTBOX_TENANT_ID)",
      group: "Origin",
    },
    "user-id": {
      type: "string",
      valueHint: "ID",
      description: "User ID (default: $OUTBOX_USER_ID)",
      group: "Origin",
    },
    "user-roles": {
      type: "string",
      valueHint: "LIST",
      description: "Comma-separated roles (default: $OUTBOX_USER_ROLES)",
      group: "Origin",
    },
    "correlation-id": {
      type: "string",
      valueHint: "ID",
      description: "Correlation ID (default: $OUTBOX_CORRELATION_ID)",
      group: "Origin",
    },
    ...ENQUEUE_OUTPUT,
    ...NETWORK_FS,
  },
  run: handler(run),
});

async function run(args: Args, io: Io): Promise<number> {
  const onDuplicate = args.text("on-duplicate") ?? "keep";
  if (!["keep", "fail", "replace"].includes(onDuplicate))
    throw new OutboxError(
      "usage",
      `invalid --on-duplicate "${onDuplicate}"`,
      "use keep, fail or replace",
    );
  const mustBeNew = onDuplicate === "fail";
  const windowMs = duration(args, "dedup-window");
  const context = contextOf(args, io);
  const loaded = await lenientSettings(context);
  const { settings } = loaded;
  if ((windowMs ?? 0) > (settings.retention.deliveredMs || Infinity))
    context.warn(
      "--dedup-window is longer than messages are kept; raise retention.delivered to match",
    );
  const { requests, lines } = await requestsOf(args, io, settings);
  const output = { args, io, settings };
  const [first] = requests;
  if (args.on("now") && first?.fanout === 1) {
    const { submitNow } = await import("../screens/enqueue_now.ts");
    return submitNow(first, loaded, output);
  }
  const allowNetworkFs = args.on("allow-network-fs");
  const progress = lines === null ? undefined : await io.progress?.("Enqueuing messages");
  const onBatchProgress = (written: number): void =>
    progress?.(`Enqueuing messages: ${written}/${requests.length}`);
  const input = { requests, mustBeNew, allowNetworkFs };
  const result = await enqueue({ ...context, onBatchProgress }, settings, input);
  const at = result.conflictAt;
  if (at === null && args.on("now")) {
    const { sendEachNow } = await import("../screens/enqueue_now.ts");
    return sendEachNow(result, loaded, output);
  }
  if (at === null) return printEnqueued(result, output);
  await printEndings(result, output);
  const [request, answer] = [requests[at], result.answers[0]];
  invariant(request !== undefined && answer !== undefined, "a conflict names its request");
  if (lines === null) refuseDuplicate(request, answer, io);
  const earlier = requests
    .slice(0, at)
    .findIndex(
      (each) =>
        each.dedup_key === request.dedup_key &&
        ((request.fanout ?? 1) === 1 || each.deliver_to === request.deliver_to),
    );
  const owner =
    earlier === -1
      ? `is already used by ${answer.id} (${answer.status})`
      : `is already used on line ${lines[earlier]}`;
  throw new OutboxError(
    "no",
    `batch line ${lines[at]}: dedup key "${request.dedup_key}" ${owner}; nothing was stored`,
    "omit --on-duplicate fail to get the existing ID",
  );
}
