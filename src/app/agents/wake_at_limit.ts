/** Sends a ping that belongs to a limit, but only if its agent is still waiting there. */
import type { Dispatch } from "../../core/dispatch.ts";
import { originalOf } from "../../core/fallback.ts";
import type { Limit } from "../../core/revival.ts";
import { standingOf } from "../../platform/host.ts";
import { nullIfRefused } from "../../transport/tmux/client.ts";
import type { Pane } from "../../transport/tmux/pane.ts";
import { Typist } from "../../transport/tmux/typist.ts";
import type { Context } from "../context.ts";
import { nextPing, type Progress, progressSince } from "./limits.ts";
import { latestIn, recordEnd, recordPing } from "./pane_record.ts";
import { bodyOf, enqueuePing, keyAfter, type Pings, type Unneeded, withdraw } from "./pings.ts";
import { isStillLimited, REFUSAL_MS } from "./refusals.ts";
import { timingFor } from "./timing.ts";

export type Woken =
  | { readonly is: "taken" }
  /** The ping has ended, and nothing was typed. */
  | { readonly is: "unneeded"; readonly why: string }
  /** `until` is when the next ping is due, or with `retry`, the next attempt of this one. */
  | { readonly is: "limited" | "retry"; readonly until: number };

interface Attempt {
  readonly row: Dispatch;
  readonly limit: Limit;
  readonly text: string;
  /** @throws OutboxError `no` */
  readonly findPane: () => Promise<Pane>;
}

/** @throws OutboxError `no` */
export async function wakeAtLimit(
  context: Context,
  pings: Pings,
  attempt: Attempt,
): Promise<Woken> {
  const { clock } = context;
  const { row, limit, text, findPane } = attempt;
  const isGone = standingOf(limit.process) === "gone";
  const pane = await (isGone ? findPane().catch(nullIfRefused) : findPane());
  const latest = pane && (await latestIn(pane));
  const end = async (why: Unneeded): Promise<Woken> => {
    const summary = await withdraw(pings.store, row.id, why, true);
    if (pane && latest?.id === row.id) await recordEnd(pane, latest, "over");
    return { is: "unneeded", why: summary ?? "the ping has already ended" };
  };
  if (pane === null) return end("replaced");
  const progress = await progressIn(pane, limit, clock.now());
  if (progress === "unclear")
    throw pane.failure("cannot tell whether the agent is still at its limit, so nothing was typed");
  if (progress !== "waiting") return end(progress);
  // `revive --from-pane` and the watcher may have found the same limit at once.
  const isOther = latest && latest.id !== row.id && latest.id !== originalOf(row);
  const other = isOther && (await pings.store.find({ id: latest.id }));
  if (
    other &&
    ["pending", "delivering"].includes(other.row.status) &&
    latest.limit.process === limit.process
  )
    return end("renewed");

  // The agent may resume by itself at this very moment.
  const objection = async (): Promise<Unneeded | null> => {
    const now = await progressIn(pane, limit, clock.now());
    return now === "waiting" || now === "unclear" ? null : now;
  };
  const hasOwnText = bodyOf(row).text !== undefined;
  const typed = await new Typist(pane, text, clock).submit(row.id, { objection, hasOwnText });
  if (typed.objection) return end(typed.objection);
  if (typed.isTaken) await clock.sleep(REFUSAL_MS);

  const seen = await pane.see().catch(nullIfRefused);
  if (seen === null || !isStillLimited(limit, seen, { ...typed, text }, clock.now())) {
    if (typed.isTaken) return { is: "taken" };
    throw pane.failure("the agent is still at its limit");
  }
  const next = nextPing(timingFor(context, seen.agent), seen, limit, limit.refusals + 1);
  const ping = { ...next, seat: row.deliver_to, key: keyAfter(row.id, limit) };
  await recordPing(pane, await enqueuePing(pings, ping, row));
  if (!typed.isTaken && hasOwnText) await withdraw(pings.store, row.id, "renewed", true);
  return { is: "limited", until: next.dueAt };
}

async function progressIn(pane: Pane, limit: Limit, now: number): Promise<Progress> {
  const seen = await pane.see();
  if (seen?.agent.holder === limit.process) return progressSince(limit, seen, now);
  if (standingOf(limit.process) === "gone") return "replaced";
  throw pane.failure(
    "the limited agent is not in the foreground of this pane; it may be suspended, or on another tmux server or host",
  );
}
