/**
 * Cuts a job's output to the room in a report. The end of the output gets at least two thirds. The
 * rest is for earlier errors, because a file list or a stack trace often follows the reason.
 * Lengths are in UTF-16 units, and an ellipsis marks each cut.
 */
import { prefix } from "../../core/text.ts";
import { endingOf, type ErrorLine, errorLines } from "../process/error_lines.ts";

/** An earlier line also takes a line feed, and a line with an ellipsis before it. */
const LINE_OVERHEAD = 3;
/** A line that had to be shortened further would say nothing. */
const SHORTEST_PART = 60;

/** Returns stdout, and then stderr, which gets at least two thirds of the room. */
export function excerptOfBoth([stdout = "", stderr = ""]: readonly string[], room: number): string {
  if (stdout === "" || stderr === "") return excerptOf(stdout + stderr, room);

  const keptForStdout = Math.min(stdout.length, Math.floor(room / 3));
  const error = excerptOf(stderr, room - keptForStdout - 1);
  return `${excerptOf(stdout, room - error.length - 1)}\n${error}`;
}

function excerptOf(text: string, room: number): string {
  if (text.length <= room) return text;

  // Returns where the end begins, after its ellipsis, if these lines stand before it.
  const cutFor = (lines: readonly ErrorLine[]): number => text.length - room + lengthOf(lines) + 1;

  const share = Math.floor(room / 3);
  const latestCut = cutFor([]) + share;
  const chosen = chosenErrors(text, latestCut, share);

  // The end takes the room that is left, and may then include the last of these lines anyway.
  while ((chosen.at(-1)?.start ?? -1) >= cutFor(chosen.slice(0, -1))) chosen.pop();

  let excerpt = "";
  let nextLine = 0;
  for (const line of chosen) {
    excerpt += `${line.start > nextLine ? "…\n" : ""}${line.text}\n`;
    nextLine = line.end + 1;
  }

  // Without a gap, the text goes on where the last of them ends, which can be within its line.
  const cut = cutFor(chosen);
  if (cut <= nextLine) return excerpt.slice(0, -1) + text.slice(nextLine - 1);
  return `${excerpt}…${text.slice(cut).replace(/^[\uDC00-\uDFFF]/, "")}`;
}

function lengthOf(lines: readonly ErrorLine[]): number {
  return lines.reduce((sum, { text }) => sum + text.length + LINE_OVERHEAD, 0);
}

/** Returns errors that begin before the cut and fit into `share`, in the order of the text. */
function chosenErrors(text: string, cut: number, share: number): ErrorLine[] {
  const lines = byPriority(errorLines(text), cut);

  const chosen: ErrorLine[] = [];
  for (const line of lines) {
    // One long line must leave some room for a second.
    const left = share - lengthOf(chosen) - LINE_OVERHEAD;
    const room = lines.length === 1 ? left : Math.min(left, Math.floor((share * 2) / 3));

    // The end has the rest of a line that reaches into it.
    const isAcrossCut = line.end > cut && line.text.length > room;
    const part = isAcrossCut ? partBefore(cut, line) : line;
    if (part.text.length <= room) chosen.push(part);
    else if (room >= SHORTEST_PART) chosen.push({ ...part, text: withoutMiddle(part.text, room) });
  }
  return chosen.toSorted((a, b) => a.start - b.start);
}

function partBefore(cut: number, line: ErrorLine): ErrorLine {
  const text = prefix(line.text, cut - line.start);
  return { ...line, text, end: line.start + text.length };
}

/**
 * Puts reasons before other errors, and both before the errors that repeat a reason, such as the
 * same refusal for another file.
 */
function byPriority(lines: readonly ErrorLine[], cut: number): ErrorLine[] {
  const shown = lines.filter(({ start }) => start >= cut);
  const seenTexts = new Set(shown.map(({ text }) => text));
  const seenEndings = new Set(shown.map(endingOf));

  const reasons: ErrorLine[] = [];
  const others: ErrorLine[] = [];
  const repeats: ErrorLine[] = [];
  for (const line of lines) {
    if (seenTexts.has(line.text)) continue;
    const ending = endingOf(line);
    if (seenEndings.has(ending)) repeats.push(line);
    else (line.hasReason ? reasons : others).push(line);
    seenTexts.add(line.text);
    seenEndings.add(ending);
  }

  // The first error is often the cause. The last ones must not be lost to harmless earlier ones.
  const firstThenLast = (group: ErrorLine[]): ErrorLine[] =>
    group.slice(0, 1).concat(group.slice(1).toReversed());
  return [reasons, others, repeats].flatMap(firstThenLast);
}

/** A long error begins with what failed, and ends with why. */
function withoutMiddle(line: string, room: number): string {
  const start = prefix(line, Math.floor(room / 2));
  return `${start}…${line.slice(start.length + 1 - room).replace(/^[\uDC00-\uDFFF]/, "")}`;
}
