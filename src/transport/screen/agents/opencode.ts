/** All that outbox knows of opencode. */
import type { Agent } from "../agent.ts";
import type { Profile } from "../input_box.ts";
import { textOf } from "../screen.ts";

const PROFILE: Profile = {
  draws: (_, text) => /╹▀▀▀|^ {5}▣ {2}\S|ctrl\+p commands/m.test(text),
  // A bar runs along the input and a row that names the agent and model. A sidebar may follow.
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
    isSigned: (rows, y) =>
      /^ {5}[^\s▣]/.test(rows[y] ?? "") && rows.slice(y).some((row) => /^ {5}▣/.test(row)),
    message: /^ {2}┃ +\S/,
  },
};
