/** Adds the watched agents to `status`. The code that reads their panes is loaded on demand. */
import type { Context } from "../app/context.ts";
import { allProblems, type StatusReport } from "../app/status/status.ts";
import { inShell, runnerFlags } from "../diagnostics/fixes.ts";
import { needsAttention, type Problem } from "../diagnostics/problems.ts";
import { watchesAgents } from "../settings/settings.ts";
import { strandedProblem, unwatchedProblem } from "./problems.ts";
import type { AgentReport } from "./watch/agent_states.ts";

export interface StatusWithAgents extends StatusReport {
  /** Set if agents are watched, and their panes could be read. */
  readonly watching?: AgentReport;
}

const AWAITS_CRON =
  "The cron job is installed, but has not run yet. If it does not run within a minute, check that the cron daemon is running.";

/** Their problems count for monitors and the exit code, so every verdict needs this step. */
export async function withAgents(
  status: StatusReport,
  context: Context,
): Promise<StatusWithAgents> {
  const { settings, sources, view } = status;
  if (sources.length === 0 || !watchesAgents(settings, context.source)) return status;

  const { agentReport } = await import("./watch/agent_states.ts");
  const watching = await agentReport(context, settings);
  if (typeof watching === "string") return withProblems(status, [unwatchedProblem(watching)]);

  const stranded = watching.stranded.map((it) => strandedProblem(it, watching.watchesErrors, view));
  const report = { ...withProblems(status, stranded), watching };
  if (!report.isFresh) return report;

  // A runner would have created the database, so none has run yet.
  const { hasCronEntry } = await import("../app/cron/crontab.ts");
  const flags = runnerFlags(view);
  const start = (await hasCronEntry(context))
    ? { advice: AWAITS_CRON, steps: [inShell("Run it now", `outbox run --once${flags}`)] }
    : { steps: [inShell("Start watching", `outbox service cron --install${flags}`)] };
  return { ...report, start };
}

function withProblems(status: StatusReport, added: readonly Problem[]): StatusReport {
  const common = [...status.common, ...added];
  const isFresh = status.isFresh && !added.some(needsAttention);
  return { ...status, common, isFresh, problems: allProblems(common, status.sources) };
}
