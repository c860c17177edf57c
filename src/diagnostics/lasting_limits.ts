/** Reports the seats whose limit does not lift, from their stored pings. Pure. */
import type { Dispatch } from "../core/dispatch.ts";
import { withBody } from "../core/envelope.ts";
import { stillLimitedText, type Unlifted } from "../core/revival.ts";
import { type View, whenText } from "./causes.ts";
import { fixForMessage } from "./fixes.ts";
import { type Problem, problem } from "./problems.ts";

/** @param pings the latest ping of each rate limit that was reported as not lifting */
export function lastingLimitProblems(pings: readonly Dispatch[], view: View): Problem[] {
  return pings
    .filter(({ status }) => status === "pending" || status === "delivering")
    .map((ping) => {
      const { limit = { refusals: 0 } }: { limit?: Unlifted } = Object(withBody(ping).body);
      const check = limit.isError ? "the network and its provider" : "its plan and credits";
      return problem({
        weight: "messages",
        why: stillLimitedText(ping.deliver_to, limit),
        whatNext: `Check ${check}. The next ping is due at ${whenText(ping.next_attempt_at, view)}.`,
        fixes: [
          fixForMessage("Ping it now", "retry", ping.seq, view.naming),
          fixForMessage("Stop until its next limit", "cancel", ping.seq, view.naming),
        ],
      });
    });
}
