/**
 * `outbox ack`: a consumer confirms that it has the message
 * (docs/internals/decisions.md#acknowledgement).
 */
import { defineCommand } from "citty";
import { namedDatabase } from "../../app/database/databases.ts";
import { findDatabase } from "../../app/receive/inbox.ts";
import { inDatabase } from "../../app/database/open.ts";
import { OutboxError } from "../../core/errors.ts";
import { jsonLine } from "../../core/format.ts";
import { readRef } from "../../core/ref.ts";
import type { AckOutcome } from "../../store/operations.ts";
import type { Store } from "../../store/store.ts";
import type { Args } from "../args/args.ts";
import { type Arguments, handler } from "../args/command.ts";
import { contextOf } from "../args/context.ts";
import { ID_HELP, JSON_FLAG } from "../args/flags.ts";
import { withMessageIds } from "../args/message_ids.ts";
import { exitCode, OK } from "../exit.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "ack",
    group: "Consumers",
    description: "Acknowledge a message",
    usage: "ack [ID TOKEN]",
    details: [
      "A message enqueued with --ack is redelivered until it is acknowledged. ID and TOKEN default to $OUTBOX_ID and $OUTBOX_ACK_TOKEN, which are set for the delivery command.",
    ],
    examples: [{ line: "outbox ack", description: "Acknowledge from inside a delivery command" }],
    exits: [1, 65, 74, 75, 77, 78],
  },
  args: {
    ID: { type: "positional", description: ID_HELP, required: false },
    TOKEN: {
      type: "positional",
      description: "The ack token delivered with the message",
      required: false,
    },
    ...JSON_FLAG,
  },
  run: handler(run),
});

const REFUSALS: Readonly<Record<Exclude<AckOutcome, "acked" | "already_acked">, string>> = {
  not_found: "message not found",
  not_requested: "the message was enqueued without --ack",
  mismatch: "the token does not match",
  wrong_status: "the message is no longer awaiting acknowledgement",
  lost_race: "the message was updated concurrently; try again",
};

async function run(args: Args, io: Io): Promise<number> {
  const context = contextOf(args, io);
  const { id, token } = idAndToken(args, io);
  const { source, ref } = readRef(id);
  const ack = async (store: Store): Promise<number> =>
    print(args, io, id, ref === null ? "not_found" : await store.ack(ref, token));

  // A delivery command inherits OUTBOX_DB, so it can acknowledge without the settings.
  const isNamed = source !== null || args.text("source") !== undefined;
  if (!isNamed && namedDatabase(context) === null)
    return withMessageIds(args, io, async ([found]) => (found ? ack(found.store) : OK), {
      texts: [id],
    });
  return inDatabase(await findDatabase(context, source), context, ack);
}

function print(args: Args, io: Io, id: string, outcome: AckOutcome): number {
  if (args.on("json")) io.out(jsonLine({ outcome }));
  if (outcome === "acked" || outcome === "already_acked") return OK;
  warn(io, `cannot acknowledge ${id}: ${REFUSALS[outcome]}`);
  return exitCode("no");
}

/**
 * Returns the ID and token from the arguments, or else from a delivery command's environment.
 * @throws OutboxError `usage`
 */
function idAndToken(args: Args, io: Io): { readonly id: string; readonly token: string } {
  const [id, token] = args.words;
  if (id !== undefined && token !== undefined) return { id, token };
  if (id !== undefined)
    throw new OutboxError(
      "usage",
      "ack requires TOKEN after ID",
      "pass both, or neither in a delivery command",
    );

  const fromEnv = { id: io.env["OUTBOX_ID"] ?? "", token: io.env["OUTBOX_ACK_TOKEN"] ?? "" };
  if (fromEnv.id === "")
    throw new OutboxError(
      "usage",
      "ack requires ID and TOKEN: OUTBOX_ID is not set",
      "pass both as arguments",
    );
  if (fromEnv.token === "")
    throw new OutboxError(
      "usage",
      "ack requires ID and TOKEN: OUTBOX_ACK_TOKEN is not set",
      "only messages enqueued with --ack have a token",
    );
  return fromEnv;
}
