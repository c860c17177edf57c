/** Forced changes of leased messages, and the messages that a bulk retry leaves out. */
import { expect } from "bun:test";
import type { Selection } from "../../../src/store/view.ts";
import { audit, BY, finish, FIRST, RETRY, RETRY_ALL } from "../../fixtures/store/changes.ts";
import { forEachEngine } from "../../support/engines.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { FAILED, only } from "../../support/world.ts";

forEachEngine((open) => {
  rareTest("a filter retries withdrawn messages only if it asks for them", async () => {
    await using world = await open();
    const { store } = world;
    await world.enqueue({ max_attempts: 1 });
    await world.settle(only(await world.claim()), FAILED);
    await world.enqueue({ dedup_key: "k" });
    await store.cancel({ seq: 2 }, BY);
    const later = { dedup_key: "r", on_duplicate: "replace", not_before: 4e9 } as const;
    await world.enqueue(later);
    await world.enqueue(later);
    const searcher = await store.searcher();
    const cases: readonly [Selection, number][] = [
      [{}, 1],
      [{ to: ["seat-1"] }, 1],
      [{ dedupKey: ["k"] }, 0],
      [{ status: ["expired"] }, 0],
      [{ status: ["cancelled"] }, 1],
      [{ status: ["replaced"] }, 1],
      [{ reason: ["replaced"] }, 1],
      [{ reason: ["cancelled"] }, 1],
      [{ status: ["cancelled", "dead_letter"] }, 2],
    ];
    for (const [selection, count] of cases) {
      const dryRun = await finish(store.changeMany({ ...RETRY_ALL, selection, dryRun: true }));
      const preview = await searcher.foresee({ selection, change: RETRY_ALL.change });
      const counts = [dryRun.changed, preview.changed.get("seat-1") ?? 0];
      expect({ selection, counts }).toEqual({ selection, counts: [count, count] });
    }
    await finish(store.changeMany(RETRY_ALL));
    expect(only(await world.claim()).seq).toBe(1);
    expect((await store.retry({ seq: 2 }, RETRY)).outcome).toBe("changed");
  });

  test("a forced bulk retry skips a running message that was replaced", async () => {
    await using world = await open();
    await world.enqueue({ dedup_key: "k" });
    const running = only(await world.claim());
    await world.enqueue({ dedup_key: "k", on_duplicate: "replace" });
    const selection: Selection = { status: ["delivering"] };
    for (const expiresInS of [null, 3600]) {
      const change = { verb: "retry", force: true, gapS: 0, expiresInS } as const;
      const preview = await (await world.store.searcher()).foresee({ selection, change });
      const { changed } = await finish(world.store.changeMany({ ...BY, selection, change }));
      expect([expiresInS, changed, preview.changed.get("seat-1") ?? 0]).toEqual([expiresInS, 0, 0]);
    }
    await world.settle(running);
    expect(only(await world.claim()).seq).toBe(2);
  });

  test.each([
    ["retry", "ID", 1],
    ["retry", "filter", 1],
    ["cancel", "ID", 2],
    ["cancel", "filter", 2],
  ] as const)("a forced %s by %s revokes the lease", async (verb, by, next) => {
    await using world = await open();
    const { store } = world;
    await world.enqueue({ ordering_key: "k" });
    await world.enqueue({ ordering_key: "k" });
    const revoked = only(await world.claim());
    const changes = async (force: boolean): Promise<boolean> => {
      if (by === "ID") return (await store[verb](FIRST, { ...RETRY, force })).outcome === "changed";
      const change = { verb, force, gapS: 0, expiresInS: null };
      const steps = store.changeMany({ ...BY, selection: { status: ["delivering"] }, change });
      return (await finish(steps)).changed === 1;
    };
    expect([await changes(false), await changes(true)]).toEqual([false, true]);
    expect(only(await world.claim())).toMatchObject({ seq: next, attempt: 1 });
    expect((await world.settle(revoked)).result).toBe("lost");
    expect(await audit(world)).toMatchObject([[`dispatch.${verb}`, { forced: true }]]);
    expect(await world.breaches()).toEqual([]);
  });
});
