/** Divides an agent's screen into its parts, and reads what needs no knowledge of the turns. */
import type { Agent } from "./agent.ts";
import { recognise } from "./agents.ts";
import type { Box } from "./input_box.ts";
import { historyEnd } from "./notices.ts";
import { readWithoutBox } from "./reading.ts";
import { type PromptState, type Screen, type ScreenLine, textOf } from "./screen.ts";
import type { Layout, Transcript } from "./turns.ts";

/** An agent's screen, divided at its prompt. */
export interface ScreenParts {
  /** `ready` if the input box is shown. Otherwise it says, for example, which menu is open. */
  readonly view: PromptState["state"];
  readonly layout: Layout;
  readonly isAtPrompt: boolean;
  /** The index of the first row below the conversation. */
  readonly end: number;
  /** The visible rows of the conversation, which include an open menu. */
  readonly shown: readonly ScreenLine[];
  readonly draft: string;
  readonly footer: readonly string[];
}

export function partsOf(screen: Screen, agent: Agent, box: Box | null): ScreenParts {
  const isPlain = box === null && recognise(screen, [agent]) === null;
  const view = box ? "ready" : readWithoutBox(screen, agent, "\0", "").state;
  const hasMenu = view === "limit" || view === "question";
  const layout = { isPlain, hasMenu, hasLimitMenu: view === "limit" };

  const isAtPrompt = box !== null || (isPlain && !hasMenu);
  const end = box?.top ?? (isAtPrompt ? historyEnd(screen) : screen.rows.length);
  const shown = screen.lines.slice(0, end);
  const footer = screen.rows.slice(box?.bottom ?? end + 1);
  const draft = box === null ? "" : draftIn(screen, box);
  return { view, layout, isAtPrompt, end, shown, draft, footer };
}

/** Returns only the text before the cursor, so that a placeholder is never included. */
function draftIn({ cells, cursor }: Screen, { top, left }: Box): string {
  return cells
    .slice(top, cursor.y + 1)
    .map((row, y) => textOf(row.slice(left, top + y === cursor.y ? cursor.x : undefined)))
    .join("\n");
}

/** What an agent still shows of its state while the user has scrolled back. */
export interface ScrolledView {
  /** Whether the agent is working, or has written something below the view. */
  readonly hasNews: boolean;
  readonly isAsking: boolean;
}

/** Returns null unless the agent shows its scroll marker. */
export function scrolledView(
  { title }: Screen,
  { shown, footer }: ScreenParts,
  { scrolling, spinner, busyFooter, busyTitle, limitBelow }: Transcript,
): ScrolledView | null {
  const marker = shown.slice(-4).find(({ text }) => scrolling?.marker.test(text))?.text;
  if (scrolling === undefined || marker === undefined) return null;

  const isAsking = scrolling.question?.test(marker) === true;
  const isLimited = (limitBelow?.(footer).length ?? 0) > 0;
  const isWorking =
    shown.some(({ text }) => spinner.test(text)) ||
    busyFooter?.test(footer.join()) === true ||
    busyTitle?.test(title) === true;
  return { isAsking, hasNews: isAsking || isLimited || isWorking || scrolling.news.test(marker) };
}

/** The rows in which an agent's progress would show. */
export interface AgentOutput {
  readonly rows: readonly string[];
  /** The size of the pane. Rows of different sizes cannot be compared. */
  readonly size: string;
}

const EMPTY_OR_RULE = /^[\s─▄▀]*$/;

/**
 * Returns the rows above the spinner, or else above the input box. A tip below the spinner can push
 * the top rows off the screen, so only two thirds of the pane's height are taken.
 */
export function outputOn(
  screen: Screen,
  { shown, footer }: ScreenParts,
  { spinner, hint, scrolling, progressInFooter }: Transcript,
): AgentOutput {
  const all = shown.map(({ text }) => text);
  const spinnerAt = all.findLastIndex((row) => spinner.test(row));
  const above = spinnerAt === -1 ? all : all.slice(0, spinnerAt);

  // Hints come and go at the right edge, just above the input box.
  const isEdgeHint = (row: string, y: number): boolean =>
    y >= all.length - 2 && row.startsWith("  ") && row.length >= screen.width - 3;
  const end = above.findLastIndex((row, y) => !EMPTY_OR_RULE.test(row) && !isEdgeHint(row, y)) + 1;

  const height = screen.rows.length;
  const latest = above.slice(0, end).slice(-Math.ceil((height * 2) / 3));
  const steady = latest.filter((row) => !hint?.test(row) && !scrolling?.marker.test(row));
  const background = footer.filter((row) => progressInFooter?.test(row));
  return { rows: [...steady, ...background], size: `${screen.width}x${height}` };
}
