/** `outbox retry`: sends waiting, dead or expired messages again, now, later or at a rate. */
import { defineCommand } from "citty";
import { changeHandler } from "../screens/change.ts";
import { type Arguments, valueFlag } from "../args/command.ts";
import { CHANGE_FLAGS, FILTER_HELP, IDS_OR_FILTERS, LEASE_HELP } from "../args/filters.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "retry",
    group: "Operations",
    description: "Retry dead-lettered, expired or pending messages",
    usage: "retry ID... | filters | --all [flags]",
    details: [
      "Makes messages due immediately and resets their attempt counts. They keep their place in the queue. A message past its expiry requires --expires-in.",
      "--failing selects the pending messages that have failed or are blocked by a circuit breaker, but none that is scheduled or awaiting acknowledgement. It also resets their circuit breakers and rate limit pauses.",
      "--delay and --not-before reschedule messages instead, and leave circuit breakers as they are.",
      "Without --status, --failing, --scheduled or --due-before, filters and --all select dead-lettered and expired messages. Cancelled and replaced messages are skipped unless --status or --reason selects them.",
      "Filters and --all skip scheduled messages unless you give --scheduled or --due-before. They also skip a dead-lettered or expired message whose dedup key a newer message has taken, unless you give --force. Only an ID retries a job's overdue alert that is armed or was disarmed. The command says how many it skipped.",
      "Retrying by ID also clears the last error. If the destination's circuit breaker is open, that message is sent as the trial delivery.",
      "A delivered message cannot be retried. To send a copy, pipe outbox ls --export ID into outbox enqueue --batch -.",
      LEASE_HELP,
      ...FILTER_HELP,
    ],
    excludes: [["delay", "not-before"]],
    examples: [
      {
        line: "outbox retry --failing --to me",
        description: "Send what is waiting after an outage",
      },
      {
        line: "outbox retry 417",
        description: "Retry now instead of waiting for the next attempt",
      },
      { line: "outbox retry 417 --delay 2h", description: "Reschedule a waiting message" },
      {
        line: "outbox retry 417 418 --expires-in 1d",
        description: "Give two expired messages another day",
      },
      {
        line: "outbox retry --to me --reason max_attempts --since 1d --rate 5/s",
        description: "Replay dead letters after an outage, five per second",
      },
    ],
    exits: [1, 65, 74, 75, 77, 78, 130, 143],
  },
  args: {
    ...IDS_OR_FILTERS,
    delay: valueFlag("DURATION", "Reschedule for this long from now"),
    "not-before": valueFlag("TIME", "Reschedule for this time"),
    "expires-in": valueFlag(
      "DURATION",
      "Set a new expiry; messages that --rate would schedule after it are not retried",
    ),
    rate: valueFlag("N/UNIT", "Rate limit, oldest first: 5/s, 10/m, 100/h"),
    ...CHANGE_FLAGS,
    force: { type: "boolean", description: "Include messages that are leased or superseded" },
  },
  run: changeHandler("retry"),
});
