/** Reports agents that are stranded or cannot be watched. Pure. */
import { quoted } from "../core/text.ts";
import { editSettings, type View } from "../diagnostics/causes.ts";
import { inShell } from "../diagnostics/fixes.ts";
import { type Problem, problem } from "../diagnostics/problems.ts";
import { type StrandedAgent, strandedText } from "./alerts.ts";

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
