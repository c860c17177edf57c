/** Reports expired messages that somebody was counting on. Pure. */
import { lasting, type View } from "./causes.ts";
import type { Dispatch } from "../core/dispatch.ts";
import { refOf } from "../core/ref.ts";
import { byFilter, flagsOf, inShell, NEW_EXPIRY, onMessage, sourceFlags } from "./fixes.ts";
import { type Trouble, trouble } from "./problems.ts";

/** Missed messages of one kind to one destination. The row fields are those of the newest. */
export interface Missed extends Pick<Dispatch, "seq" | "kind" | "deliver_to" | "last_error"> {
  readonly count: number;
  /** When the first and the last of them expired, epoch seconds. */
  readonly firstAt: number;
  readonly lastAt: number;
}

/** Groups beyond this number are reported as one problem. */
export const MAX_LISTED = 10;

/** @param isOnly whether there is no other source */
export function missedTroubles(groups: readonly Missed[], isOnly: boolean, view: View): Trouble[] {
  const source = sourceFlags(view.naming, isOnly);
  const seen = inShell("Mark as seen", `outbox status --seen${source}`);
  const listed = groups
    .slice(0, MAX_LISTED)
    .map((group) => groupTrouble(group, view))
    .map((each) => ({ ...each, remedies: [...each.remedies, seen] }));
  const rest = groups.slice(MAX_LISTED).reduce((sum, { count }) => sum + count, 0);
  if (rest === 0) return listed;
  const filter = flagsOf({ status: "expired", reason: "deadline", since: "1d" });
  const others = trouble({
    weight: "lost",
    tone: "lost",
    why: `${rest} more ${rest === 1 ? "message" : "messages"} expired`,
    remedies: [inShell("List them", `outbox ls${filter}${source}`), seen],
  });
  return [...listed, others];
}

function groupTrouble(group: Missed, view: View): Trouble {
  const { seq, kind, deliver_to: to, count } = group;
  const what = `(${kind} to ${view.shown(to)}) expired`;
  const ago = `${lasting(group.lastAt, view)} ago`;
  const since = String(Math.floor(group.firstAt));
  const filter = { status: "expired", reason: "deadline", kind, to, since, ...NEW_EXPIRY };
  // One ping is enough to wake a seat.
  const offersAll = count > 1 && kind !== "revival_ping";
  const label = count === 1 ? "Send it again" : "Send the newest again";
  return trouble({
    weight: "lost",
    tone: "lost",
    why:
      count === 1
        ? `Message ${refOf(seq, view.naming)} ${what} ${ago}`
        : `${count} messages ${what}, the last ${ago}`,
    said: group.last_error,
    remedies: [
      ...(offersAll ? [byFilter("Send them again", "retry", filter, view.naming)] : []),
      onMessage(label, "retry", seq, view.naming, NEW_EXPIRY),
    ],
    count,
  });
}
