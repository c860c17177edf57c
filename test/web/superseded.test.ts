/** The dialog of a retry has the warning that the CLI prints. */
import { expect, test } from "bun:test";
import { preview } from "../../src/app/operator/preview.ts";
import { notesOf } from "../../src/web/preview.ts";
import { BY } from "../fixtures/store/changes.ts";
import { T0 } from "../support/basics.ts";
import { forEachEngine } from "../support/engines.ts";
import { FAILED } from "../support/world.ts";

forEachEngine((open) => {
  // The share of dead letters decides which index is read.
  test.each([0, 400])("a preview counts superseded messages beside %d others", async (length) => {
    await using world = await open();
    for (const dedup_key of ["old", "current"]) await world.enqueue({ dedup_key, max_attempts: 1 });
    await world.enqueue({ dedup_key: "late", max_attempts: 1, expires_at: T0 + 5 });
    for (const claim of await world.claim({ perDestination: 3 })) await world.settle(claim, FAILED);
    for (const dedup_key of ["old", "late"])
      await world.enqueue({ dedup_key, on_duplicate: "replace" });
    await world.enqueueAll(Array.from({ length }, () => ({})));
    await world.advanceClock(10);
    const retry = { verb: "retry", gapS: 0, expiresInS: null } as const;
    for (const [which, subject] of [
      [{ filter: {} }, "2 messages would be skipped: they are"],
      [{ filter: {}, gapS: 1 }, "2 messages would be skipped: they are"],
      [{ filter: { dedupKey: ["old", "current"] } }, "1 message would be skipped: it is"],
      [{ filter: {}, force: true }, "1 message was"],
      [{ filter: {}, force: true, gapS: 1 }, "1 message was"],
      [{ filter: {}, force: true, expiresInS: 60 }, "2 messages were"],
      [{ refs: [{ seq: 1 }, { seq: 2 }] }, "1 message was"],
    ] as const) {
      const effect = await preview(
        world.store,
        { ...retry, ...which },
        { ...BY, clock: world.deps.clock },
      );
      expect(notesOf(effect, [], T0).join()).toContain(`${subject} superseded`);
    }
  });
});
