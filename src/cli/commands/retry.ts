/** `outbox retry`: sends waiting, dead or expired messages again, at once or spread over time. */
import { defineCommand } from "citty";
import { parseChange } from "../../app/operation_input.ts";
import type { Args } from "../args/args.ts";
import { changeMessages } from "../screens/change.ts";
import type { Io } from "../terminal/io.ts";
import { type Arguments, handler } from "../args/command.ts";
import {
  DRY_RUN,
  FILTERS_OR_ALL,
  FILTER_HELP,
  FORCE,
  IDS_OR_FILTER,
  JSON_FLAG,
  LEASE_HELP,
} from "../args/flags.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "retry",
    group: "Change",
    description: "Send messages now, or again",
    usage: "retry ID... | filters | --all [flags]",
    details: [
      "Messages that wait, died or expired are due now, in their place and with all attempts, or spread with --rate, the oldest first. Without --status, filters and --all select dead-lettered and expired messages. They skip cancelled and replaced messages unless --status or --reason names them. A message whose expiry has passed needs a new one. The last error is cleared for an ID and kept for a filter.",
      "Where a destination that keeps failing is left alone, the message that an ID names is the one that tries.",
      LEASE_HELP,
      ...FILTER_HELP,
    ],
    examples: [
      { line: "outbox retry 417", description: "Do not wait for its next attempt" },
      {
        line: "outbox retry 417 418 --expires-in 1d",
        description: "Two messages, for one more day",
      },
      {
        line: "outbox retry --to me --reason max_attempts --since 1d --rate 5/s",
        description: "What an outage killed, five a second",
      },
    ],
    exits: [1, 65, 74, 75, 77, 78, 130, 143],
  },
  args: {
    ID: IDS_OR_FILTER,
    ...FILTERS_OR_ALL,
    "expires-in": {
      type: "string",
      valueHint: "D",
      description:
        "New expiry, this long from now; one that --rate would make due after it is refused",
    },
    rate: {
      type: "string",
      valueHint: "N/UNIT",
      description: "Spread their due times: 5/s, 10/m, 100/h",
    },
    ...FORCE,
    ...DRY_RUN,
    ...JSON_FLAG,
  },
  run: handler(run),
});

function run(args: Args, io: Io): Promise<number> {
  const input = { "expires-in": args.text("expires-in"), rate: args.text("rate") };
  return changeMessages(args, io, parseChange("retry", { ...input, force: args.on("force") }));
}
