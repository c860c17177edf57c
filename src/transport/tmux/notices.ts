/** Finds the rate limit notices on a screen. */
import { resetPhrases } from "../../core/reset_phrases.ts";
import { sha256 } from "../../platform/hash.ts";
import { recognise } from "./agents.ts";
import { type Screen, squash } from "./screen.ts";

export interface Notice {
  /** The reset time, in words that `parseReset` accepts; null if the notice names none. */
  readonly time: string | null;
  /** Stays the same while the notice is on the screen, and tells it from most later ones. */
  readonly mark: string;
}

// These match squashed text. Without a time, a notice must say that the limit is used up.
const TOPIC = /limit|quota|capacity|usage|credits|429|toomanyrequests/;
const USED_UP =
  /(?:hit|reached|exceeded|exhausted)your|(?:usage|rate)limit(?:reached|exceeded)|quotaex/;
const WARNING = /\d%|approaching/;

/** How many rows a notice can have in a narrow pane. */
const ROWS = 8;

/** Returns the latest notice that begins in these rows. */
export function latestNotice(screen: Screen, from = 0, to = screen.rows.length): Notice | null {
  const [{ rows }, footer] = [screen, historyEnd(screen)];
  const flat = rows.map((row) => squash(row).toLowerCase());
  const near = (y: number): string => flat.slice(y, y + 2).join("");
  for (let y = to - 1; y >= from; y--) {
    if (flat[y] === "" || isTalk(rows, y)) continue;
    const begins = (words: RegExp): boolean =>
      (words.exec(near(y))?.index ?? Infinity) < (flat[y]?.length ?? 0);
    // A footer may show a title that the user has chosen.
    const isUsedUp = y < footer && begins(USED_UP) && TOPIC.test(near(y));
    if (!isUsedUp && (!begins(TOPIC) || WARNING.test(near(y)))) continue;
    const end = flat.findIndex((row, at) => at > y && (row === "" || at === y + ROWS));
    const paragraph = rows.slice(y, end === -1 ? undefined : end).join("\n");
    const [phrase] = resetPhrases(paragraph);
    // Claude Code adds a line about its own plan to continue.
    if (phrase === undefined && (!isUsedUp || /automatically/.test(paragraph))) continue;
    const time = phrase?.replace(/^(?!@)/, "resets ") ?? null;
    const before = flat.slice(0, y).join("").slice(-12);
    return { time, mark: sha256(`${before} ${time}`).slice(0, 16) };
  }
  return null;
}

/** Returns the notice with which a program has answered a ping. An older one may look the same. */
export function newNotice(before: Screen, after: Screen, text: string): Notice | null {
  const end = historyEnd(after);
  const ping = squash(text);
  const echo = after.rows.slice(0, end).findLastIndex((row) => {
    const flat = squash(row);
    return flat.endsWith(ping) || (flat.length > 1 && /^[ │┃]/.test(row) && ping.endsWith(flat));
  });
  const answer = echo === -1 ? null : latestNotice(after, echo + 1, end);
  const other = latestNotice(after, echo + 1);
  return answer ?? (other?.mark === latestNotice(before)?.mark ? null : other);
}

function historyEnd(screen: Screen): number {
  return recognise(screen)?.findBox(screen)?.top ?? screen.rows.length;
}

/** Whether a row holds words of the user or the model, which may well be about rate limits. */
function isTalk(rows: readonly string[], y: number): boolean {
  const head =
    rows.slice(0, y + 1).findLast((row) => /^(?:\S| {2}[⎿⚠]| {0,3}[│┃╹])/.test(row)) ?? "";
  const isSigned = /^ {5}\S/.test(rows[y] ?? "") && rows.slice(y).some((row) => /^ {5}▣/.test(row));
  return isSigned || /^ ?[❯›>]\s/.test(rows[y] ?? "") || /^[●⏺•✦] (?!API Error)/.test(head);
}
