/** `outbox restore FILE`: replaces a database with a backup, and says where the old one is kept. */
import { defineCommand } from "citty";
import { type Restored, restoreDatabase } from "../../app/database/maintenance.ts";
import { OutboxError } from "../../core/errors.ts";
import { count, jsonLine } from "../../core/format.ts";
import { copyable, escapeControls } from "../../core/text.ts";
import { type StrandedAlert, strandedAlerts } from "../../jobs/stranded_alerts.ts";
import type { Args } from "../args/args.ts";
import { type Arguments, handler } from "../args/command.ts";
import { contextOf } from "../args/context.ts";
import { JSON_FLAG, NETWORK_FS } from "../args/flags.ts";
import { OK } from "../exit.ts";
import type { Io } from "../terminal/io.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "restore",
    group: "Setup",
    description: "Replace a SQLite database with a backup",
    usage: "restore FILE",
    details: [
      "Checks the backup, then replaces the whole database, even a missing or corrupt one. Stop runners and applications first: if the database is in use, nothing changes and the command exits 75.",
      "Messages enqueued since the backup are lost, and those delivered since then are sent again. A copy of the replaced database is kept until you delete it, and no purge erases anything in it. Restore that copy to undo.",
      "The command names the tables and counts the unfinished messages that only the kept copy has. If your application has tables in the database and the backup has none of them, nothing changes and the command exits 1.",
      "If the backup has waiting overdue alerts of other hosts' jobs, each is listed with the command that keeps it from firing.",
      "For PostgreSQL, see docs/backup.md. To resend a dead letter, use outbox retry.",
    ],
    examples: [
      { line: "outbox restore ~/outbox.backup", description: "Restore the default database" },
      {
        line: "outbox restore --source shop ~/shop.backup",
        description: "Restore the source named shop",
      },
    ],
    exits: [1, 65, 74, 75, 77, 78],
  },
  args: {
    FILE: { type: "positional", description: "Path of the backup" },
    ...JSON_FLAG,
    ...NETWORK_FS,
  },
  run: handler(run),
});

async function run(args: Args, io: Io): Promise<number> {
  const [word = ""] = args.words;
  if (word === "" || word === "-")
    throw new OutboxError("usage", "restore requires a file name", "use outbox restore FILE");

  const context = contextOf(args, io);
  const { file, database, naming, kept, losses, alerts } = await restoreDatabase(context, word);
  const stranded = strandedAlerts(alerts, naming, context);

  const missing = { missing_tables: losses.tables, missing_unfinished: losses.unfinished };
  const others = { other_hosts_alerts: stranded.length > 0 ? stranded : undefined };
  if (args.on("json")) io.out(jsonLine({ file, database, kept, ...missing, ...others }));
  else {
    const lines = [`Restored ${database} from ${file}`];
    if (kept !== null)
      lines.push(
        `The replaced database is kept at ${kept}`,
        "No purge erases anything in that copy. Delete it yourself when you no longer need it.",
        ...lossLines(losses),
      );
    lines.push(...alertLines(stranded));
    io.out(lines.map((line) => `${escapeControls(line)}\n`).join(""));
  }
  return OK;
}

function lossLines({ tables, unfinished }: Restored["losses"]): string[] {
  const lines: string[] = [];
  if (tables !== null && tables.length > 0)
    lines.push(
      `That copy has ${count(tables.length, "table")} that the backup lacks: ${tables.join(", ")}`,
    );
  if (unfinished === null) {
    const what = `${tables === null ? "tables and " : ""}unfinished messages`;
    lines.push(`That copy could not be read in full, and may have ${what} that the backup lacks.`);
  } else if (unfinished > 0)
    lines.push(`That copy has ${count(unfinished, "unfinished message")} that the backup lacks.`);
  return lines;
}

function alertLines(alerts: readonly StrandedAlert[]): string[] {
  if (alerts.length === 0) return [];
  return [
    "",
    "These jobs of other hosts have an overdue alert waiting, which no run on this host postpones.",
    "If a job no longer runs there, use its command to keep the alert from firing:",
    ...alerts.flatMap(({ job, host, command }) => [
      `  ${job} on ${host}`,
      `    ${copyable(command)}`,
    ]),
  ];
}
