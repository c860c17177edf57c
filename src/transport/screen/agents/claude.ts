/** All that outbox knows of Claude Code. */
import type { Agent } from "../agent.ts";
import { hasRule, isRule, type Profile } from "../input_box.ts";

const PROFILE: Profile = {
  draws: (screen, text) =>
    !screen.cursor.isVisible &&
    (/Showing detailed transcript|^ {2}enter to (?:return|create|open) · /m.test(text) ||
      (hasRule(screen, /^[─▔]/) && /^[❯!]\u00a0|⎿|^✻ |Claude Code v\d/m.test(text))),
  findBox(screen) {
    const { rows, cursor } = screen;
    const above = rows.findLastIndex((row, y) => y <= cursor.y && row.startsWith("─"));
    const below = rows.findIndex((row, y) => y >= cursor.y && row.startsWith("─"));
    if (!isRule(screen, above) || !isRule(screen, below)) return null;
    // In the list of sessions, a plain space follows the prompt. A scrolled box shows no prompt.
    const first = rows[above + 1] ?? "";
    if (!/^[❯>!]\u00a0/.test(first) && !/↑ \d+ more/.test(rows[above] ?? "")) return null;
    return { top: above + 1, bottom: below, left: 2, isShell: first.startsWith("!") };
  },
};

export const CLAUDE: Agent = {
  name: "Claude Code",
  program: "claude",
  files: /\/claude\/versions\/\d[\w.-]*$|\/@anthropic-ai\/claude-code\/cli[\w-]*\.c?js$/,
  profile: PROFILE,
  isWatched: true,
};
