/** The examples of the page for a team do what they say. */
import { expect, test } from "bun:test";
import { readerOf } from "../docs/pages.ts";
import { firstWrongOnServer } from "../docs/server.ts";
import { admin, freshDatabase } from "../fixtures/postgres/database.ts";

test("the examples of docs/team.md, in order", async () => {
  await using database = await freshDatabase();
  // Roles belong to the whole server, which may have them from an earlier run.
  for (const role of ["shop", "support", "sender"])
    await admin.run(`DO 'BEGIN CREATE ROLE ${role}; EXCEPTION WHEN duplicate_object THEN END'`);
  using reader = readerOf("docs/team.md");
  expect(await firstWrongOnServer(reader, "docs/team.md", database.address)).toBeNull();
});
