/**
 * Records all changes of the tables in a TEMP table, by triggers. This is a second record beside
 * the outbox's own history. If a transaction rolls back, its records go too.
 */
import type { Database } from "bun:sqlite";

/** The columns of `dispatch_outbox` that the invariant checker needs. */
export interface Row {
  readonly seq: number;
  readonly id: string;
  readonly kind: string;
  readonly deliver_to: string;
  readonly dedup_key: string | null;
  readonly ordering_key: string | null;
  readonly status: string;
  readonly attempt: number;
  readonly max_attempts: number;
  readonly lost_attempt: number | null;
  readonly settled_attempt: number | null;
  readonly refunds: number | null;
  readonly next_attempt_at: number;
  readonly ack_required: number;
  readonly ack_token: string | null;
  readonly lock_token: string | null;
  readonly lease_boot: string | null;
  readonly lease_ends_s: number | null;
  readonly spare_lease_s: number | null;
  readonly holder: string | null;
  readonly expires_at: number | null;
  readonly correlation_id: string | null;
  readonly replaced_by: string | null;
  readonly schedule_run_id: string | null;
  readonly created_at: number;
  readonly updated_at: number;
  readonly reason_code: string;
}

export interface HoldRow {
  readonly id: number;
  readonly deliver_to: string | null;
  readonly kind: string | null;
  readonly ordering_key: string | null;
  readonly ends_at: number | null;
}

export interface AuditRow {
  readonly id: number;
  readonly action: string;
  readonly target_id: string | null;
  readonly details: string;
}

export interface CircuitRow {
  readonly deliver_to: string;
  readonly failures: number;
  readonly failing_since: number | null;
  readonly doubted_before: number | null;
  readonly open_until: number | null;
  readonly throttled_at: number | null;
  readonly throttled_until: number | null;
}

export interface InboxRow {
  readonly consumer: string;
  readonly dispatch_id: string;
  readonly holder: string | null;
  readonly token: string | null;
  readonly done_at: number | null;
}

export type Entry =
  | { readonly what: "row"; readonly was: Row | null; readonly is: Row | null }
  | { readonly what: "hold"; readonly was: HoldRow | null; readonly is: HoldRow | null }
  | { readonly what: "circuit"; readonly was: CircuitRow | null; readonly is: CircuitRow | null }
  | { readonly what: "inbox"; readonly was: InboxRow | null; readonly is: InboxRow | null }
  | { readonly what: "audit"; readonly was: AuditRow | null; readonly is: AuditRow | null };

const COLUMNS = {
  dispatch_outbox:
    "seq id kind deliver_to dedup_key ordering_key status attempt max_attempts lost_attempt settled_attempt refunds next_attempt_at ack_required ack_token lock_token lease_boot lease_ends_s spare_lease_s holder expires_at correlation_id replaced_by schedule_run_id created_at updated_at reason_code",
  dispatch_holds: "id deliver_to kind ordering_key ends_at",
  dispatch_destinations:
    "deliver_to failures doubted_before failing_since open_until throttled_at throttled_until",
  dispatch_inbox: "consumer dispatch_id holder token done_at",
  admin_events: "id action target_id details",
} as const;

const WATCHED: readonly (readonly [
  what: Entry["what"],
  table: keyof typeof COLUMNS,
  of: string,
])[] = [
  [
    "row",
    "dispatch_outbox",
    "OF status, attempt, lock_token, lease_ends_s, next_attempt_at, reason_code, updated_at, expires_at, max_attempts, holder",
  ],
  ["hold", "dispatch_holds", "OF ends_at"],
  ["circuit", "dispatch_destinations", "OF failures, open_until, throttled_until"],
  ["inbox", "dispatch_inbox", ""],
  ["audit", "admin_events", ""],
];

/** Creates the table and the triggers that record changes. */
export function watch(db: Database): void {
  db.run('CREATE TEMP TABLE sim_seen (n INTEGER PRIMARY KEY, what TEXT, was TEXT, "is" TEXT)');
  for (const [what, table, of] of WATCHED) {
    const text = (alias: string): string =>
      `json_object(${COLUMNS[table]
        .split(" ")
        .map((column) => `'${column}', ${alias}.${column}`)
        .join(", ")})`;
    const note = (was: string, is: string): string =>
      `INSERT INTO sim_seen (what, was, "is") VALUES ('${what}', ${was}, ${is}); END`;
    db.run(
      `CREATE TEMP TRIGGER sim_${what}_enters AFTER INSERT ON main.${table} BEGIN ${note("NULL", text("NEW"))}`,
    );
    db.run(
      `CREATE TEMP TRIGGER sim_${what}_moves AFTER UPDATE ${of} ON main.${table} BEGIN ${note(text("OLD"), text("NEW"))}`,
    );
    db.run(
      `CREATE TEMP TRIGGER sim_${what}_leaves AFTER DELETE ON main.${table} BEGIN ${note(text("OLD"), "NULL")}`,
    );
  }
}

/** Returns what was recorded after entry `n`, in order, and the number of the last entry. */
export function seenSince(
  db: Database,
  n: number,
): { readonly entries: readonly Entry[]; readonly last: number } {
  const rows = db
    .query<{ n: number; what: Entry["what"]; was: string | null; is: string | null }, [number]>(
      `SELECT n, what, was, "is" FROM sim_seen WHERE n > ? ORDER BY n`,
    )
    .all(n);
  const parsed = (text: string | null): unknown => (text === null ? null : JSON.parse(text));
  return {
    entries: rows.map(({ what, was, is }) => ({ what, was: parsed(was), is: parsed(is) }) as Entry),
    last: rows.at(-1)?.n ?? n,
  };
}
