/** The text of the schema, in the order in which it is installed. */
import enqueue from "./schema/enqueue.sql" with { type: "text" };
import figures from "./schema/figures.sql" with { type: "text" };
import inbox from "./schema/inbox.sql" with { type: "text" };
import lifecycle from "./schema/lifecycle.sql" with { type: "text" };
import ordering from "./schema/ordering.sql" with { type: "text" };
import tables from "./schema/tables.sql" with { type: "text" };
import waking from "./schema/waking.sql" with { type: "text" };

export const SCHEMA: string = [tables, lifecycle, ordering, enqueue, figures, inbox, waking].join(
  "\n",
);
