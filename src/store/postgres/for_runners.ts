/** The part of the store for runners, over PostgreSQL. */
import type { Entering } from "../delivery.ts";
import type { StoreDeps } from "../entry.ts";
import { STARTS } from "../runners.ts";
import { WEEK_S } from "../samples.ts";
import type { ForRunners } from "../store.ts";
import type { Client } from "./connection/client.ts";
import { enqueueClaimed } from "./deliver_now.ts";
import { unlessLocked } from "./locked_outcomes.ts";
import { beginNotice, endNotice, noticeTopics } from "./notices.ts";
import type { Queries } from "./queries.ts";
import { FOLD_EVERY, Retention } from "./retention.ts";
import { Claimant } from "./settle_and_claim.ts";

/** An idle runner makes a pass this often, so that other hosts see that it lives. */
const SIGN_OF_LIFE_MS = 30_000;

/** The unanswered calls to each address. They outlive a store, which is closed after an error. */
const UNANSWERED = new Map<string, Set<string>>();

export function forRunners(db: Client, { clock, entropy }: StoreDeps): ForRunners {
  const unanswered = UNANSWERED.get(db.address) ?? new Set<string>();
  UNANSWERED.set(db.address, unanswered);
  const claimant = new Claimant(db, entropy, unanswered);
  const retention = new Retention(db);
  /** When the latest pass began, on the monotonic clock; null if there was none. */
  let passedMs: number | null = null;
  let snapshot: string | null = null;
  return {
    settleAndClaim: async (terms) => {
      await retention.foldIfDue();
      passedMs = clock.monotonicMs();
      const passed = await unlessLocked(db, terms.settle, () => claimant.settleAndClaim(terms));
      retention.noteTaken(passed.taken.length);
      if (terms.enter?.once === true && passed.taken.length === 0 && !passed.outdated)
        await recordIdleRun(db, terms.holder, terms.enter);
      return passed;
    },
    enqueueClaimed: async (request, terms) => {
      const enqueued = await enqueueClaimed(db, request, terms, entropy);
      // Where no runner works, one of many such processes folds for all of them.
      if (enqueued.answer.seq % FOLD_EVERY === 0) retention.noteTaken(FOLD_EVERY);
      return enqueued;
    },
    sweep: (kept, isAlive) => retention.sweep(kept, isAlive),
    leave: (holder) => leave(db, holder),
    nextInMs: async () => {
      if (claimant.hasMore) return 0;
      const seconds = await db.value<number | null>(`SELECT outbox.next_in_s($since::float8)`, {
        since: claimant.claimedAt,
      });
      return seconds === null ? null : Math.max(0, seconds * 1_000);
    },
    // The snapshot changes whenever a transaction ends that wrote anything on the server.
    changed: async () => {
      const before = snapshot;
      snapshot = await db.value<string>(`SELECT pg_current_snapshot()::text`);
      const isSilent = passedMs !== null && clock.monotonicMs() - passedMs >= SIGN_OF_LIFE_MS;
      return snapshot !== before || isSilent;
    },
    dueKinds: ({ except, dueBy }) =>
      db.value(`SELECT outbox.due_kinds($except::text[], $dueBy::float8)`, { except, dueBy }),
    beginNotice: (topic, text) => beginNotice(db, topic, text),
    endNotice: (topic) => endNotice(db, topic),
    noticeTopics: (prefix) => noticeTopics(db, prefix),
  };
}

/** Records a `run --once` that found nothing due. `enter_runner` records only one in ten minutes. */
async function recordIdleRun(
  db: Queries,
  holder: string,
  { version, path }: Entering,
): Promise<void> {
  await db.run(
    `WITH added AS (
       INSERT INTO outbox.dispatch_runners (holder, once, since, seen_at, version, path)
       SELECT $holder::text, 1, now, now, $version::text, $path::text FROM outbox.clock() now
       ON CONFLICT (holder) DO NOTHING RETURNING id)
     DELETE FROM outbox.dispatch_runners WHERE id IN (
       SELECT id FROM outbox.dispatch_runners
       WHERE once = 1 AND claimed = 0 AND EXISTS (SELECT FROM added) AND id NOT IN (
         SELECT id FROM outbox.dispatch_runners WHERE once = 1 ORDER BY id DESC LIMIT ${STARTS - 1})
       FOR UPDATE SKIP LOCKED)`,
    { holder, version, path },
  );
}

/** Records the end of a `run`, and deletes the records of those that ended before. */
async function leave(db: Queries, holder: string): Promise<void> {
  await db.run(
    `WITH ended AS (
       UPDATE outbox.dispatch_runners SET ended_at = outbox.clock()
       WHERE holder = $holder AND once = 0 RETURNING id
     ), awake AS (DELETE FROM outbox.dispatch_sleepers WHERE holder = $holder)
     DELETE FROM outbox.dispatch_runners
     WHERE (ended_at < outbox.clock() - ${WEEK_S} OR ended_at >= outbox.clock())
       AND holder <> $holder AND EXISTS (SELECT FROM ended)`,
    { holder },
  );
}
