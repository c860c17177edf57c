import { CamelCasePlugin, type Dialect, Kysely, ParseJSONResultsPlugin } from "kysely";
import type { Place } from "./scenario.js";

/** The plugins rewrite results, which must not affect those of outbox. */
export function inKysely(dialect: Dialect): Place {
  const plugins = [new ParseJSONResultsPlugin(), new CamelCasePlugin()];
  const db = new Kysely<{ orders: { id: number } }>({ dialect, plugins });
  return ({ outbox, id, message, finish }) =>
    db.transaction().execute(async (tx) => {
      await tx.insertInto("orders").values({ id }).execute();
      return finish(await outbox.enqueue(tx, ...message));
    });
}
