/** The text of the schema, in the order in which it is installed. */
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

export const SCHEMA: string = [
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
