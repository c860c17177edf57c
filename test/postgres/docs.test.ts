/** The page that needs a server. test/cluster/docs.test.ts adds psql, Python and Node. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { readerOf, SERVER_PAGE } from "../docs/pages.ts";
import { deliveredOrders, firstWrongOnServer } from "../docs/server.ts";
import { freshDatabase } from "../fixtures/postgres/database.ts";

setDefaultTimeout(120_000);

test("the examples of the PostgreSQL guide, except Python", async () => {
  await using database = await freshDatabase();
  using reader = readerOf(SERVER_PAGE);
  expect(await firstWrongOnServer(reader, SERVER_PAGE, database.address)).toBeNull();
  expect(deliveredOrders(reader)).toEqual([7, 9, 10]);
  const tables = await database.db.all(`SELECT relname FROM pg_stat_user_tables`);
  expect(tables).toEqual([{ relname: "orders" }]);
});
