import { expect, test } from "bun:test";
import { settleAndClaim } from "../../src/store/sqlite/settle_and_claim.ts";
import { countedEntropy, enqueueOne, handClock, memory, T0 } from "../support/basics.ts";

test("a stale claim that is unblocked in the same transaction gets a free slot like any other", () => {
  const db = memory();
  for (let n = 0; n < 2; n++) enqueueOne(db, { deliver_to: "busy" });
  enqueueOne(db, { deliver_to: "ends", ordering_key: "k", expires_at: T0 + 20 });
  const { seq } = enqueueOne(db, { deliver_to: "crashed", ordering_key: "k" });
  // An operator retried the first message of the key while the second one ran. Then the runner of
  // the second vanished.
  db.run(
    `UPDATE dispatch_outbox SET status = 'delivering', attempt = 1, lock_token = 'x', holder = 'gone 1 1', next_attempt_at = ${T0 + 15},
         reason_code = 'dispatch.delivering.attempt' WHERE seq = ?`,
    [seq],
  );
  const claim = {
    atMost: 2,
    defaultLeaseS: 15,
    kinds: new Map(),
    perDestination: 4,
    inFlight: [],
  };
  const options = {
    holder: "desk 1 1",
    circuit: { failures: 5, cooldownS: 60 },
    dueBy: null,
    settle: [],
    renew: [],
    claim,
  };
  const { taken } = settleAndClaim(db, options, {
    clock: handClock(T0 + 20),
    entropy: countedEntropy(),
  });
  expect(taken.map(({ deliver_to }) => deliver_to)).toEqual(["ends", "busy", "crashed"]);
});
