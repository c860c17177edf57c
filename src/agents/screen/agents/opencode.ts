/** All that outbox knows of opencode. */
import type { Agent } from "../agent.ts";
import type { Profile } from "../input_box.ts";
import { textOf } from "../screen.ts";

const PROFILE: Profile = {
  // The lower edge of the input box, the signature of an answer, or a hint about keys.
  draws: (_, text) => /╹▀▀▀|^ {5}▣ {2}\S|ctrl\+p commands/m.test(text),
  // A vertical bar runs along the input, and along the row below it that names the agent and model.
  // There may be a sidebar to the right.
  findBox(screen) {
    const { rows, cells, cursor } = screen;
    const bar = cells[cursor.y]?.findIndex(({ text }) => text === "┃") ?? -1;
    if (bar === -1 || !cursor.isVisible || !PROFILE.draws(screen, rows.join("\n"))) return null;

    const above = cells.findLastIndex((row, y) => y < cursor.y && row[bar]?.text !== "┃");
    const below = cells.findIndex((row, y) => y > cursor.y && row[bar]?.text !== "┃");
    const right = (cells[below]?.findLastIndex(({ text }) => text === "▀") ?? -1) + 1 || undefined;

    const inner = cells.slice(0, below).map((row) => textOf(row.slice(bar + 1, right)).trim());
    const bottom = inner.lastIndexOf("");
    const label = inner[bottom + 1] ?? "";
    if (bottom <= cursor.y || !/·|^Shell\b/.test(label)) return null;
    return { top: above + 2, bottom, left: bar + 3, right, isShell: !label.includes("·") };
  },
  placeholder: /^$|^Ask anything(?:…|\.{3})/,
};

export const OPENCODE: Agent = {
  name: "opencode",
  program: "opencode",
  files: /\/opencode-ai\/bin\/\.opencode$/,
  profile: PROFILE,
  signature: {
    // An answer is indented like the signature below it: `     ▣  Build · Mock · 175ms`
    isSigned: (rows, y) =>
      /^ {5}[^\s▣]/.test(rows[y] ?? "") && rows.slice(y).some((row) => /^ {5}▣/.test(row)),
    // `  ┃  continue with @PLAN.md`
    message: /^ {2}┃ +\S/,
  },
};
