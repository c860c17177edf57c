/** Gives the decisions about a ping their clock and the agent's time zone. */
import type { Reset } from "../../core/time.ts";
import { type AgentProcess, zoneOf } from "../tmux/agent_process.ts";
import { nullIfRefused } from "../tmux/client.ts";
import type { Context } from "../../app/context.ts";
import { readReset } from "../../app/values.ts";
import type { ResetClock } from "./limits.ts";

/**
 * Parses the reset time of a notice. A time without a zone is in the zone of the agent that has
 * printed it, or in ours if that is unknown.
 * @param lateS how long ago a time of day may have passed before it means its next occurrence
 * @throws OutboxError `usage`
 */
export function resetOf(
  context: Context,
  time: string | null | undefined,
  agent: AgentProcess | null,
  lateS?: number,
): Reset | null {
  if (time == null) return null;
  const own = agent && zoneOf(agent, context.env["TZ"]);
  const reader = own ? { ...context, zone: own.zone, env: { TZ: own.TZ } } : context;
  const how = { name: "the notice", reader, past: false, after: undefined, lateS };
  const { epochS, slackS } = readReset(time, how);
  return { epochS: Math.ceil(epochS), slackS };
}

export function timingFor(context: Context, agent: AgentProcess | null): ResetClock {
  return {
    now: context.clock.now(),
    read(time, lateS) {
      try {
        return resetOf({ ...context, warn() {} }, time, agent, lateS);
      } catch (error) {
        return nullIfRefused(error);
      }
    },
  };
}
