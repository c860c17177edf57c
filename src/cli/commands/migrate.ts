/** `outbox migrate`: installs, upgrades or repairs the schema, and manages PostgreSQL access. */
import { defineCommand } from "citty";
import {
  type Granted,
  migrateDatabase,
  type MigrateOptions,
  pendingSql,
} from "../../app/database/maintenance.ts";
import { OutboxError } from "../../core/errors.ts";
import { jsonLine } from "../../core/format.ts";
import { escapeControls } from "../../core/text.ts";
import type { Args } from "../args/args.ts";
import { type Arguments, handler, valueFlag } from "../args/command.ts";
import { contextOf } from "../args/context.ts";
import { JSON_FLAG } from "../args/flags.ts";
import { wholeNumber } from "../args/values.ts";
import { OK } from "../exit.ts";
import type { Io } from "../terminal/io.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "migrate",
    group: "Setup",
    description: "Install or upgrade the database schema",
    usage: "migrate [--install] [--grant ROLE LEVEL | --revoke ROLE | --sql]",
    details: [
      "Applies pending migrations. --install adds the tables to your application's database, so that it can enqueue in its own transactions (the transactional outbox pattern).",
      "On PostgreSQL, it also repairs the outbox after TRUNCATE, a restored dump or logical replication. The owner can grant other roles one of three access levels: enqueue (add messages but not read them), look (read-only) or run (everything except migrate). --revoke removes all access, or only LEVEL.",
    ],
    examples: [
      {
        line: "outbox migrate --install --db ./state.db",
        description: "Set up a transactional outbox in an existing database",
      },
      {
        line: "outbox migrate --sql --from 0",
        description: "Print the install SQL for your own migration tool",
      },
    ],
    exits: [1, 65, 74, 75, 77, 78],
  },
  args: {
    LEVEL: {
      type: "positional",
      description: "Access level: enqueue, run or look",
      required: false,
      choices: ["enqueue", "run", "look"],
    },
    install: { type: "boolean", description: "Add the outbox tables to an application's database" },
    grant: valueFlag("ROLE", "Grant access to a PostgreSQL role"),
    revoke: valueFlag("ROLE", "Revoke access from a PostgreSQL role"),
    sql: { type: "boolean", description: "Print the pending SQL instead of running it" },
    from: valueFlag("N", "With --sql: start at revision N (0 installs), offline"),
    ...JSON_FLAG,
  },
  run: handler(run),
});

async function run(args: Args, io: Io): Promise<number> {
  const { granted, revoked } = accessOf(args);
  const from = wholeNumber(args, "from", 0);
  if (args.on("sql")) {
    const sql = await pendingSql(contextOf(args, io), from);
    io.out(args.on("json") ? jsonLine({ sql }) : sql);
    return OK;
  }
  if (from !== undefined) throw new OutboxError("usage", "--from requires --sql", "add --sql");

  const install = args.on("install");
  await io.progress?.("Migrating the database");
  const result = await migrateDatabase(contextOf(args, io), { install, granted, revoked });

  const { revision, previous_revision: previous, repaired, max_body_bytes: bytes } = result;
  const changes = [
    previous < revision && (previous === 0 ? "installed" : `migrated from revision ${previous}`),
    repaired !== undefined && `repaired ${repaired.join(", ")}`,
    bytes !== undefined && `raised the body limit to ${bytes} bytes`,
  ].filter((change) => change !== false);
  const changed = changes.length > 0;

  const parts = [
    `${result.path} is at schema ${result.schema}, revision ${revision}`,
    ...(changed ? changes : ["already up to date"]),
    granted && `granted ${granted.right} to ${granted.role}`,
    revoked && `revoked ${revoked.right ?? "all access"} from ${revoked.role}`,
  ];
  const text = escapeControls(parts.filter((part) => part !== undefined).join("; "));
  io.out(args.on("json") ? jsonLine({ ...result, changed, granted, revoked }) : `${text}\n`);
  return OK;
}

function accessOf(args: Args): Pick<MigrateOptions, "granted" | "revoked"> {
  const grant = args.text("grant");
  const revoke = args.text("revoke");
  const right = args.words[0] as Granted["right"] | undefined;
  if ([grant !== undefined, revoke !== undefined, args.on("sql")].filter(Boolean).length > 1)
    throw new OutboxError(
      "usage",
      "--grant, --revoke and --sql cannot be combined",
      "run migrate once for each",
    );

  if (revoke !== undefined) return { revoked: { role: revoke, right } };
  if (grant === undefined && right === undefined) return {};
  if (grant !== undefined && right !== undefined) return { granted: { role: grant, right } };
  throw new OutboxError(
    "usage",
    "--grant requires a role and an access level",
    "use --grant ROLE enqueue|run|look",
  );
}
