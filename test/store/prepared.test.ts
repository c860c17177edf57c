/** The statements of a claim are compiled once. Compiling one costs as much as ten claims. */
import { expect, test } from "bun:test";
import { DatabaseSync } from "node:sqlite";
import { checkRequest } from "../../src/core/request.ts";
import { handleOf } from "../../src/library/handle.ts";
import { hostEntropy } from "../../src/platform/host.ts";
import { claimNext, claimThis, endNext, refusalOf } from "../../src/store/sqlite/claim.ts";
import { claimBatch } from "../../src/store/sqlite/claim_batch.ts";
import { claimerByKind } from "../../src/store/sqlite/claim_by_kind.ts";
import type { Handle } from "../../src/store/sqlite/driver.ts";
import { enqueue } from "../../src/store/sqlite/enqueue.ts";
import { kindsToSearch } from "../../src/store/sqlite/kinds.ts";
import { install } from "../../src/store/sqlite/migrate.ts";
import { T0, claimOptions } from "../fixtures/world.ts";

const limits = claimOptions(T0, { routeLimits: new Map([["ping", { perDestination: 9 }]]) });
const CLAIMS: Record<string, (db: Handle, seq: number) => unknown> = {
  claimNext: (db) => claimNext(db, limits, hostEntropy.token()),
  claimThis: (db, seq) => claimThis(db, seq, limits, hostEntropy.token()),
  claimBatch: (db) => claimBatch(db, "seat", 2, limits, hostEntropy),
  claimerByKind: (db) => claimerByKind(["ping"], 1)(db, limits, hostEntropy.token()),
  kindsToSearch: (db) => kindsToSearch(db, limits, T0),
  refusalOf: (db, seq) => refusalOf(db, seq, limits),
  endNext: (db) => endNext(db, limits),
};

test.each(Object.entries(CLAIMS))("%s compiles nothing on its second call", (_, claim) => {
  using connection = new DatabaseSync(":memory:");
  const db = handleOf(connection);
  install(db);
  // SQLite calls the authorizer only while it compiles.
  let calls = 0;
  connection.setAuthorizer(() => ((calls += 1), 0));
  const compiles = (): boolean => {
    const { seq } = enqueue(
      db,
      checkRequest({ kind: "ping", deliver_to: "seat" }),
      T0,
      hostEntropy,
    );
    calls = 0;
    claim(db, seq);
    return calls > 0;
  };
  expect([compiles(), compiles()]).toEqual([true, false]);
});
