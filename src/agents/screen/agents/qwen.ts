/** Qwen Code counts as an agent, but its screen is read like that of any other program. */
import type { Agent } from "../agent.ts";

export const QWEN: Agent = {
  name: "Qwen Code",
  program: "qwen",
  files: /\/(?:@qwen-code\/qwen-code|qwen-code\/lib)\/cli(?:-entry)?\.js$/,
};
