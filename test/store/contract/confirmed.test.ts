/** A confirmed change by filter leaves a lost message that somebody has retried since its preview. */
import { expect } from "bun:test";
import { apply, type MessageChangeByFilter } from "../../../src/app/operator/operations.ts";
import { preview } from "../../../src/app/operator/preview.ts";
import { forEachEngine } from "../../support/engines.ts";
import { rareTest, testMatrix } from "../../support/matrix.ts";
import { FAILED, OK, only, type World } from "../../support/world.ts";

const PURGE = { verb: "purge", force: false } as const;
const RETRY = { verb: "retry", gapS: 0, expiresInS: null } as const;
const DEAD = { status: ["dead_letter"] } as const;
const OPERATOR = { actor: "other", dryRun: false };

/** Makes the dead letters 1 and 2. */
async function enqueueDead(world: World): Promise<void> {
  const doomed = { max_attempts: 1, tenant_id: "acme", body: { text: "invoice" } };
  await world.enqueueAll([doomed, doomed]);
  for (const claim of await world.claim()) await world.settle(claim, FAILED);
  await world.advanceClock(60);
}

/** Previews a change, and returns the function that confirms it. */
async function ask(world: World, change: MessageChangeByFilter) {
  const by = { actor: "me", clock: world.deps.clock };
  const { operation } = await preview(world.store, change, by);
  return () => apply(world.store, operation, by);
}

const retryFirst = (world: World) =>
  world.store.retry({ seq: 1 }, { ...OPERATOR, expiresInS: null });

async function loseFirstAgain(world: World): Promise<void> {
  await retryFirst(world);
  await world.settle(only(await world.claim()), FAILED);
}

forEachEngine((open) => {
  testMatrix(1, [
    ["a purge", { ...PURGE, filter: DEAD }],
    ["a retry", { ...RETRY, filter: DEAD }],
    ["a retry with a rate", { ...RETRY, gapS: 1, filter: DEAD }],
    ["a purge by text", { ...PURGE, filter: { search: "invoice" } }],
    ["a purge of all", { ...PURGE, filter: {} }],
  ] as const)("%s leaves only the dead letter that died again", async (_, change) => {
    await using world = await open();
    await enqueueDead(world);
    const confirm = await ask(world, change);
    await loseFirstAgain(world);

    expect(await confirm()).toMatchObject({ changed: 1, outdated: { "dead-lettered again": 1 } });
    expect((await world.store.find({ seq: 1 }))?.row.status).toBe("dead_letter");
  });

  testMatrix(0, [-30, -90])("a clock that moves by %d seconds changes nothing", async (stepS) => {
    await using world = await open();
    await world.advanceClock(100);
    await enqueueDead(world);
    const confirm = await ask(world, { ...PURGE, filter: DEAD });
    await world.advanceClock(stepS);
    await loseFirstAgain(world);

    expect(await confirm()).toMatchObject({ changed: 1, outdated: { "dead-lettered again": 1 } });
  });

  rareTest("a purge of finished messages leaves one that was retried and delivered", async () => {
    await using world = await open();
    await enqueueDead(world);
    const confirm = await ask(world, { ...PURGE, filter: {} });
    await retryFirst(world);
    await world.settle(only(await world.claim()), OK);

    expect(await confirm()).toMatchObject({ changed: 1, outdated: { delivered: 1 } });
  });

  rareTest("a purge leaves a cancelled message that was retried and cancelled", async () => {
    await using world = await open();
    await world.enqueueAll([{}, {}]);
    for (const seq of [1, 2]) await world.store.cancel({ seq }, OPERATOR);
    await world.advanceClock(60);
    const confirm = await ask(world, { ...PURGE, filter: { status: ["cancelled"] } });
    await retryFirst(world);
    await world.store.cancel({ seq: 1 }, OPERATOR);

    expect(await confirm()).toMatchObject({ changed: 1, outdated: { "cancelled again": 1 } });
  });

  rareTest("with two statuses, it leaves a retried message and takes one that died", async () => {
    await using world = await open();
    await enqueueDead(world);
    await world.enqueue({ max_attempts: 1 });
    const confirm = await ask(world, { ...PURGE, filter: { status: ["pending", "dead_letter"] } });
    await world.advanceClock(60);
    await world.settle(only(await world.claim()), FAILED);
    await retryFirst(world);

    expect(await confirm()).toMatchObject({ changed: 2, outdated: { pending: 1 } });
  });

  rareTest("a dead letter that only lost its dedup key is still purged", async () => {
    await using world = await open();
    await world.enqueue({ max_attempts: 1, dedup_key: "k" });
    await world.settle(only(await world.claim()), FAILED);
    await world.advanceClock(60);
    const confirm = await ask(world, { ...PURGE, filter: DEAD });
    await world.advanceClock(60);
    await world.enqueue({ dedup_key: "k", on_duplicate: "replace" });

    expect(await confirm()).toMatchObject({ changed: 1 });
  });

  rareTest("the erasure of a tenant still takes a retried message", async () => {
    await using world = await open();
    await enqueueDead(world);
    const confirm = await ask(world, { ...PURGE, filter: { tenantId: ["acme"] } });
    await retryFirst(world);

    expect(await confirm()).toMatchObject({ changed: 2, unfinished: 0 });
  });
});
