/**
 * Splits a conversation into turns, by the place and colour of the row with which each begins.
 * Quoted output is indented further, so it begins no turn.
 */
import { type ScreenLine, squash } from "./screen.ts";

export type RowType =
  | "user"
  /** A message of the user that may never have been sent. */
  | "queued"
  | "model"
  /** The agent reports that its request to the model has failed. */
  | "error"
  /** An error of the agent that may just as well be the result of a slash command. */
  | "complaint"
  /** An error below a finished request, which has interrupted no work. */
  | "harmless"
  /** The user has stopped the work. */
  | "interruption"
  /** The agent marks the end of its work. */
  | "done"
  /** A slash command, and a command that the user has run with `!`. */
  | "command"
  | "shell"
  /** Worded like the result of a slash command, although an answer may begin the same way. */
  | "report"
  /** The first turn is the agent's `banner`, or `cut` if its beginning has left the screen. */
  | "banner"
  | "cut"
  /** A status line, a task list, a hint. */
  | "other";

export interface ConversationTurn {
  readonly is: RowType;
  readonly lines: ScreenLine[];
}

export interface Layout {
  /** Whether the screen fits no profile, as for a screen reader. An error may have no glyph there. */
  readonly isPlain: boolean;
  readonly hasMenu: boolean;
  readonly hasLimitMenu: boolean;
}

/** A row in its surroundings. */
export interface RowContext {
  readonly line: ScreenLine;
  /** The turn that it would continue. */
  readonly within: ConversationTurn;
  readonly layout: Layout;
  /** Returns the text of so many rows, beginning with this one. */
  readonly ahead: (rows: number) => string;
}

/** A row that fits the pattern begins a turn of this sort, or of the one that a function returns. */
export type Beginning = readonly [RowType | ((place: RowContext) => RowType | undefined), RegExp];

/** What the screen shows below the conversation. */
export interface InputArea {
  readonly width: number;
  readonly draft: string;
  readonly footer: readonly string[];
}

/** How an agent draws its conversation. */
export interface Transcript {
  /** What is above this row belongs to the shell or to an earlier process. */
  readonly isBanner: (row: string, y: number, rows: readonly string[]) => boolean;
  /** Tried in order for each row. The first that matches and classifies the row applies. */
  readonly beginnings: readonly Beginning[];
  /** Corrects the turns whose meaning depends on how the whole request has ended. */
  readonly revised?: (turns: ConversationTurn[], below: InputArea) => ConversationTurn[];
  /** Matches a squashed error that no wait can end, even if it has the words of a limit. */
  readonly lastingError?: RegExp;
  /** Rows within a turn that come and go. */
  readonly hint?: RegExp;
  /** Whether what looks like an answer may be the result of a slash command. */
  readonly mayBeReport?: (text: string) => boolean;
  /** Whether the user's message stays in the first row while a long answer scrolls below it. */
  readonly pinsMessage?: boolean;
  /**
   * Set if the model never gets a message whose request has failed, although it stays visible.
   * `unless` matches a row that shows that the model has already acted on the message.
   */
  readonly forgetsFailedMessage?: { readonly unless: RegExp };
  /** While the agent works, a row matches `spinner`, or the footer matches `busyFooter`. */
  readonly spinner: RegExp;
  readonly busyFooter?: RegExp;
  /** Whether a draft hides `busyFooter`, so only a `done` turn shows that an answer is complete. */
  readonly draftHidesFooter?: boolean;
  /** Matches the pane's title while an answer arrives with no spinner and no busy footer. */
  readonly busyTitle?: RegExp;
  /** Another sign of work, such as a running tool. Unlike the spinner, it may outlast an error. */
  readonly busyRow?: RegExp;
  /** A row of the footer that changes as background work advances. */
  readonly progressInFooter?: RegExp;
  /** For an agent with a view of its own, which Ctrl+End scrolls to the end. */
  readonly scrolling?: {
    /** A row that shows that the user has scrolled back. */
    readonly marker: RegExp;
    /** These match that row if there is something new below, or a dialog. */
    readonly news: RegExp;
    readonly question?: RegExp;
  };
  /** A draft whose suggestions may lie over the last rows of the conversation. */
  readonly suggestsFor?: RegExp;
  /** A row of a dialog that asks for a permission or a choice. */
  readonly question: RegExp;
  /** A row that says that such a dialog is waiting, although it is not shown. */
  readonly hiddenQuestion?: RegExp;
  /** Returns the rows of its footer or limit menu that report a limit. */
  readonly limitBelow?: (rows: readonly string[]) => string[];
  /**
   * Returns the rows that report a used-up limit in a panel that only informs, and that one Escape
   * closes. Null if no such panel is open.
   */
  readonly panel?: (rows: readonly string[]) => string[] | null;
  /** Whether the rows below a notice show that the user does not want the work to be resumed. */
  readonly isDeclined?: (rows: readonly string[]) => boolean;
  /** Returns the command that resumes what the last error has paused, if a message does not. */
  readonly resumeCommand?: (
    turns: readonly ConversationTurn[],
    footer: string,
  ) => string | undefined;
}

