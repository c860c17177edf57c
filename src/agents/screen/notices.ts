/** Finds the limit notices of a program whose turns are unknown, so that any row may be one. */
import { sha256 } from "../../platform/hash.ts";
import { boxOf, recognise } from "./agents.ts";
import { readAnyProgram } from "./any_program.ts";
import { FAILURE, type Notice, timeIn, TOPIC, USED_UP, WARNING } from "./limit_words.ts";
import { type Screen, squash } from "./screen.ts";

/** A notice with the row in which it begins. */
export interface PlacedNotice extends Notice {
  readonly y: number;
}

const USER = /^ ?(?:[❯›>]|you:|user:)\s/i;
const MODEL = /^(?:[●⏺•✦]|claude:|Model: ) (?!API Error)/;

/** How many rows a notice can have in a narrow pane. */
const ROWS = 8;

/** Returns the latest notice that begins in these rows. */
export function latestNotice(
  screen: Screen,
  from = 0,
  to = screen.rows.length,
): PlacedNotice | null {
  const { rows } = screen;
  const footer = historyEnd(screen);
  const signature = recognise(screen)?.signature;
  const flat = rows.map((row) => squash(row).toLowerCase());

  for (let y = to - 1; y >= from; y--) {
    if (flat[y] === "") continue;
    const isByUserOrModel = signature?.isSigned(rows, y) || isTalk(rows, y);
    if (isByUserOrModel) continue;

    // The words must begin in this row, but may wrap into the next.
    const twoRows = flat.slice(y, y + 2).join("");
    const begins = (words: RegExp): boolean =>
      (words.exec(twoRows)?.index ?? Infinity) < (flat[y]?.length ?? 0);
    // In the footer, such words may be a title that the user has chosen.
    const isUsedUp = y < footer && begins(USED_UP) && TOPIC.test(twoRows);
    const isAboutLimit = isUsedUp || (begins(TOPIC) && !WARNING.test(twoRows));
    if (!isAboutLimit) continue;

    const end = flat.findIndex((row, at) => at > y && (row === "" || at === y + ROWS));
    const paragraph = rows.slice(y, end === -1 ? undefined : end).join("\n");
    const { time, isWait } = timeIn(paragraph);
    // Claude Code adds a line about continuing automatically, which is not the notice itself.
    const isComplete = time !== null || (isUsedUp && !/automatically/.test(paragraph));
    if (!isComplete) continue;

    const reportsFailure = FAILURE.test(twoRows) || /^ *[⎿■]/.test(rows[y] ?? "");
    if (!reportsFailure) continue;

    const before = flat.slice(0, y).join("").slice(-12);
    return { y, time, isWait, mark: sha256(`${before} ${time}`).slice(0, 16) };
  }
  return null;
}

/** Returns the notice that a program printed in answer to a ping, and no older lookalike. */
export function newNotice(before: Screen, after: Screen, text: string): PlacedNotice | null {
  const end = historyEnd(after);
  const ping = squash(text);
  const echo = after.rows.slice(0, end).findLastIndex((row) => {
    const flat = squash(row);
    return flat.endsWith(ping) || (flat.length > 1 && /^[ │┃]/.test(row) && ping.endsWith(flat));
  });

  const notice =
    (echo !== -1 && latestNotice(after, echo + 1, end)) || latestNotice(after, echo + 1);
  if (notice === null) return null;

  // Rows are compared without their numbers, so that an updated status line is not new.
  const words = (row = ""): string => row.replace(/\d+\p{L}*|\P{L}/gu, "");
  const isCopy = (row: string): boolean => words(row) === words(after.rows[notice.y]);
  const isNext = squash(after.rows.slice(echo + 1, notice.y).join("")) === "";
  const isAnswer = echo !== -1 && notice.y < end;
  if (isAnswer && (isNext || after.rows.slice(0, echo).some(isCopy))) return notice;

  const isMoved = echo === -1 && notice.y < end && notice.mark !== latestNotice(before)?.mark;
  return isMoved || !before.rows.some(isCopy) ? notice : null;
}

/** Whether a program without known turns has answered since its latest notice, if it shows one. */
export function isAnswered(screen: Screen, notice: PlacedNotice | null): boolean {
  if (readAnyProgram(screen, "\0", "").state === "limit") return false;

  const { rows, cursor } = screen;
  // If the cursor is hidden below the input box, the last row with a prompt is that box.
  const isParked = cursor.x === 0 && !cursor.isVisible;
  const end = isParked
    ? rows.findLastIndex((row) => USER.test(row.replace("│", "")))
    : historyEnd(screen);

  const signature = recognise(screen)?.signature;
  if (notice === null) {
    const asked = rows.slice(0, end).findLastIndex((row) => signature?.message.test(row));
    return rows.some((_, y) => y > asked && signature?.isSigned(rows, y));
  }

  const later = rows.slice(notice.y + 1, end).filter((row) => squash(row) !== "");
  const label = promptLabel(rows[end]);
  const turn = later.findIndex((row) => {
    const prompt = USER.exec(row)?.[0] ?? (label && row.startsWith(label) ? label : row);
    // A command such as /usage is answered without the model.
    return /^\s*[^\s/!]/.test(row.slice(prompt.length));
  });
  const hasReply = turn !== -1 && turn < later.length - 1;
  return hasReply || later.some((row, y) => MODEL.test(row) || signature?.isSigned(later, y));
}

/** Returns the beginning of a prompt, such as `agent>`. */
export function promptLabel(row = ""): string | undefined {
  return /^[\p{L}\p{N} ]*[^\p{L}\p{N}\s│┃]+/u.exec(row)?.[0];
}

/** Returns the row at which the input begins, or the height of the screen if it shows no prompt. */
export function historyEnd(screen: Screen): number {
  const { rows, cursor } = screen;
  const isAtPrompt = cursor.x > 0 && readAnyProgram(screen, "\0", "").state !== "limit";
  return boxOf(recognise(screen), screen)?.top ?? (isAtPrompt ? cursor.y : rows.length);
}

/** Whether a row holds words of the user or the model, which may well be about rate limits. */
function isTalk(rows: readonly string[], y: number): boolean {
  const head =
    rows.slice(0, y + 1).findLast((row) => /^(?:\S| {2}[⎿⚠]| {0,3}[│┃╹])/.test(row)) ?? "";
  return USER.test(rows[y] ?? "") || MODEL.test(head);
}
