/** The database itself refuses what the lifecycle does not allow, whoever writes the SQL. */
import { expect } from "bun:test";
import { EDGES, REASONS, STATUSES, type Status } from "../../../src/core/lifecycle.ts";
import { forEachEngine } from "../../support/engines.ts";
import { BY } from "../../fixtures/store/guards.ts";
import { FAILED, only, type World } from "../../support/world.ts";
import { T0 } from "../../support/basics.ts";
import { rareTest, test, testMatrix } from "../../support/matrix.ts";

type Columns = Readonly<Record<string, string | number | null>>;

/** Makes a message with this status. It has had one attempt, and has no live lease. */
async function dispatchThatIs(world: World, status: Status, ackRequired: boolean): Promise<void> {
  const { ack_token } = await world.enqueue({ ack_required: ackRequired });
  const claim = only(await world.claim());
  if (status === "delivered") await world.settle(claim);
  if (status === "pending") await world.settle(claim, FAILED);
  if (status === "dead_letter") await world.settle(claim, { ...FAILED, kind: "rejected" });
  if (status === "acked") await world.store.ack({ seq: 1 }, ack_token ?? "");
  await world.advanceClock(15);
  if (status === "expired") await world.store.cancel({ seq: 1 }, BY);
  expect((await world.row(1)).status).toBe(status);
}

/** Returns the columns of a move, with all that it demands besides its edge. */
function moveTo(status: Status, reason: string): Columns {
  const isClaim = status === "delivering";
  const isGivenBack = /released|config_fault|operator_retry/.test(reason);
  return {
    status,
    reason_code: reason,
    attempt: isClaim ? 2 : Number(!isGivenBack),
    lock_token: isClaim ? "new" : null,
    holder: null,
    source: "operator",
    updated_at: T0 + 15,
  };
}

/** Tries an update, and rolls it back. One that is accepted must add one row of history. */
async function accepts(world: World, columns: Columns): Promise<boolean> {
  const set = Object.entries(columns).map(
    ([name, value]) => `${name} = ${value === null ? "NULL" : `'${value}'`}`,
  );
  await world.sql("BEGIN");
  try {
    await world.sql(`UPDATE dispatch_outbox SET actor = 'tester', ${set.join(", ")}`);
    expect(await world.count("status_transitions WHERE actor = 'tester'")).toBe(1);
    return true;
  } catch (error) {
    if (/dispatch: |constraint/.test(String(error))) return false;
    throw error;
  } finally {
    await world.sql("ROLLBACK");
  }
}

forEachEngine((open) => {
  testMatrix(1, [...STATUSES])(
    "from %s, exactly the transitions of EDGES are accepted",
    async (from) => {
      await using world = await open();
      await dispatchThatIs(world, from, from === "acked");
      const accepted = new Set<string>();
      for (const to of STATUSES)
        for (const reason of REASONS)
          if (await accepts(world, moveTo(to, reason))) accepted.add(`${to} ${reason}`);
      const listed = EDGES.filter((edge) => edge.from === from).map(
        ({ to, reason }) => `${to} ${reason}`,
      );
      // The next test has this edge.
      const needsAck = "pending dispatch.delivered.transport_ok";
      expect(accepted).toEqual(new Set(listed.filter((edge) => edge !== needsAck)));
    },
  );

  test("a success leaves a message pending that needs an acknowledgement", async () => {
    await using world = await open();
    await dispatchThatIs(world, "delivering", true);
    const reason = "dispatch.delivered.transport_ok";
    expect(await accepts(world, moveTo("pending", reason))).toBe(true);
    expect(await accepts(world, moveTo("delivered", reason))).toBe(false);
  });

  rareTest.each(["pending", "delivering", "dead_letter"] as const)(
    "a transition from %s is refused with a wrong attempt, token, time or source",
    async (from) => {
      await using world = await open();
      await dispatchThatIs(world, from, false);
      const { lock_token } = await world.row(1);
      for (const { to, reason } of EDGES.filter((edge) => edge.from === from)) {
        const move = moveTo(to, reason);
        const flaws: Columns[] = [-1, 1].map((by) => ({ attempt: Number(move["attempt"]) + by }));
        flaws.push({ lock_token: to === "delivering" ? lock_token : "new" });
        if (from === "delivering" && (to === "delivering" || to === "expired"))
          flaws.push({ updated_at: T0 + 14 });
        if (reason.endsWith("operator_retry")) flaws.push({ source: "scheduler" });
        for (const flaw of flaws)
          expect(await accepts(world, { ...move, ...flaw }), JSON.stringify([reason, flaw])).toBe(
            false,
          );
      }
    },
  );

  test("the content of a message is written once", async () => {
    await using world = await open();
    await dispatchThatIs(world, "pending", true);
    const move = moveTo("expired", "dispatch.expired.cancelled");
    const text = "a".repeat(32);
    const texts = ["id", "kind", "deliver_to", "dedup_key", "ordering_key", "ack_token"];
    const changes: Columns[] = [{ payload: "{}" }, { created_at: 1 }, { ack_required: 0 }];
    expect(await accepts(world, move)).toBe(true);
    for (const change of [...changes, ...texts.map((name) => ({ [name]: text }))])
      expect(await accepts(world, { ...move, ...change }), JSON.stringify(change)).toBe(false);
  });
});
