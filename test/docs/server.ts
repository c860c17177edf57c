/** Follows the pages that need a PostgreSQL server. */
import { readdirSync, readFileSync, symlinkSync } from "node:fs";
import { clientModules } from "../fixtures/postgres/clients.ts";
import { admin } from "../fixtures/postgres/database.ts";
import { firstWrong, type Wrong } from "./follow.ts";
import { blocksOf } from "./markdown.ts";
import { textOf } from "./pages.ts";
import type { Reader } from "./reader.ts";

/** The address in the examples. */
const ADDRESS = /postgres:\/\/(?:\w+@)?db\.example\/\w+/g;

/** The part of `psql` that the pages use: an address, and statements after `-c` or on stdin. */
const PSQL = `#!/usr/bin/env bun
const [address, flag, text] = process.argv.slice(2);
await using sql = new Bun.SQL(address, { max: 1 });
await sql.unsafe(flag === "-c" ? text : await Bun.stdin.text());
`;

/**
 * Follows all blocks of a page. A reader with the programs of the machine uses the real `psql`.
 * @param address an empty database, which stands in for that of the examples
 */
export async function firstWrongOnServer(
  reader: Reader,
  page: string,
  address: string,
): Promise<Wrong | null> {
  // The guide grants rights to these roles, which may exist from an earlier run.
  for (const role of ["shop", "support", "sender"])
    await admin.run(`DO 'BEGIN CREATE ROLE ${role}; EXCEPTION WHEN duplicate_object THEN END'`);
  if (!reader.machine) reader.write("~/stand-ins/psql", PSQL);
  symlinkSync(await clientModules(), reader.path("~/node_modules"));
  return firstWrong(reader, blocksOf(textOf(page).replaceAll(ADDRESS, address)));
}

/** The orders whose messages have reached the delivery command. */
export function deliveredOrders(reader: Reader): number[] {
  return readdirSync(reader.path("~/delivered"))
    .map((name) => readFileSync(reader.path(`~/delivered/${name}`), "utf8"))
    .flatMap((text) => Array.from(text.matchAll(/\{"order":(\d+)\}/g), (match) => Number(match[1])))
    .toSorted((a, b) => a - b);
}
