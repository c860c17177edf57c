/** The filters `failing` and `scheduled`, what a retry does with them, and rescheduling. */
import { expect } from "bun:test";
import type { Outcome } from "../../../src/core/dispatch.ts";
import type { EnqueueRequest } from "../../../src/core/request.ts";
import type { ChangeManyOptions } from "../../../src/store/operations.ts";
import type { Selection } from "../../../src/store/view.ts";
import { audit, FIRST, finish, RETRY, RETRY_ALL } from "../../fixtures/store/changes.ts";
import { forEachEngine } from "../../support/engines.ts";
import { times } from "../../fixtures/store/guards.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { FAILED, OK, only, type World } from "../../support/world.ts";

const OPENS = { circuit: { failures: 1, cooldownS: 60 } };
const LIMITED: Outcome = { ...FAILED, throttled: true, retryAfterMs: 5_000 };
const RELEASED: Outcome = { kind: "released", error: "the runner stopped", exhausted: false };
const FAULT: Outcome = { kind: "fault", error: "no such command" };
const DAY_S = 86_400;

type Retry = Extract<ChangeManyOptions["change"], { verb: "retry" }>;

function retry(world: World, selection: Selection, how: Partial<Retry> = {}, dryRun = false) {
  const change = { verb: "retry", gapS: 0, expiresInS: null, ...how } as const;
  return finish(world.store.changeMany({ ...RETRY_ALL, selection, change, dryRun }));
}

/** Enqueues a message, and fails its attempt so that the circuit of its destination opens. */
async function openCircuit(world: World, request: Partial<EnqueueRequest> = {}): Promise<void> {
  await world.enqueue(request);
  await world.settle(only(await world.claim()), FAILED, OPENS);
}

async function circuits(world: World): Promise<string[]> {
  return (await world.store.circuits()).map(({ deliver_to }) => deliver_to).toSorted();
}

interface Case {
  readonly request?: Partial<EnqueueRequest>;
  /** A day passes between two attempts. */
  readonly attempts?: readonly Outcome[];
  readonly then?: (world: World) => Promise<unknown>;
  /** Which filter selects it with a closed circuit, and with an open one. */
  readonly is: readonly [closed: string, open: string];
}

const ACK = { ack_required: true };
const CASES: Readonly<Record<string, Case>> = {
  "is due": { is: ["", "failing"] },
  "is due later": { request: { not_before: 4e9 }, is: ["scheduled", "scheduled"] },
  "has reached its scheduled time": {
    then: async (world) => {
      await world.store.retry(FIRST, { ...RETRY, dueInS: 10 });
      await world.advanceClock(10);
    },
    is: ["", "failing"],
  },
  "has failed": { attempts: [FAILED], is: ["failing", "failing"] },
  "was rate limited without using an attempt": { attempts: [LIMITED], is: ["failing", "failing"] },
  "could not start": { attempts: [FAULT], is: ["failing", "failing"] },
  "was given back untried": { attempts: [RELEASED], is: ["", "failing"] },
  "was given back after an operator's retry": {
    attempts: [FAILED],
    then: async (world) => {
      await retry(world, { status: ["pending"] });
      await world.settle(only(await world.claim()), RELEASED);
    },
    is: ["", "failing"],
  },
  "was given back after a failure": { attempts: [FAILED, RELEASED], is: ["failing", "failing"] },
  "awaits an ack": { request: ACK, attempts: [OK], is: ["", ""] },
  "awaits an ack and is due again": {
    request: ACK,
    attempts: [OK],
    then: (world) => world.advanceClock(DAY_S),
    is: ["", ""],
  },
  "awaits an ack and was given back": { request: ACK, attempts: [OK, RELEASED], is: ["", ""] },
  "failed when it was resent": { request: ACK, attempts: [OK, FAILED], is: ["failing", "failing"] },
  "was rescheduled after a failure": {
    attempts: [FAILED],
    then: (world) => retry(world, { failing: true }, { dueInS: 60 }),
    is: ["scheduled", "scheduled"],
  },
  "was retried and keeps its error": {
    attempts: [FAILED],
    then: (world) => retry(world, { status: ["pending"] }),
    is: ["", "failing"],
  },
  "is being sent": { then: (world) => world.claim(), is: ["", ""] },
  "was dead-lettered": { request: { max_attempts: 1 }, attempts: [FAILED], is: ["", ""] },
};

