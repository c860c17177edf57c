/** Reports agents that are stranded or cannot be watched, and limits that do not lift. Pure. */
import { type StrandedAgent, strandedText } from "./alerts.ts";
import type { Dispatch } from "../core/dispatch.ts";
import { withBody } from "../core/envelope.ts";
import { stillLimitedText, type Unlifted } from "../core/revival.ts";
import { quoted } from "../core/text.ts";
import { editSettings, type View, whenText } from "../diagnostics/causes.ts";
import { inShell, fixForMessage } from "../diagnostics/fixes.ts";
import { type Problem, problem } from "../diagnostics/problems.ts";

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

/**
 * An agent that is only stalled leaves the exit code alone.
 * @param watchesErrors `run.watch_errors`; if off, so does a stranded agent
 */
export function strandedProblem(
  stranded: StrandedAgent,
  watchesErrors: boolean,
  view: View,
): Problem {
  const attach = inShell("Open its pane", `tmux attach -t ${quoted(stranded.pane)}`);
  const shared = { weight: "messages", why: strandedText(stranded), fixes: [attach] } as const;
  if (stranded.stall)
    return problem({
      ...shared,
      tone: "waits",
      flaw: "stalled",
      whatNext: "It may be waiting for you.",
    });
  if (watchesErrors)
    return problem({ ...shared, whatNext: "It will not continue until you fix this." });

  return problem({
    ...shared,
    tone: "waits",
    flaw: "stranded",
    whatNext:
      "With run.watch_errors, outbox resumes an agent after a transient error, and otherwise alerts you.",
    fixes: [attach, editSettings(view)],
  });
}

export function unwatchedProblem(reason: string): Problem {
  return problem({
    weight: "messages",
    why: `Cannot watch the agents: ${reason}`,
    whatNext: "An agent that reaches its limit gets no ping.",
  });
}
