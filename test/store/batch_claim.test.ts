/**
 * A claim of many rows at once must choose what as many single claims would. Its starts have one
 * time, so it may order the second claims of destinations with equally many differently.
 */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { claimDue } from "../../src/store/sqlite/claim_due.ts";
import { levelsToSearch } from "../../src/store/sqlite/levels.ts";
import {
  claimOptions,
  countedEntropy,
  enqueueOne,
  handClock,
  memory,
  T0,
} from "../support/basics.ts";
import { orLong } from "../support/long.ts";

const backlog = fc.record({
  messages: fc.array(
    fc.record({
      kind: fc.constantFrom("high", "normal", "low"),
      deliver_to: fc.constantFrom("a", "a", "b", "c", "d"),
      ordering_key: fc.constantFrom(null, null, null, "k"),
    }),
    { minLength: 8, maxLength: 24 },
  ),
  before: fc.nat(4),
  atMost: fc.integer({ min: 2, max: 12 }),
  perDestination: fc.constantFrom(1, 3, 100),
  takesTurns: fc.boolean(),
  isRanked: fc.boolean(),
});
const sharedSlots = { groups: new Map(), except: [] };
const priorities = new Map([
  ["high", "high"],
  ["low", "low"],
] as const);

test.each(["destination", "kind"])("a batch by %s has the order of single claims", async (by) => {
  const property = fc.property(backlog, ({ messages, before, atMost, isRanked, ...limits }) => {
    const claimed = (isBatch: boolean) => {
      using db = memory();
      const deps = { clock: handClock(), entropy: countedEntropy() };
      for (const [at, each] of messages.entries())
        enqueueOne(db, { ...each, not_before: T0 + at / 100 });
      let now = T0 + 1;
      const claim = (count: number, isByKind = false) => {
        const options = claimOptions((now += 0.01), {
          ...limits,
          sharedSlots,
          ...(isRanked && { priorities }),
        });
        const levels = levelsToSearch(db, options).map((level) => ({
          ...level,
          isByKind,
          kinds: level.kinds.length > 0 ? level.kinds : ["high", "normal", "low"],
        }));
        const wanted = { atMost: count, atFirst: count };
        return claimDue(db, options, wanted, deps, levels);
      };
      const earlier = Array.from({ length: before }, () => claim(1)).flat();
      const isByKind = by === "kind";
      const rows = isBatch
        ? claim(atMost, isByKind)
        : Array.from({ length: atMost }, () => claim(1, isByKind)).flat();
      const slots = rows.map(({ kind, deliver_to: to }, at) => [
        isRanked && kind,
        [...earlier, ...rows.slice(0, at)].filter(({ deliver_to }) => deliver_to === to).length,
      ]);
      const firstRound = rows.filter((_, at) => Bun.deepEquals(slots[at], slots[0]));
      return { slots, firstRound: firstRound.map(({ seq }) => seq) };
    };
    expect(claimed(true)).toEqual(claimed(false));
  });
  await fc.assert(property, {
    seed: Number(process.env["TEST_SEED"] ?? 1),
    numRuns: orLong(10, 40),
  });
});
