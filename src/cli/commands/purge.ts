/** `outbox purge`: deletes messages and their history; an audit entry stays. */
import { defineCommand } from "citty";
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
} from "../args/flags.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "purge",
    group: "Change",
    description: "Delete messages with their history",
    usage: "purge ID... | filters | --all [flags]",
    details: [
      "Deletes by ID whatever the status, by filter what has come to its end unless --status says otherwise, and leaves an audit entry. One whose command is running is refused without --force.",
      "The copy of the database from before an upgrade holds them too, and goes along. A hold of their destination stays until it is resumed.",
      ...FILTER_HELP,
    ],
    examples: [
      { line: "outbox purge 417 --dry-run", description: "See what would go" },
      {
        line: "outbox purge --status delivered --before 30d",
        description: "What was delivered a month ago",
      },
    ],
    exits: [1, 65, 74, 75, 77, 78, 130, 143],
  },
  args: { ID: IDS_OR_FILTER, ...FILTERS_OR_ALL, ...FORCE, ...DRY_RUN, ...JSON_FLAG },
  run: handler(run),
});

function run(args: Args, io: Io): Promise<number> {
  return changeMessages(args, io, { verb: "purge", force: args.on("force") });
}
