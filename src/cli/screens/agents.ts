/** Lists the watched agents, for `init` and `status`. */
import type { AgentState } from "../../app/agents/agent_states.ts";
import { ahead, type View, whenText } from "../../diagnostics/causes.ts";
import type { Terminal } from "../terminal/io.ts";
import { type Column, tableLines } from "./text_table.ts";

type When = Pick<View, "now" | "zone">;

const WITHOUT_PING = {
  no_limit: "none",
  limited: "unknown",
  cancelled: "cancelled",
};

const ACTIVITIES: Readonly<Record<AgentState["activity"], string>> = {
  working: "working",
  idle: "idle",
  asking: "asking you",
  limited: "limited",
  failed: "failed",
  unknown: "cannot tell",
};

export function agentLines(
  agents: readonly AgentState[],
  view: When,
  terminal: Terminal,
): readonly string[] {
  if (agents.length === 0) return ["No watched agent is running in tmux."];
  const rows = agents.map(({ agent, pane, state, next_ping_at: at, activity, error }) => [
    agent,
    pane,
    at === null ? WITHOUT_PING[state] : dueText(at, view),
    ACTIVITIES[activity] + (error === null ? "" : `: ${error}`),
  ]);
  const columns: readonly Column[] = [
    { title: "WATCHED AGENT" },
    { title: "PANE", elastic: true, least: 20 },
    { title: "NEXT PING" },
    { title: "ACTIVITY", elastic: true, least: 12 },
  ];
  return tableLines(columns, rows, terminal);
}

export function dueText(at: number, view: When): string {
  return at <= view.now ? "now" : `at ${whenText(at, view)} (in ${ahead(at, view)})`;
}
