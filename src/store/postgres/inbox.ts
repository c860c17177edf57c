/** The inbox of a consumer on PostgreSQL. Processes on several hosts may share it. */
import type { Standing } from "../../core/clock.ts";
import type { MessageRef } from "../../core/dispatch.ts";
import type { StoreDeps } from "../entry.ts";
import type { Begun, Inbox, InboxClaim } from "../inbox.ts";
import { askAgainIfCut } from "./connection/ask_again.ts";
import type { Client } from "./connection/client.ts";
import type { ProducerGuard } from "./producer_guard.ts";
import type { Queries } from "./queries.ts";

export function createInbox(client: Client, { entropy }: StoreDeps): Inbox {
  return {
    begin: async (consumer, ref, { holder, standing }) => {
      const id = await idOf(client, ref);
      if (id === null) return null;
      const claim = { consumer, dispatch_id: id, token: entropy.token() };
      return askAgainIfCut(async () => {
        const first = await begin(client, claim, { holder, other: null, standing: "alive" });
        if (first.outcome !== "held") return first;
        const other = first.holder;
        return begin(client, claim, { holder, other, standing: standing(other) });
      });
    },
    complete: (claim) => askAgainIfCut((isRepeat) => complete(client, claim, isRepeat)),
    abandon: (claim) => askAgainIfCut(() => abandon(client, claim)),
    now: () => client.now(),
    close: () => void client.close(),
  };
}

/**
 * Records a message as handled, in the application's transaction. Returns false if the consumer has
 * already handled it. The result travels as text, the only type that all clients return alike.
 */
export async function recordHandled(
  db: Queries,
  guard: ProducerGuard,
  consumer: string,
  id: string,
): Promise<boolean> {
  const sql = `SELECT ${guard.around(`outbox.try_handled($id, $consumer)::text`)}`;
  return guard.check(await db.value(sql, { id, consumer })) === "true";
}

interface BeginOptions {
  readonly holder: string;
  /** The holder that the first try found, and whether its process lives. */
  readonly other: string | null;
  readonly standing: Standing;
}

/**
 * Begins the work, or takes it over from `other`. The INSERT locks an entry that is in its way, so
 * the SELECT finds that entry unchanged.
 */
function begin(client: Client, claim: InboxClaim, options: BeginOptions): Promise<Begun> {
  return client.write<Begun>(async (db) => {
    const written = await db.run(
      `INSERT INTO outbox.dispatch_inbox AS i (consumer, dispatch_id, begun_at, holder, token)
       VALUES ($consumer, $dispatch_id, outbox.clock(), $holder, $token)
       ON CONFLICT (consumer, dispatch_id) DO UPDATE
       SET begun_at = excluded.begun_at, holder = excluded.holder, token = excluded.token
       WHERE i.token = $token OR (i.holder = $other
         AND ($standing = 'gone' OR ($standing = 'unknown' AND outbox.may_take_over(i.begun_at))))`,
      { ...claim, ...options },
    );
    if (written === 1) return { outcome: "begun", claim };

    return db.value(
      `SELECT CASE WHEN done_at IS NULL
         THEN json_build_object('outcome', 'held', 'holder', holder, 'begun_at', begun_at)
         ELSE json_build_object('outcome', 'duplicate', 'done_at', done_at) END
       FROM outbox.dispatch_inbox
       WHERE consumer = $consumer AND dispatch_id = $dispatch_id`,
      { ...claim },
    );
  });
}

/** A repeat also accepts work that is done, because the first try may have recorded that. */
async function complete(
  db: Queries,
  claim: InboxClaim,
  isRepeat: boolean,
): Promise<"completed" | "lost"> {
  const changed = await db.run(
    `UPDATE outbox.dispatch_inbox
     SET done_at = coalesce(done_at, outbox.clock()), holder = NULL, token = NULL
     WHERE consumer = $consumer AND dispatch_id = $dispatch_id
       AND (token = $token OR ($is_repeat::boolean AND done_at IS NOT NULL))`,
    { ...claim, is_repeat: isRepeat },
  );
  return changed === 1 ? "completed" : "lost";
}

async function abandon(db: Queries, claim: InboxClaim): Promise<"abandoned" | "lost"> {
  const deleted = await db.run(
    `DELETE FROM outbox.dispatch_inbox
     WHERE consumer = $consumer AND dispatch_id = $dispatch_id AND token = $token`,
    { ...claim },
  );
  return deleted === 1 ? "abandoned" : "lost";
}

/** The id of a message. A number is looked up; null if there is no such message. */
async function idOf(db: Queries, ref: MessageRef): Promise<string | null> {
  if ("id" in ref) return ref.id;
  return db.value(`SELECT (SELECT id FROM outbox.dispatch_outbox WHERE seq = $seq::bigint)`, {
    seq: ref.seq,
  });
}
