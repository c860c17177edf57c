/** `outbox cancel`: marks pending messages, or those whose runner vanished, as `expired`. */
import { defineCommand } from "citty";
import { REVIVAL_KIND } from "../../core/revival.ts";
import { changeHandler } from "../screens/change.ts";
import type { Arguments } from "../args/command.ts";
import { CHANGE_FLAGS, FILTER_HELP, IDS_OR_FILTERS, LEASE_HELP } from "../args/filters.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "cancel",
    group: "Operations",
    description: "Cancel pending messages",
    usage: "cancel ID... | filters | --all [flags]",
    details: [
      "Cancelled messages are stored as expired. Retrying them, by ID or with --status cancelled, sends them at once, even if they were scheduled for later. To schedule them again, give retry the time with --not-before.",
      "Runners keep working during a cancel, and can send a due message before the cancel reaches it. To stop messages that are already due, run outbox hold first.",
      "A message's waiting fallback copy is cancelled with it. With --dedup-key, so is the copy of a dead letter that has this key.",
      "Filters and --all skip the armed overdue alerts of jobs. To disarm one, use its ID or `outbox jobs forget`.",
      "Filters and --all change one source. Without --source, the command exits 1 if another source has matches or is unavailable, and --json names it in other_sources.",
      LEASE_HELP,
      ...FILTER_HELP,
    ],
    examples: [
      { line: "outbox cancel 417", description: "Cancel one message" },
      {
        line: `outbox cancel --kind ${REVIVAL_KIND} --dry-run`,
        description: "Count the heartbeats that would be cancelled",
      },
    ],
    exits: [1, 65, 74, 75, 77, 78, 130, 143],
  },
  args: { ...IDS_OR_FILTERS, ...CHANGE_FLAGS },
  run: changeHandler("cancel"),
});
