/** The list of agents. */
import type { Agent } from "./agent.ts";
import { CLAUDE } from "./agents/claude.ts";
import { CODEX } from "./agents/codex.ts";
import { GEMINI } from "./agents/gemini.ts";
import { OPENCODE } from "./agents/opencode.ts";
import { PI } from "./agents/pi.ts";
import { QWEN } from "./agents/qwen.ts";
import type { Box } from "./input_box.ts";
import type { Screen } from "./screen.ts";

/** The first agent that recognises a screen wins, so those with plainer input boxes come later. */
export const AGENTS: readonly Agent[] = [CLAUDE, GEMINI, OPENCODE, CODEX, PI, QWEN];

export function agentNamed(program: string | undefined): Agent | undefined {
  return AGENTS.find((agent) => agent.program === program);
}

/** Returns the agent whose profile fits a screen, or null for any other program. */
export function recognise(screen: Screen, among: readonly Agent[] = AGENTS): Agent | null {
  const text = screen.rows.join("\n");
  return (
    among.find((agent) => boxOf(agent, screen) !== null) ??
    among.find(({ profile }) => profile?.draws(screen, text)) ??
    null
  );
}

export function boxOf(agent: Agent | null, screen: Screen): Box | null {
  return agent?.profile?.findBox(screen) ?? null;
}
