/** Reports agents that cannot be watched, and limits that do not lift. Pure. */
import type { Dispatch } from "../core/dispatch.ts";
import { withBody } from "../core/envelope.ts";
import { type Limit, stillLimitedText } from "../core/revival.ts";
import { type View, whenText } from "./causes.ts";
import { onMessage } from "./fixes.ts";
import { type Problem, problem } from "./problems.ts";

/** @param pings the latest pings of limits that have been reported */
export function lastingLimitProblems(pings: readonly Dispatch[], view: View): Problem[] {
  return pings
    .filter(({ status }) => status === "pending" || status === "delivering")
    .map((ping) => {
      const { limit }: { limit?: Limit } = Object(withBody(ping).body);
      return problem({
        weight: "messages",
        why: stillLimitedText(ping.deliver_to, limit?.refusals ?? 0),
        then: `Check its plan and credits. The next ping is due at ${whenText(ping.next_attempt_at, view)}.`,
        fixes: [
          onMessage("Ping it now", "retry", ping.seq, view.naming),
          onMessage("Stop until its next limit", "cancel", ping.seq, view.naming),
        ],
      });
    });
}

export function unwatchedProblem(reason: string): Problem {
  return problem({
    weight: "messages",
    why: `Cannot watch the agents: ${reason}`,
    then: "An agent that reaches its limit gets no ping.",
  });
}
