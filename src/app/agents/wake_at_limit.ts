/** Sends a ping that belongs to a limit, but only if its agent is still waiting there. */
import type { Dispatch } from "../../core/dispatch.ts";
import { originalOf } from "../../core/fallback.ts";
import type { Limit } from "../../core/revival.ts";
import { standingOf } from "../../platform/host.ts";
import { newNotice, REFUSAL_MS } from "../../transport/tmux/notices.ts";
import { type Pane, unlessRefused } from "../../transport/tmux/pane.ts";
import { Typist } from "../../transport/tmux/typist.ts";
import type { Context } from "../context.ts";
import { LATEST, nextPing, parseLatest, type Progress, progressSince } from "./limits.ts";
import { bodyOf, enqueuePing, keyAfter, type Pings, type Unneeded, withdraw } from "./pings.ts";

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
  readonly findPane: () => Pane;
}

/** @throws OutboxError `no` */
export async function wakeAtLimit(
  context: Context,
  pings: Pings,
  attempt: Attempt,
): Promise<Woken> {
  const { clock } = context;
  const { row, limit, text, findPane } = attempt;
  const pane = standingOf(limit.process) === "gone" ? unlessRefused(findPane) : findPane();
  const latest = pane && parseLatest(pane.format(`#{${LATEST}}`));
  const end = async (why: Unneeded): Promise<Woken> => {
    const summary = await withdraw(pings.store, row.id, why, true);
    if (latest?.id === row.id) pane?.set(LATEST, JSON.stringify({ ...latest, ended: "over" }));
    return { is: "unneeded", why: summary ?? "the ping has already ended" };
  };
  if (pane === null) return end("replaced");
  const progress = progressIn(pane, limit, clock.now());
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
  const objection = (): Unneeded | null => {
    const now = progressIn(pane, limit, clock.now());
    return now === "waiting" || now === "unclear" ? null : now;
  };
  const hasOwnText = bodyOf(row).text !== undefined;
  const typed = await new Typist(pane, text, clock).submit(row.id, { objection, hasOwnText });
  if (typed.objection) return end(typed.objection);
  if (typed.isTaken) await clock.sleep(REFUSAL_MS);

  const seen = unlessRefused(() => pane.see());
  const isRefused =
    seen?.conversation.notice !== undefined &&
    ["waiting", "unclear"].includes(progressSince(limit, seen, clock.now())) &&
    // Another program may not have answered yet, and still show the old notice.
    (seen.conversation.said !== "" ||
      !typed.isTaken ||
      newNotice(typed.screen, seen.screen, text) !== null);
  if (!isRefused) {
    if (typed.isTaken) return { is: "taken" };
    throw pane.failure("the agent is still at its limit");
  }
  const next = nextPing(context, seen, limit, limit.refusals + 1);
  const ping = { ...next, seat: row.deliver_to, key: keyAfter(row.id, limit) };
  pane.set(LATEST, JSON.stringify(await enqueuePing(pings, ping, row)));
  if (!typed.isTaken && hasOwnText) await withdraw(pings.store, row.id, "renewed", true);
  return { is: "limited", until: next.dueAt };
}

function progressIn(pane: Pane, limit: Limit, now: number): Progress {
  const seen = pane.see();
  if (seen?.agent.holder === limit.process) return progressSince(limit, seen, now);
  if (standingOf(limit.process) === "gone") return "replaced";
  throw pane.failure(
    "the limited agent is not in the foreground of this pane; it may be suspended, or on another tmux server or host",
  );
}
