/** Changing by filter from a program, with what was refused counted. */
import { expect, test } from "bun:test";
import type { MessageFilter } from "../../src/index.ts";
import { output } from "../fixtures/output.ts";
import { type Shop, shop } from "../fixtures/shop.ts";
import { count } from "../support/basics.ts";

/** Six messages: kinds a, b, a, b, a, b; the last two have expired before they are cancelled. */
async function withMessages(): Promise<Shop> {
  using _ = output();
  const { db, outbox } = await shop();
  for (let n = 0; n < 6; n++) {
    const options = {
      deliver_to: `seat-${n}`,
      expires_at: n < 4 ? undefined : 1.5e9,
      dedup_key: `key-${n}`,
    };
    outbox.enqueue(db, n % 2 === 0 ? "a" : "b", {}, options);
  }
  return { db, outbox };
}

test("retry(), cancel() and purge() accept a filter instead of an ID, and return the count", async () => {
  const { db, outbox } = await withMessages();
  expect(await outbox.cancel({ kind: "a", deliver_to: ["seat-0", "seat-1", "seat-2"] })).toEqual({
    changed: 2,
    refused: 0,
  });
  expect(await outbox.cancel({ all: true }, { actor: "me" })).toEqual({ changed: 4, refused: 0 });
  expect(await outbox.cancel({ all: true })).toEqual({ changed: 0, refused: 0 });
  expect(await outbox.retry({ status: "cancelled" }, { dry_run: true })).toEqual({
    changed: 4,
    refused: 2,
  });
  expect(await outbox.retry({ status: "cancelled" }, { not_before: 4e9 })).toEqual({
    changed: 4,
    refused: 2,
  });
  expect(
    (await outbox.list({ status: "pending" })).map(({ next_attempt_at }) => next_attempt_at),
  ).toEqual([4e9, 4e9, 4e9, 4e9]);
  expect(await outbox.retry({ reason: "cancelled" }, { expires_at: 5e9 })).toEqual({
    changed: 2,
    refused: 0,
  });
  expect(await outbox.purge({ all: true })).toEqual({ changed: 0, refused: 0 });
  expect(await outbox.purge({ status: ["pending"], dedup_key: "key-5" })).toEqual({
    changed: 1,
    refused: 0,
  });
  expect((await outbox.list()).map(({ status }) => status)).toEqual(Array(5).fill("pending"));
  const audits = db
    .query<{ action: string; target_id: string | null; actor: string }, []>(
      "SELECT action, target_id, actor FROM admin_events",
    )
    .all();
  expect(audits.map(({ action, target_id, actor }) => [action, target_id, actor])).toEqual([
    ["dispatch.cancel", null, "library"],
    ["dispatch.cancel", null, "me"],
    ["dispatch.retry", null, "library"],
    ["dispatch.retry", null, "library"],
    ["dispatch.purge", null, "library"],
  ]);
});

test("a live row is counted as refused, and purged by force", async () => {
  const { db, outbox } = await withMessages();
  const results: unknown[] = [];
  const mine = async (): Promise<void> => {
    results.push(await outbox.cancel({ kind: "mine" }));
    results.push(await outbox.purge({ status: "delivering" }));
    results.push(await outbox.purge({ status: "delivering" }, { force: true }));
  };
  await outbox.deliver(outbox.enqueue(db, "mine", {}), { mine }, { on_event() {} });
  expect(results).toEqual([
    { changed: 0, refused: 1 },
    { changed: 0, refused: 1 },
    { changed: 1, refused: 0 },
  ]);
});

test.each(["ID", "filter"])(
  "cancel by %s respects a lease after the clock jumps ahead",
  async (by) => {
    const { db, outbox } = await shop();
    let status: string | undefined;
    const k = async (): Promise<void> => {
      db.run("UPDATE dispatch_outbox SET next_attempt_at = next_attempt_at - 3600");
      await (by === "ID" ? outbox.cancel(1) : outbox.cancel({ status: "delivering" }));
      status = (await outbox.get(1))?.status;
    };
    await outbox.deliver(outbox.enqueue(db, "k", {}), { k }, { lease: "10m" });
    expect(status).toBe("delivering");
  },
);

test("the cancel of a running message is counted in the per-minute samples", async () => {
  const { db, outbox } = await shop();
  const samples: number[] = [];
  const k = async (): Promise<void> => {
    samples.push(count(db, "dispatch_samples"));
    await outbox.cancel(1, { force: true });
    samples.push(count(db, "dispatch_samples"));
  };
  await outbox.deliver(outbox.enqueue(db, "k", {}), { k }, { on_event() {} });
  expect(samples).toEqual([0, 1]);
});

test("a filter by variable is a filter, and an id stays an id", async () => {
  const { outbox } = await withMessages();
  const filter: MessageFilter = { dedup_key: ["key-0", "key-0", "none"] };
  expect((await outbox.cancel(filter)).changed).toBe(1);
  expect((await outbox.cancel("2")).outcome).toBe("changed");
  expect((await outbox.get(2))?.status).toBe("expired");
});

test("dead letters are read page by page, the oldest first, without payload and tokens", async () => {
  const { outbox } = await withMessages();
  await outbox.cancel({ all: true });
  const seen: number[] = [];
  for (let after = 0; ;) {
    const rows = await outbox.list({
      status: ["dead_letter", "expired"],
      oldest_first: true,
      after,
      limit: 4,
    });
    if (rows.length === 0) break;
    for (const row of rows)
      expect(Object.keys(row)).not.toContainAnyValues(["payload", "ack_token", "lock_token"]);
    seen.push(...rows.map(({ seq }) => seq));
    after = seen.at(-1) ?? 0;
  }
  expect(seen).toEqual([1, 2, 3, 4, 5, 6]);
});
