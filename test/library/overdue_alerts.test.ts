/** The overdue alert of a job whose kind belongs to an application's handler. */
import { describe, expect, setDefaultTimeout } from "bun:test";
import { application, ENGINES, until } from "../fixtures/library.ts";
import { rareTest } from "../support/matrix.ts";

setDefaultTimeout(60_000);

const ALERT = { dedup_key: "exec:0123456789abcdef:overdue" };

describe.each(ENGINES)("%s", (engine) => {
  rareTest("a change by filter skips an armed alert, and its ID reaches it", async () => {
    await using app = await application(engine);
    const outbox = app.outbox({ note: {} });
    const { id } = await outbox.enqueue(app.db, "note", {}, { ...ALERT, delay: "1h" });

    expect(await outbox.cancel({ kind: "note" })).toEqual({ changed: 0, refused: 0, skipped: 1 });
    await outbox.cancel(id);
    expect(await outbox.get(id)).toMatchObject({ reason_code: "dispatch.expired.cancelled" });
  });

  rareTest.each([
    ["postpones it after a gap", 3_600, ["marker"]],
    ["sends it after a restart", 0, ["alert", "marker"]],
  ])("a worker %s", async (_, gapS, expected) => {
    await using app = await application(engine);
    const outbox = app.outbox({ note: {} });
    const handled: string[] = [];
    const workUntil = async (name: string): Promise<void> => {
      await outbox.enqueue(app.db, "note", { name });
      const worker = outbox.work({ note: ({ body }) => void handled.push(body.name) });
      await until(() => handled.includes(name));
      await worker.stop();
    };

    await workUntil("evening");
    const table = (name: string): string => `${app.schema ?? "main"}.${name}`;
    await app.sql(`UPDATE ${table("dispatch_runners")} SET ended_at = ended_at - ${gapS}`);
    await outbox.enqueue(app.db, "note", { name: "alert", overdue_s: 7_200 }, ALERT);
    await workUntil("marker");
    expect(handled.slice(1).toSorted()).toEqual(expected);
  });
});
