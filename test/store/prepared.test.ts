/** The statements of a claim are compiled once. Compiling one costs as much as ten claims. */
import { expect, test } from "bun:test";
import { DatabaseSync } from "node:sqlite";
import { checkRequest } from "../../src/core/request.ts";
import { sqliteHandle } from "../../src/library/handle.ts";
import { hostEntropy } from "../../src/platform/host.ts";
import { type ClaimNextOptions, claimThis, refusalOf } from "../../src/store/sqlite/claim.ts";
import { claimDue } from "../../src/store/sqlite/claim_due.ts";
import { endNext } from "../../src/store/sqlite/overdue.ts";
import type { Handle } from "../../src/store/sqlite/driver.ts";
import { enqueue } from "../../src/store/sqlite/enqueue.ts";
import { install } from "../../src/store/sqlite/migrate.ts";
import { probeFor } from "../../src/store/sqlite/probes.ts";
import { T0, claimOptions, handClock } from "../support/basics.ts";

const limits = claimOptions(T0, { routeLimits: new Map([["ping", { perDestination: 9 }]]) });
const claiming = (otherwise: Partial<ClaimNextOptions>) => (db: Handle) =>
  claimDue(
    db,
    claimOptions(T0, otherwise),
    { atMost: 2, atFirst: 2 },
    { clock: handClock(), entropy: hostEntropy },
  );
const CLAIMS: Record<string, (db: Handle, seq: number) => unknown> = {
  "a claim by due time": claiming({}),
  "a claim in turns": claiming({ takesTurns: true }),
  "a claim with priorities": claiming({ priorities: new Map([["ping", "high"]]) }),
  "a claim with a route's pace": claiming({ routeLimits: new Map([["ping", { paceS: 0 }]]) }),
  "a claim by kind": claiming(limits),
  probeFor: (db, seq) => probeFor(db, { seq, is_fragile: 0, is_probe: 1 }, limits),
  claimThis: (db, seq) => claimThis(db, seq, limits, hostEntropy.token()),
  refusalOf: (db, seq) => refusalOf(db, seq, limits),
  endNext: (db) => endNext(db, limits),
  "endNext for a worker": (db) => endNext(db, limits, { among: "own kinds" }),
  "endNext for other workers": (db) =>
    endNext(db, limits, { among: "kinds of handlers", forS: 60 }),
};

test.each(Object.entries(CLAIMS))("%s compiles nothing on its second call", (_, claim) => {
  using connection = new DatabaseSync(":memory:");
  const db = sqliteHandle(connection) as Handle;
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
