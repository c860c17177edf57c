/** A runner adds messages for a tenant, such as fallback copies, while that tenant is purged. */
import { expect, test } from "bun:test";
import { apply } from "../../../src/app/operator/operations.ts";
import { Cron, own } from "../../fixtures/store/cron.ts";
import { forEachEngine } from "../../support/engines.ts";

forEachEngine((open) => {
  test("a purge by tenant and kind reports what has arrived meanwhile, even if it has ended", async () => {
    await using world = await open();
    const deliverOne = async () => {
      await world.enqueue({ tenant_id: "acme" });
      await new Cron(world, own("send")).run();
    };
    await deliverOne();
    const changeMany: typeof world.store.changeMany = (options) => {
      const batches = world.store.changeMany(options);
      return {
        async next() {
          const step = await batches.next();
          if (options.dryRun || !step.done) return step;
          await deliverOne();
          await world.enqueueAll([{ tenant_id: "acme" }, { tenant_id: "other" }]);
          return step;
        },
      };
    };
    const filter = { tenantId: ["acme"], kind: ["ping"] };
    const purge = { verb: "purge", force: false, filter } as const;
    const options = { actor: "me", clock: world.deps.clock };
    const result = await apply({ ...world.store, changeMany }, purge, options);
    expect(result).toMatchObject({ changed: 1, unfinished: 2 });
  });
});
