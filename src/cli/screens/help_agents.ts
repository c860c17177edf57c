/** `outbox help agents`. */
import type { Terminal } from "../terminal/io.ts";
import { Page, type HelpStep } from "./help_page.ts";

const STEPS: readonly HelpStep[] = [
  [
    "outbox can watch Claude Code, Codex and Gemini CLI in tmux, and wake each agent when its rate limit resets. The agents then continue unattended. If you already have settings, add --add to the first command:",
    `outbox init --agents --watch
outbox service cron --install`,
  ],
  [
    "An agent at its limit gets one ping, which types run.wake_text at the reset. If the agent has answered since, is working or has been replaced, nothing is typed. A limit that does not lift is tried ever more rarely, and raises one alert.",
  ],
  [
    "With run.watch_errors, which the first command sets, an overload or a lost connection gets a ping after five minutes. Any other error raises one alert, and so does a ping that cannot be typed for 15 minutes.",
  ],
  [
    "With run.watch_alerts, which it sets too, you get one alert if an agent waits at a dialog or hides its conversation for 15 minutes, or works for an hour without visible progress. Add idle there to hear when an agent has finished.",
  ],
  [
    "`outbox status` lists the watched agents with their next pings. `outbox cancel ID` leaves an agent alone until its next limit. To watch only some tmux sessions, name them in the settings:",
    `run:
  watch_agents: true
  watch_sessions: [work, night]`,
  ],
  [
    "You can also schedule a ping by hand; see `outbox help revive`. Such a ping is unconditional, so it can answer a question that the agent has asked meanwhile:",
    "outbox revive work --reset-in 5h",
  ],
];

export function agents(terminal: Pick<Terminal, "columns" | "color">): string {
  const page = new Page(terminal);
  return page.text(page.steps(STEPS));
}
