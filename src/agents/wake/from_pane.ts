/** Reads the limit in a seat's pane, for `revive --from-pane`. */
import type { Answer } from "../../core/dispatch.ts";
import { OutboxError } from "../../core/errors.ts";
import { type AgentStop, REVIVAL_KIND } from "../../core/revival.ts";
import { policyFor, type Settings } from "../../settings/settings.ts";
import { Pane } from "../tmux/pane.ts";
import { ONLY_A_SHELL } from "../tmux/receiver.ts";
import type { Context } from "../../app/context.ts";
import { databaseOf } from "../../app/database/databases.ts";
import { limitOf, namesSameTime, progressSince, STALE_S } from "../watch/limits.ts";
import { isOpen, latestIn, recordEnd, recordPing } from "../watch/pane_record.ts";
import { checksumOf, keyAfter } from "../watch/pings.ts";
import { resetOf } from "../watch/timing.ts";

export interface LimitInPane {
  readonly limit: AgentStop;
  /**
   * How many seconds ago the limit reset: negative if the reset is ahead, and 0 if it was more than
   * `STALE_S` ago. `revive` counts it into the margin, so that a late ping does not expire at once.
   */
  readonly lateS: number;
  /** Replaces the usual dedup key, which is made of the seat and the reset time. */
  readonly key: string | undefined;
  /** Lets later calls and the watcher find the ping. */
  readonly remember: (ping: Answer, key: string) => Promise<void>;
}

/**
 * Returns the same limit at every call, for as long as the agent is waiting at that limit. So a
 * repeated command enqueues no second ping, even if the notice has a relative time such as "in 2h".
 * @throws OutboxError `no`, `usage`
 */
export async function limitInPane(
  context: Context,
  settings: Settings,
  seat: string,
): Promise<LimitInPane> {
  const pane = await Pane.find(seat, { ...context.env, ...policyFor(settings, REVIVAL_KIND)?.env });
  const refusal = (why: string): OutboxError =>
    new OutboxError("no", `tmux ${seat}: ${why}`, "use --reset-in or --reset-epoch");
  const seen = await pane.see();
  const now = context.clock.now();
  if (seen === null) throw refusal(ONLY_A_SHELL);

  const latest = await latestIn(pane);
  const progress = isOpen(latest) && progressSince(latest.limit, seen, now);
  const { notice, isDeclined } = seen.conversation;
  if (latest && progress === "answered") await recordEnd(pane, latest, "over");
  if (notice === undefined)
    throw refusal("the pane shows no rate limit notice after its last answer");

  const lateS = ({ reset }: AgentStop): number => (now - reset <= STALE_S ? now - reset : 0);
  if (latest && (progress === "waiting" || progress === "unclear")) {
    const { limit, key } = latest;
    const isCurrent = namesSameTime(limit, seen.conversation) && now - limit.reset <= STALE_S;
    if (isCurrent || limit.notice === notice.mark)
      return { limit, lateS: lateS(limit), key, async remember() {} };
  }

  const reset = resetOf(context, notice.time, seen.agent, STALE_S);
  if (reset === null) throw refusal("the pane has a rate limit notice without a time");
  const limit: AgentStop = { ...limitOf(seen, reset), ...(isDeclined && { isWanted: true }) };
  const database = checksumOf(databaseOf(context, settings));
  return {
    limit,
    lateS: lateS(limit),
    // The ping for an earlier process in this pane may already have the usual key of this seat and
    // reset, which would make the new ping a duplicate.
    key: latest?.limit.reset === limit.reset ? keyAfter(latest.id, limit) : undefined,
    remember: ({ id, next_attempt_at: dueAt }, key) =>
      recordPing(pane, { id, key, database, dueAt, limit }),
  };
}