forEachEngine((open) => {
  rareTest.each(Object.entries(CASES))("the filter of a message that %s", async (_, given) => {
    await using world = await open();
    await world.enqueue(given.request);
    for (const outcome of given.attempts ?? []) {
      await world.advanceClock(DAY_S);
      await world.settle(only(await world.claim()), outcome);
    }
    await given.then?.(world);
    const filterOfFirst = async (): Promise<string> => {
      let names = "";
      for (const name of ["failing", "scheduled"]) {
        const page = { selection: { [name]: true }, limit: 0, oldestFirst: true, after: null };
        if ((await world.store.list(page))[0]?.seq === 1) names += name;
      }
      return names;
    };
    const closed = await filterOfFirst();
    await world.sql(`DELETE FROM dispatch_destinations`);
    const [column, key] = world.engine === "postgres" ? [", to_key", ", 'seat-1'"] : ["", ""];
    await world.sql(
      `INSERT INTO dispatch_destinations (deliver_to, failures, failed_at, opened_at, open_until${column})
       VALUES ('seat-1', 5, 1, 1, 2${key})`,
    );
    expect([closed, await filterOfFirst()]).toEqual([...given.is]);
  });

  test("a retry resets only the circuits of the messages that it has changed", async () => {
    await using world = await open();
    await openCircuit(world);
    await openCircuit(world, { deliver_to: "refused", expires_at: world.now + 10 });
    await openCircuit(world, { deliver_to: "unselected", kind: "other" });
    await world.enqueueAll([{}, { not_before: 4e9 }]);
    await world.advanceClock(20);
    const selection = { failing: true, kind: ["ping"] } as const;
    const result = { changed: 2, early: 0, refused: { past_expiry: 1 } };
    expect(await retry(world, selection, {}, true)).toMatchObject(result);
    expect(await circuits(world)).toEqual(["refused", "seat-1", "unselected"]);
    expect(await retry(world, selection)).toMatchObject(result);
    expect(await circuits(world)).toEqual(["refused", "unselected"]);
    expect(await audit(world)).toMatchObject([
      ["dispatch.retry", { filter: selection, changed: 2 }],
      ["dispatch.resume", { deliver_to: "seat-1", circuit_closed: true }],
    ]);
    const claimed = await world.claim({ kinds: new Map([["ping", 15]]), defaultLeaseS: null });
    const sent = claimed.filter(({ status }) => status === "delivering");
    expect(sent.map(({ seq }) => seq)).toEqual([1, 4]);
  });

  test("a retry by another filter leaves the circuit open", async () => {
    await using world = await open();
    await openCircuit(world);
    expect(await retry(world, { status: ["pending"] })).toMatchObject({ changed: 1 });
    expect(await circuits(world)).toEqual(["seat-1"]);
  });

  test("a retry ends a rate limit pause", async () => {
    await using world = await open();
    await world.enqueueAll([{}, {}]);
    await world.settle(only(await world.claim({ atMost: 1 })), LIMITED);
    expect(await world.claim()).toEqual([]);
    await retry(world, { failing: true });
    expect(await world.claimSeqs()).toEqual([1, 2]);
  });

  rareTest("the circuit stays open until the last batch, so that every batch matches", async () => {
    await using world = await open();
    await openCircuit(world);
    await world.enqueueAll(times(1_100, () => ({})));
    const change = { verb: "retry", gapS: 1, expiresInS: null } as const;
    const many = world.store.changeMany({ ...RETRY_ALL, selection: { failing: true }, change });
    expect(await many.next()).toMatchObject({ done: false });
    expect(await circuits(world)).toEqual(["seat-1"]);
    expect(await finish(many)).toMatchObject({ changed: 1_101 });
    expect(await world.claimSeqs()).toEqual([1]);
  });

  test("rescheduling neither probes nor resets a circuit", async () => {
    await using world = await open();
    await openCircuit(world);
    await world.enqueue();
    const before = await world.store.circuits();
    await world.store.retry(FIRST, { ...RETRY, notBefore: world.now + 5 });
    expect(await retry(world, { failing: true }, { dueInS: 7 })).toMatchObject({ changed: 1 });
    const rows = [await world.row(1), await world.row(2)];
    expect(rows.map((row) => row.next_attempt_at - world.now)).toEqual([5, 7]);
    expect(await world.store.circuits()).toEqual(before);
    expect(await world.breaches()).toEqual([]);
  });

  test("a retry counts the scheduled messages that it makes due before their time", async () => {
    await using world = await open();
    await openCircuit(world);
    await world.enqueueAll([{}, ...[100, 200].map((s) => ({ not_before: world.now + s }))]);
    const selection = { dueBefore: world.now + 1_000 };
    const searcher = await world.store.searcher();
    expect(await searcher.foresee({ ...RETRY_ALL, selection })).toMatchObject({ early: 2 });
    for (const [dueInS, early] of [
      [0, 2],
      [150, 1],
      [200, 0],
    ] as const) {
      expect(await retry(world, selection, { dueInS }, true)).toMatchObject({ changed: 4, early });
      const outcome = await world.store.retry({ seq: 4 }, { ...RETRY, dueInS, dryRun: true });
      expect("sent_early" in outcome).toBe(early > 0);
    }
    expect(await retry(world, { scheduled: true })).toMatchObject({ changed: 2, early: 2 });
  });
});
