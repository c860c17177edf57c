/** The text of the schema, in the order in which it is installed. */
import revision from "./migrations/0002_revision.sql" with { type: "text" };
import dedup from "./migrations/0003_dedup.sql" with { type: "text" };
import delivery from "./migrations/0004_delivery.sql" with { type: "text" };
import recovery from "./migrations/0005_recovery.sql" with { type: "text" };
import lag from "./migrations/0006_lag.sql" with { type: "text" };
import waitingClaims from "./migrations/0007_waiting_claims.sql" with { type: "text" };
import claim from "./schema/claim.sql" with { type: "text" };
import destinations from "./schema/destinations.sql" with { type: "text" };
import endings from "./schema/endings.sql" with { type: "text" };
import enqueue from "./schema/enqueue.sql" with { type: "text" };
import figures from "./schema/figures.sql" with { type: "text" };
import forPrograms from "./schema/for_programs.sql" with { type: "text" };
import inbox from "./schema/inbox.sql" with { type: "text" };
import lifecycle from "./schema/lifecycle.sql" with { type: "text" };
import moves from "./schema/moves.sql" with { type: "text" };
import next from "./schema/next.sql" with { type: "text" };
import operators from "./schema/operators.sql" with { type: "text" };
import ordering from "./schema/ordering.sql" with { type: "text" };
import request from "./schema/request.sql" with { type: "text" };
import retention from "./schema/retention.sql" with { type: "text" };
import runners from "./schema/runners.sql" with { type: "text" };
import settle from "./schema/settle.sql" with { type: "text" };
import settleAndClaim from "./schema/settle_and_claim.sql" with { type: "text" };
import tables from "./schema/tables.sql" with { type: "text" };
import waking from "./schema/waking.sql" with { type: "text" };

/** Revision 1. It is released, so its files never change. */
export const BASELINE: string = [
  tables,
  lifecycle,
  ordering,
  request,
  enqueue,
  forPrograms,
  claim,
  destinations,
  settle,
  endings,
  runners,
  waking,
  settleAndClaim,
  next,
  operators,
  moves,
  figures,
  inbox,
  retention,
].join("\n");

/** The migration at index n leads from revision n to n + 1. */
export const MIGRATIONS: readonly string[] = [
  BASELINE,
  revision,
  dedup,
  delivery,
  recovery,
  lag,
  waitingClaims,
];

/** Returns the SQL that leads from a revision to the latest one. */
export function migrationSql(from: number, steps: readonly string[] = MIGRATIONS): string {
  const record = `UPDATE outbox.dispatch_schema SET revision = ${steps.length};
ALTER TABLE outbox.dispatch_schema ALTER revision SET DEFAULT ${steps.length};`;
  return [...steps.slice(from), record].join("\n");
}

/** What a new database gets. */
export const SCHEMA: string = migrationSql(0);