export function turnsIn(
  all: readonly ScreenLine[],
  transcript: Transcript,
  layout: Layout,
): ConversationTurn[] {
  const rows = all.map(({ text }) => text);
  const banner = rows.findLastIndex(transcript.isBanner);
  let within: ConversationTurn = { is: banner === -1 ? "cut" : "banner", lines: [] };
  const turns = [within];
  for (const [y, line] of all.entries()) {
    if (y <= banner) continue;
    const ahead = (count: number): string => rows.slice(y, y + count).join("\n");
    const is = line.text === "" ? undefined : sortOf({ line, within, layout, ahead }, transcript);
    if (is !== undefined) turns.push((within = { is, lines: [] }));
    within.lines.push(line);
  }
  return withCutTurn(turns, transcript);
}

function sortOf(place: RowContext, { beginnings }: Transcript): RowType | undefined {
  for (const [sort, pattern] of beginnings) {
    if (!pattern.test(place.line.text)) continue;
    const is = typeof sort === "string" ? sort : sort(place);
    if (is !== undefined) return is;
  }
  return undefined;
}

/** What the user's commands can put between an answer and the mark of its end. */
const DURING_ANSWER: readonly RowType[] = ["report", "interruption", "queued"];

/**
 * Classifies the text at the top of the screen, whose beginning has scrolled off. It is the end of
 * an answer if it has an answer's indentation and colour, and a `done` turn follows. A message that
 * is pinned above it looks like an open request. That request also counts as over if the end of an
 * error, or the result of a command, follows the message.
 */
function withCutTurn(turns: ConversationTurn[], { pinsMessage }: Transcript): ConversationTurn[] {
  const [first, second] = turns;
  if (first?.is !== "cut") return turns;

  const isMessage = second?.is === "user" || second?.is === "queued";
  const at = pinsMessage && isMessage && first.lines.length === 0 ? 1 : 0;
  const lines = turns[at]?.lines ?? [];

  const isEndOfError = lines[at]?.tone === "warm" && /^\S/.test(lines[at].text);
  if (!isDone(turns, at, DURING_ANSWER)) {
    if (isEndOfError) return turns.with(at, { is: "cut", lines });
    const isReportNext = turns.slice(at + 1).find(({ is }) => is !== "other")?.is === "report";
    return isReportNext ? turns.toSpliced(at + 1, 0, { is: "command", lines: [] }) : turns;
  }

  const isAnswer = lines.some(
    ({ text, tone }) => /^ {2}[^\s⎿└]/.test(text) && tone !== "warm" && tone !== "grey",
  );
  return turns.with(at, { is: isAnswer ? "model" : "cut", lines });
}

/** Whether the agent marks the end of its work after this turn, with at most these sorts between. */
export function isDone(
  turns: readonly ConversationTurn[],
  at: number,
  between: readonly RowType[] = [],
): boolean {
  return (
    turns.slice(at + 1).find(({ is }) => is !== "other" && !between.includes(is))?.is === "done"
  );
}

/** Returns how a row begins, squashed and in small letters, because a narrow pane wraps its words. */
export function wordsAt({ ahead }: RowContext): string {
  return squash(ahead(3).split("\n\n")[0] ?? "")
    .replace(/^\W/, "")
    .toLowerCase();
}

export function rowsOf({ lines }: ConversationTurn): string[] {
  return lines.map(({ text }) => text);
}
