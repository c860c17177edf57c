/** All that outbox knows of Codex. */
import type { Agent } from "../agent.ts";
import { boxBehindPrompt, isBlank, type Profile } from "../input_box.ts";

/** Codex scatters twinkling dots over its box. */
function withoutDots(text: string): string {
  return text.replace(/[\u2800-\u28ff]/g, " ").trimEnd();
}

const PROFILE: Profile = {
  // A line-based program may have the same prompt, but shows nothing below its cursor.
  draws: ({ rows, cells, cursor }, text) =>
    /reverse-i-search: |\? help · esc /.test(text) ||
    ((!cursor.isVisible || !isBlank(withoutDots(rows.slice(cursor.y + 1).join("")))) &&
      cells.some(([first]) => first?.text === "›" && first.isBold)),
  findBox(screen) {
    const box = boxBehindPrompt({ ...screen, rows: screen.rows.map(withoutDots) }, /^[›»!]/, 2);
    const { rows, cells, cursor } = screen;
    if (box === null || !cursor.isVisible || cells[box.top]?.[0]?.isBold !== true) return null;
    const footer = rows.slice(box.bottom).join("\n");
    // Dialogs take their answers in such a box too.
    if (/enter (?:to )?submit|to submit (?:answer|all)/.test(footer)) return null;
    return !isBlank(withoutDots(footer)) || rows.some((row) => /Codex|^[•■─]| ↑$/.test(row))
      ? box
      : null;
  },
  // An arrow marks a scrolled box.
  undecorated: (row) => withoutDots(row).replace(/ [↑↓]$/, ""),
};

export const CODEX: Agent = {
  name: "Codex",
  program: "codex",
  files: /(?:^|\/)codex-(?:x86_64|aarch64)-[\w-]+$|\/@openai\/codex\/bin\/codex\.js$/,
  profile: PROFILE,
  isWatched: true,
};
