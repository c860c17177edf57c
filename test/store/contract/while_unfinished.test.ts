/** `keep_while_unfinished` in the store, and through each engine's SQL interface. */
import { expect } from "bun:test";
import { BY, finish, FIRST, move, RETRY } from "../../fixtures/store/changes.ts";
import { forEachEngine } from "../../support/engines.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { FAILED, OK, only, type World } from "../../support/world.ts";

const SINGLE = { dedup_key: "k", on_duplicate: "keep_while_unfinished" } as const;

/** The short reasons of all messages, separated by spaces. */
async function reasons(world: World): Promise<string> {
  const rows = await world.sql<{ reason_code: string }>(
    "SELECT reason_code FROM dispatch_outbox ORDER BY seq",
  );
  return rows.map(({ reason_code }) => reason_code.split(".")[2]).join(" ");
}

forEachEngine((open, engine) => {
  test("a repeat is a duplicate while the holder waits, runs or awaits a retry", async () => {
    await using world = await open();
    const { id } = await world.enqueue(SINGLE);
    const repeated = async (status: string): Promise<void> =>
      expect(await world.enqueue(SINGLE)).toMatchObject({ outcome: "duplicate", id, status });
    await repeated("pending");
    const claim = only(await world.claim());
    await repeated("delivering");
    await world.settle(claim, FAILED);
    await repeated("pending");

    await world.advanceClock(3_600);
    await world.settle(only(await world.claim()));
    expect(await world.enqueue(SINGLE)).toMatchObject({ outcome: "created", seq: 2 });
    expect(await world.enqueue({ dedup_key: "k" })).toMatchObject({ outcome: "duplicate", seq: 2 });
    expect(await reasons(world)).toBe("transport_ok enqueued");
    expect(await world.breaches()).toEqual([]);
  });

  test("a dead letter and a cancelled message give up the key, and keep their status", async () => {
    await using world = await open();
    await world.enqueue({ dedup_key: "k", max_attempts: 1 });
    await world.settle(only(await world.claim()), FAILED);
    await world.store.cancel(await world.enqueue(SINGLE), BY);
    await world.enqueue(SINGLE);
    expect(await reasons(world)).toBe("max_attempts cancelled enqueued");
  });

  test("a holder that awaits its acknowledgement keeps the key until it gets one", async () => {
    await using world = await open();
    const { id, ack_token } = await world.enqueue({ ...SINGLE, ack_required: true });
    await world.settle(only(await world.claim()));
    expect(await world.enqueue(SINGLE)).toMatchObject({ outcome: "duplicate", status: "pending" });
    await world.store.ack({ id }, ack_token ?? "");
    expect(await world.enqueue(SINGLE)).toMatchObject({ outcome: "created" });
  });

  test.each([false, true])(
    "a pending holder ends once it is past its expiry (awaiting an acknowledgement: %p)",
    async (ack_required) => {
      await using world = await open();
      await world.enqueue({ ...SINGLE, ack_required, expires_at: world.now + 10 });
      if (ack_required) await world.settle(only(await world.claim()));
      await world.advanceClock(9);
      expect(await world.enqueue(SINGLE)).toMatchObject({ outcome: "duplicate" });

      await world.advanceClock(1);
      const { id } = await world.enqueue(SINGLE);
      expect(await world.row(1)).toMatchObject({
        status: "expired",
        reason_summary: `replaced by ${id}`,
      });
      expect(await world.claimSeqs()).toEqual([2]);
      expect(await world.breaches()).toEqual([]);
    },
  );

  test("a holder that runs past its expiry keeps the key", async () => {
    await using world = await open();
    await world.enqueue({ ...SINGLE, expires_at: world.now + 1 });
    const claim = only(await world.claim());
    await world.advanceClock(5);
    expect(await world.enqueue(SINGLE)).toMatchObject({ outcome: "duplicate" });
    await world.settle(claim, OK);
    expect(await world.enqueue(SINGLE)).toMatchObject({ outcome: "created" });
  });

  test("a batch is applied in order", async () => {
    await using world = await open();
    await world.enqueue(SINGLE);
    await world.settle(only(await world.claim()));
    const other = { ...SINGLE, dedup_key: "other" };
    const expired = { ...other, expires_at: 1 };
    const answers = await world.enqueueAll([
      {},
      {},
      SINGLE,
      expired,
      SINGLE,
      expired,
      other,
      other,
    ]);
    expect(answers.map(({ seq }) => seq)).toEqual([2, 3, 4, 5, 4, 6, 7, 7]);
    expect(await reasons(world)).toEndWith("enqueued replaced replaced enqueued");
    expect(await world.enqueue({ dedup_key: "other" })).toMatchObject({ seq: 7 });
    expect(await world.breaches()).toEqual([]);
  });

  rareTest("a window also ends the duplicates, and the older message is still sent", async () => {
    await using world = await open();
    const limited = { ...SINGLE, dedup_window_seconds: 60, ordering_key: "o" };
    await world.enqueue(limited);
    await world.settle(only(await world.claim()));
    const seqs: number[] = [];
    for (const waitS of [0, 59, 1]) {
      await world.advanceClock(waitS);
      seqs.push((await world.enqueue(limited)).seq);
    }
    expect(seqs).toEqual([2, 2, 3]);
    expect(await reasons(world)).toBe("transport_ok enqueued enqueued");
    expect(await world.claimSeqs()).toEqual([2]);
  });

  rareTest("a retried message counts again only if it still holds the key", async () => {
    await using world = await open();
    await world.store.cancel(await world.enqueue(SINGLE), BY);
    await world.store.retry(FIRST, RETRY);
    expect(await world.enqueue(SINGLE)).toMatchObject({ outcome: "duplicate", seq: 1 });

    await world.store.cancel(FIRST, BY);
    await world.enqueue(SINGLE);
    await world.store.retry(FIRST, RETRY);
    expect(await world.enqueue(SINGLE)).toMatchObject({ outcome: "duplicate", seq: 2 });
    expect(await world.claimSeqs()).toEqual([1, 2]);
  });

  rareTest("a moved message holds the key in its new database only", async () => {
    await using from = await open();
    await using into = await open();
    // Both worlds count their IDs from the same start.
    from.deps.entropy.id();
    const { id } = await from.enqueue(SINGLE);
    await finish(move(from, into));
    expect(await into.enqueue(SINGLE)).toMatchObject({ outcome: "duplicate", id });
    expect(await from.enqueue(SINGLE)).toMatchObject({ outcome: "created" });
  });

  test("SQL callers follow the same rules", async () => {
    await using world = await open();
    const enqueue = (key = "'k'", expiresAt = "NULL", mode: string = SINGLE.on_duplicate) =>
      world.sql(
        engine === "sqlite"
          ? `INSERT INTO dispatch_enqueue_dedup (kind, deliver_to, dedup_key, expires_at, on_duplicate)
             VALUES ('k', 'd', ${key}, ${expiresAt}, '${mode}')`
          : `SELECT outbox.enqueue('k', 'd', dedup_key => ${key}, expires_at => ${expiresAt},
               on_duplicate => '${mode}')::text`,
      );

    // The holder is running, and SQLite's view, which reads the real clock, finds it expired.
    await world.enqueue({ dedup_key: "k", expires_at: world.now + 1 });
    const claim = only(await world.claim());
    await world.advanceClock(2);
    await enqueue();
    expect(await reasons(world)).toBe("attempt");

    await world.settle(claim);
    for (const expiresAt of ["1", "1", "NULL", "NULL"]) await enqueue("'k'", expiresAt);
    expect(await reasons(world)).toBe("transport_ok replaced replaced enqueued");

    expect(await enqueue("NULL").catch(String)).toContain("on_duplicate needs a dedup_key");
    expect(await enqueue("'k'", "NULL", "unfinished").catch(String)).toContain(
      "must be keep, keep_while_unfinished or replace",
    );
  });
});
