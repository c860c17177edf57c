/** Restores what a schema-only dump, a test cleaner or logical replication leaves out. */
import { repairGrants } from "./grants.ts";
import type { Queries } from "./queries.ts";

/** The default of `revision` is the current revision, and every dump keeps it. */
export const RESTORE_VERSION = `INSERT INTO outbox.dispatch_schema (version)
SELECT 1 WHERE NOT EXISTS (SELECT FROM outbox.dispatch_schema)`;

const RESTORE_SEEN = `INSERT INTO outbox.dispatch_seen (one) VALUES (true) ON CONFLICT DO NOTHING`;

/** Without a mark, the first message of an ordering key never becomes ready. */
const RESTORE_MARKS = `INSERT INTO outbox.dispatch_marks (ordering_key)
  SELECT ordering_key FROM (
    SELECT DISTINCT ON (ordering_key) ordering_key, ready, is_aside FROM outbox.dispatch_outbox
    WHERE ordering_key IS NOT NULL AND status IN ('pending', 'delivering')
    ORDER BY ordering_key, seq) firsts
  WHERE NOT ready AND is_aside IS NOT TRUE
  EXCEPT SELECT ordering_key FROM outbox.dispatch_marks`;

/**
 * Repairs a schema of the latest revision. On a healthy one, it writes nothing and blocks nobody.
 * @param withData whether to make the repairs that read every message
 * @returns the names of the repaired parts
 */
export async function repair(db: Queries, withData: boolean): Promise<string[]> {
  await db.run(RESTORE_SEEN);
  const repairs = {
    sequences: withData && (await advanceSequences(db)),
    "ordering keys": withData && (await db.run(RESTORE_MARKS)) > 0,
    counters: withData && (await db.value<boolean>(`SELECT outbox.recount()`)),
    privileges: await repairGrants(db),
  };
  return Object.entries(repairs).flatMap(([part, isRepaired]) => (isRepaired ? [part] : []));
}

async function advanceSequences(db: Queries): Promise<boolean> {
  const identities = await db.all<{ table: string; column: string; sequence: string }>(
    `SELECT attrelid::regclass::text AS table, quote_ident(attname) AS column,
       pg_get_serial_sequence(attrelid::regclass::text, attname) AS sequence
     FROM pg_attribute JOIN pg_class c ON c.oid = attrelid
     WHERE relnamespace = quote_ident($schema)::regnamespace AND attidentity <> ''
       AND pg_has_role(relowner, 'USAGE')
     ORDER BY relname <> 'dispatch_outbox', c.oid`,
    { schema: db.schema },
  );

  let hasAdvanced = false;
  for (const { table, column, sequence } of identities) {
    const lagging = `FROM (SELECT max(${column}) AS used FROM ${table}) t, ${sequence}
      WHERE used >= last_value + is_called::integer`;
    if ((await db.get(`SELECT used ${lagging}`)) === null) continue;
    await db.run(`LOCK ${table} IN SHARE MODE`);
    await db.run(`SELECT setval($sequence, used) ${lagging}`, { sequence });
    hasAdvanced = true;
  }
  return hasAdvanced;
}
