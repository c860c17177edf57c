/**
 * `npm run revision` records the checksums of a new schema revision, for both engines. It never
 * changes a recorded revision, so the tests fail if a definition changes without a new one.
 */
import { Database } from "bun:sqlite";
import { join } from "node:path";
import { sha256 } from "../../src/platform/hash.ts";
import * as postgres from "../../src/store/postgres/schema.ts";
import { install } from "../../src/store/sqlite/migrate.ts";
import {
  checksumOf,
  checksumOfEdges,
  entriesAt,
  storedParts,
} from "../../src/store/sqlite/revisions.ts";
import revisions from "../../src/store/sqlite/schema/revisions.json" with { type: "json" };
import { SCHEMA_REVISION, schemaOf } from "../../src/store/sqlite/version.ts";
import { ORIGINS, UPGRADES } from "../../test/compatibility/origins.ts";

const root = join(import.meta.dir, "../..");
const SQLITE_REVISIONS = join(root, "src/store/sqlite/schema/revisions.json");
const SQLITE_SUMS = join(root, "src/store/sqlite/schema/sums.json");
const POSTGRES_CHECKSUMS = join(root, "test/fixtures/revisions/postgres.json");
const POSTGRES_FUNCTIONS = join(root, "src/store/postgres/schema/functions.json");

/** Returns the entries in which a database differs from a recorded revision. */
export function changesSince(db: Database, revision: number): Record<string, string> {
  const known = new Set(entriesAt(revision).map(({ checksum }) => checksum));
  const entries = storedParts(db)
    .filter(({ name }) => !name.startsWith("sqlite_"))
    .map((part) => [`${part.type} ${part.name}`, checksumOf(part)] as const)
    .concat([["rows dispatch_edges", checksumOfEdges(db)]]);
  return Object.fromEntries(entries.filter(([, checksum]) => !known.has(checksum)));
}

/** Neither the order of statements nor the comments between them are stored, so neither counts. */
export function postgresChecksum(schema: string = postgres.SCHEMA): string {
  const statements = schema.replace(/^(?:--.*)?\n/gm, "").split(/^(?=CREATE )/m);
  return sha256(statements.toSorted().join(""));
}

/** Lists our functions, so that explaining an error does not have to load the whole schema. */
export function postgresFunctions(): Record<"withArguments" | "withoutArguments", string[]> {
  const namesOf = (pattern: RegExp): string[] => postgres.SCHEMA.match(pattern)?.toSorted() ?? [];
  return {
    withArguments: namesOf(/(?<=^CREATE FUNCTION outbox\.)\w+(?=\((?!\)))/gm),
    withoutArguments: namesOf(/(?<=^CREATE FUNCTION outbox\.)\w+(?=\(\))/gm),
  };
}

function write(path: string, value: unknown): Promise<number> {
  return Bun.write(path, `${JSON.stringify(value, null, 2)}\n`);
}

async function recordSqlite(): Promise<void> {
  using fresh = new Database(":memory:");
  install(fresh);
  // The upgrades below read this same list.
  (revisions as object[]).push(changesSince(fresh, revisions.length));
  await write(SQLITE_REVISIONS, revisions);
  const upgraded = ORIGINS.flatMap(([, open]) =>
    UPGRADES.map(([, upgrade]) => {
      using db = open();
      upgrade(db);
      return schemaOf(db)?.sum;
    }),
  );
  await write(SQLITE_SUMS, [...new Set([schemaOf(fresh)?.sum, ...upgraded])]);
}

async function recordPostgres(): Promise<void> {
  const recorded = (await Bun.file(POSTGRES_CHECKSUMS).json()) as object;
  const latest = { [postgres.MIGRATIONS.length]: postgresChecksum() };
  await write(POSTGRES_CHECKSUMS, { ...latest, ...recorded });
  await write(POSTGRES_FUNCTIONS, postgresFunctions());
}

if (import.meta.main) {
  if (revisions.length < SCHEMA_REVISION) await recordSqlite();
  await recordPostgres();
}
