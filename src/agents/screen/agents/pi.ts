/** pi counts as an agent, but its screen is read like that of any other program. */
import type { Agent } from "../agent.ts";

export const PI: Agent = {
  name: "pi",
  program: "pi",
  files: /\/pi-coding-agent\/dist\/cli\.js$/,
};
