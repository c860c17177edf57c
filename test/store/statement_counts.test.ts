/** Which statements a batch and an idle pass prepare. Their speed depends on that. */
import type { Database } from "bun:sqlite";
import { expect, spyOn, test } from "bun:test";
import type { EnqueueRequest } from "../../src/core/request.ts";
import { enqueueAll } from "../../src/store/sqlite/enqueue.ts";
import { settleAndClaim } from "../../src/store/sqlite/settle_and_claim.ts";
import { count, countedEntropy, handClock, memory, row, T0 } from "../support/basics.ts";
import { claiming, request } from "../support/world.ts";

const deps = () => ({ clock: handClock(), entropy: countedEntropy() });

function statementsOf(db: Database, work: () => unknown): string[] {
  using query = spyOn(db, "query");
  work();
  return query.mock.calls.map(([sql]) => sql.trim());
}

const FAN_OUTS: Record<string, (n: number) => Partial<EnqueueRequest>> = {
  "nothing of their own": () => ({}),
  "new dedup keys": (n) => ({ dedup_key: `k${n}` }),
  "new keys that would replace": (n) => ({ dedup_key: `k${n}`, on_duplicate: "replace" }),
  "new keys with a window": (n) => ({ dedup_key: `k${n}`, dedup_window_seconds: 60 }),
  tenants: (n) => ({ tenant_id: `t${n}`, user_id: `u${n}`, deliver_to: `d${n}` }),
  "times in whole seconds": (n) => ({ not_before: T0 + n }),
  "times with any fraction": (n) => ({ not_before: T0 + n / 7, expires_at: T0 + 99 + n / 7 }),
  "limits and acknowledgements": (n) => ({ max_attempts: n + 1, ack_required: n % 2 === 0 }),
};

test.each(Object.entries(FAN_OUTS))("100 messages with %s share one INSERT", (_, own) => {
  using db = memory();
  const requests = Array.from({ length: 100 }, (__, n) => request(own(n)));
  const statements = statementsOf(db, () => enqueueAll(db, requests, deps()));
  expect(statements.filter((sql) => sql.startsWith("INSERT"))).toHaveLength(1);
  expect(count(db, "dispatch_outbox")).toBe(100);
});

test("a batch that is enqueued again looks up each key once", () => {
  using db = memory();
  const requests = ["a", "b", "c"].map((dedup_key) => request({ dedup_key }));
  enqueueAll(db, requests, deps());
  expect(statementsOf(db, () => enqueueAll(db, requests, deps()))).toHaveLength(3);
});

test("a replacement whose key has no holder still replaces a former holder", () => {
  using db = memory();
  const first = deps();
  const later = { ...first, clock: handClock(T0 + 10) };
  enqueueAll(db, [request({ dedup_key: "k" })], first);
  enqueueAll(db, [request({ dedup_key: "k", dedup_window_seconds: 1 })], later);
  db.run("DELETE FROM dispatch_outbox WHERE seq = 2");
  enqueueAll(db, [request(), request({ dedup_key: "k", on_duplicate: "replace" })], later);
  expect(row(db, 1).reason_code).toBe("dispatch.expired.replaced");
});

test("an idle pass prepares no write and no search", () => {
  using db = memory();
  enqueueAll(db, [request({ not_before: T0 + 60, expires_at: T0 + 120 })], deps());
  const statements = statementsOf(db, () => settleAndClaim(db, claiming(), deps()));
  expect(statements.length).toBeGreaterThan(0);
  expect(statements.filter((sql) => !sql.startsWith("SELECT"))).toEqual([]);
});
