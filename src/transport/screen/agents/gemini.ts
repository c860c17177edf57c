/** All that outbox knows of Gemini CLI. */
import type { Agent } from "../agent.ts";
import { boxBehindPrompt, hasRule, type Profile } from "../input_box.ts";

const PROFILE: Profile = {
  draws: (screen, text) =>
    hasRule(screen, /^[▄▀─╭]/) &&
    /▄\n [>*!] |^ workspace \(\/directory\)|^ [>*] {3}Type your|^│ \/stats model|Shift\+Tab to (?:accept|plan|manual)/m.test(
      text,
    ),
  findBox: (screen) =>
    PROFILE.draws(screen, screen.rows.join("\n"))
      ? boxBehindPrompt(screen, /^ [>*!](?: |$)/, 3)
      : null,
  placeholder: /^ {2}(?:Type your|Press ')/,
};

export const GEMINI: Agent = {
  name: "Gemini CLI",
  program: "gemini",
  files: /\/@google\/gemini-cli\/(?:bundle\/gemini|dist\/index)\.js$/,
  profile: PROFILE,
  isWatched: true,
  retry: {
    option: /^(?:│ )?(?<selected>●|\(checked\))? *(?<key>\d)\. Keep trying *(?:│|$)/m,
    cancelled: /Requestcancelled\.Usagelimit/,
  },
};
