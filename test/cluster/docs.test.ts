/** The page for programs with the psql, the python3 (python3-psycopg) and the Node of the machine. */
import { expect, test } from "bun:test";
import { rmSync } from "node:fs";
import { readerOf } from "../docs/pages.ts";
import { deliveredOrders, firstWrongOnServer } from "../docs/server.ts";
import { freshDatabase } from "../fixtures/postgres/database.ts";

const PAGE = "docs/postgres.md";

/** The reader starts all JavaScript with `bun`. This gives the program for Node to Node. */
const BUN_OR_NODE = `#!/bin/sh
case $1 in *.mjs) exec '${Bun.which("node") ?? "node"}' "$@" ;; esac
exec '${process.execPath}' "$@"
`;

test("what psql, Python, Node and Bun enqueue is delivered", async () => {
  await using database = await freshDatabase();
  using reader = readerOf(PAGE, true);
  rmSync(reader.path("~/stand-ins/bun"));
  reader.write("~/stand-ins/bun", BUN_OR_NODE);
  expect(await firstWrongOnServer(reader, PAGE, database.address)).toBeNull();
  expect(deliveredOrders(reader)).toEqual([7, 8, 9, 10]);
}, 120_000);
