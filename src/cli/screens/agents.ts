/** Lists the watched agents, for `init` and `status`. */
import type { AgentReport, AgentState } from "../../agents/watch/agent_states.ts";
import { shortDuration } from "../../core/duration.ts";
import { ahead, lasting, type View, whenText } from "../../diagnostics/causes.ts";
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

/** The most agents outside tmux that are named. */
const MOST_OUTSIDE = 5;

export function agentLines(report: AgentReport, view: When, terminal: Terminal): readonly string[] {
  const { agents, outside, hasAlerts } = report;
  return [
    ...(agents.length === 0
      ? ["No watched agent is running in tmux."]
      : table(report, view, terminal)),
    ...(outside.length === 0 ? [] : [outsideText(outside)]),
    ...(hasAlerts
      ? []
      : [
          "alerts.to is not set or alerts.on is empty, so you get no alert if an agent cannot be woken.",
        ]),
  ];
}

function table(
  { agents, paneLabels }: AgentReport,
  view: When,
  terminal: Terminal,
): readonly string[] {
  const ifWoken = <T>(cell: T): T[] =>
    agents.some((it) => it.last_woken_at !== null) ? [cell] : [];
  const rows = agents.map((each) => {
    const { agent, pane, state, next_ping_at: at } = each;
    return [
      agent,
      paneLabels.get(pane) ?? pane,
      ...ifWoken(wokenText(each, view)),
      at === null ? WITHOUT_PING[state] : dueText(at, view),
      activityText(each),
    ];
  });
  const columns: readonly Column[] = [
    { title: "WATCHED AGENT" },
    { title: "PANE", elastic: true, least: 20 },
    ...ifWoken({ title: "LAST WOKEN" }),
    { title: "NEXT PING" },
    { title: "ACTIVITY", elastic: true, least: 12 },
  ];
  return tableLines(columns, rows, terminal);
}

function activityText({ activity, error, unchanged_seconds: forS }: AgentState): string {
  const name = ACTIVITIES[activity];
  if (error !== null) return `${name}: ${error}`;
  if (!forS) return name;
  return `${name}${activity === "working" ? ", no progress" : ""} for ${shortDuration(forS * 1_000)}`;
}

function wokenText({ last_woken_at: at, answered }: AgentState, view: When): string {
  if (at === null) return "never";
  const outcome = answered === null ? "" : answered ? ", answered" : ", no answer";
  return `${lasting(at, view)} ago${outcome}`;
}

function outsideText(outside: AgentReport["outside"]): string {
  const names = outside.slice(0, MOST_OUTSIDE).map(({ agent, pid }) => `${agent} (PID ${pid})`);
  const more = outside.length > names.length ? ` and ${outside.length - names.length} more` : "";
  return `These agents run outside the watched tmux server, so they are never woken: ${names.join(", ")}${more}.`;
}

export function dueText(at: number, view: When): string {
  return at <= view.now ? "now" : `at ${whenText(at, view)} (in ${ahead(at, view)})`;
}
