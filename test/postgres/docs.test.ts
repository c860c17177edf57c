/** The pages that need a server. test/cluster/docs.test.ts adds psql, Python and Node. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { readerOf, SERVER_PAGES } from "../docs/pages.ts";
import { deliveredOrders, firstWrongOnServer } from "../docs/server.ts";
import { admin, freshDatabase } from "../fixtures/postgres/database.ts";

setDefaultTimeout(120_000);

// docs/team.md gives rights to these roles. The server may have them from an earlier run.
for (const role of ["shop", "support", "sender"])
  await admin.run(`DO 'BEGIN CREATE ROLE ${role}; EXCEPTION WHEN duplicate_object THEN END'`);

test.each(SERVER_PAGES)("the examples of %s, in order, but for those in python", async (page) => {
  await using database = await freshDatabase();
  using reader = readerOf(page);
  expect(await firstWrongOnServer(reader, page, database.address)).toBeNull();
  if (page !== "docs/postgres-programs.md") return;
  expect(deliveredOrders(reader)).toEqual([7, 9, 10]);
  const tables = await database.db.all(`SELECT relname FROM pg_stat_user_tables`);
  expect(tables).toEqual([{ relname: "orders" }]);
});
