/**
 * Keeps a few lines of the output that `OutputTail` drops: the errors, and the labels of secrets,
 * whose values a quoted line can repeat.
 *
 * Reading every line would slow a job that prints gigabytes, whereas a search for fixed bytes is as
 * fast as a copy.
 *
 * 1. The lines with one of the `MARKS` are collected as bytes. Each mark has an allowance, so one
 *    that ordinary lines have, as `: ` in `file: OK`, soon runs out, while the others go on.
 * 2. Those lines are read only when their buffer is full, or when a report needs them.
 */
import { withoutCallArguments } from "../../transport/secrets/runtime_calls.ts";
import { withoutTraceArguments } from "../../transport/secrets/shell_traces.ts";
import { endingOf, type ErrorLine, errorLines } from "./error_lines.ts";
import { LOST_PART, readable } from "./readable.ts";

export interface EarlierLines {
  readonly errors: readonly string[];
  /** Lines that may label a secret. */
  readonly labels: readonly string[];
}

/** Every error has a space. A word lacks its first letter if that can have either case. */
const MARKS = [" ", "=", ": ", "rror", "ERR", "FA"];
/** Each search takes time, so these serve only the start. A quote can end a trace of many lines. */
const EARLY_MARKS = [
  "ail",
  "atal",
  "xception",
  "not ",
  "nable",
  "enied",
  "efused",
  "No ",
  "+ ",
  "'",
  "@",
];
const EARLY_BYTES = 64 * 2 ** 20;

const FIRST_ALLOWANCE = 512 * 1_024;
/** The share of the output that is added to each allowance. */
const ALLOWANCE_SHARE = 1 / 8_000;
/** A short line takes as long to collect as one of this length. */
const LEAST_COST = 64;
/** This much output without a mark ends a flood of lines that have it. */
const PAUSE_BYTES = 1_024;

const COLLECTED_BYTES = 768 * 1_024;
/** A longer line loses its middle. */
const LINE_BYTES = 8_192;
const LINE_FEED = 0x0a;

/** How many of the first lines of each group are kept, and how many of the latest. */
const KEPT_ERRORS = 5;
const KEPT_LABELS = 30;

/** A part of every label that `labelled_secrets.ts` knows. */
const LABEL = /pass|pwd|key|token|secret|webhook|auth|cookie|curl|mysql|mariadb|:\/\/\S{1,200}@/i;

export class LineKeeper {
  private searchedBytes = 0;
  /** How much of its allowance each mark has used. */
  private readonly spent = new Map<string, number>();
  private collected = Buffer.alloc(0);
  private length = 0;
  private errors: readonly ErrorLine[] = [];
  private labels: readonly string[] = [];

  /** Takes whole lines, and keeps no reference to them. */
  add(bytes: Buffer): void {
    const marks = this.searchedBytes < EARLY_BYTES ? [...MARKS, ...EARLY_MARKS] : MARKS;
    this.searchedBytes += bytes.length;

    const starts = marks.flatMap((mark) => this.linesWith(mark, bytes));
    let end = -1;
    for (const start of Uint32Array.from(starts).toSorted()) {
      if (start < end) continue;
      end = endOfLine(bytes, start);
      this.collect(bytes, start, end);
    }
  }

  kept(): EarlierLines {
    this.readCollected();
    return { errors: this.errors.map(({ text }) => text), labels: this.labels };
  }

  /** Returns the starts of the lines with this mark, as far as its allowance goes. */
  private linesWith(mark: string, bytes: Buffer): number[] {
    const allowance = FIRST_ALLOWANCE + this.searchedBytes * ALLOWANCE_SHARE;
    let spent = this.spent.get(mark) ?? 0;

    const starts: number[] = [];
    let at = bytes.indexOf(mark);
    while (at !== -1 && spent < allowance) {
      const start = bytes.lastIndexOf(LINE_FEED, at) + 1;
      const end = endOfLine(bytes, at);
      starts.push(start);
      spent += Math.max(LEAST_COST, Math.min(end - start, LINE_BYTES));
      at = bytes.indexOf(mark, end);
    }

    // If a flood of errors ends here, its last line is worth a debt.
    const last = at === -1 || spent >= 2 * allowance ? -1 : bytes.lastIndexOf(mark);
    if (last !== -1 && endOfLine(bytes, last) < bytes.length - PAUSE_BYTES) {
      starts.push(bytes.lastIndexOf(LINE_FEED, last) + 1);
      spent += PAUSE_BYTES;
    }

    this.spent.set(mark, spent);
    return starts;
  }

  private collect(bytes: Buffer, start: number, end: number): void {
    if (this.collected.length === 0) this.collected = Buffer.allocUnsafe(COLLECTED_BYTES);
    if (this.length + 2 * LINE_BYTES > COLLECTED_BYTES) this.readCollected();

    const { collected } = this;
    if (end - start <= LINE_BYTES) this.length += bytes.copy(collected, this.length, start, end);
    else {
      this.length += bytes.copy(collected, this.length, start, start + LINE_BYTES / 2);
      this.length += collected.write(LOST_PART, this.length);
      this.length += bytes.copy(collected, this.length, end - LINE_BYTES / 2, end);
    }
    collected[this.length++] = LINE_FEED;
  }

  private readCollected(): void {
    const lines = this.collected.toString("utf8", 0, this.length).split("\n");
    this.length = 0;
    // A line with a NUL is binary data.
    const text = readable(lines.filter((line) => !line.includes("\0")).join("\n"));

    // A command can have several lines, of which one alone would not be known as a part of it.
    const withoutArguments = withoutCallArguments(withoutTraceArguments(text));
    const errors = [...this.errors, ...errorLines(withoutArguments)];
    const reasons = errors.filter(({ hasReason }) => hasReason);
    const others = errors.filter(({ hasReason }) => !hasReason);
    const chosen = new Set([reasons, others].flatMap((all) => fewOf(all, endingOf, KEPT_ERRORS)));
    this.errors = errors
      .filter((error) => chosen.has(error))
      .map((error) => ({ ...error, text: copyOf(error.text) }));

    const labels = [...this.labels, ...text.split("\n").filter((line) => LABEL.test(line))];
    this.labels = fewOf([...new Set(labels)], labelOf, KEPT_LABELS).map(copyOf);
  }
}

function endOfLine(bytes: Buffer, at: number): number {
  const end = bytes.indexOf(LINE_FEED, at);
  return end === -1 ? bytes.length : end;
}

/** Returns enough of the label to tell it from others. */
function labelOf(line: string): string {
  const at = line.search(LABEL);
  return line.slice(Math.max(0, at - 6), at + 4).replace(/\d/g, "0");
}

/**
 * Returns the first and the latest of the items with a new key, and likewise of those that repeat
 * one. So thousands of similar lines do not push out a different one between them.
 */
function fewOf<T>(items: readonly T[], keyOf: (item: T) => string, count: number): T[] {
  const seen = new Set<string>();
  const distinct: T[] = [];
  const repeats: T[] = [];
  for (const item of items) {
    const key = keyOf(item);
    (seen.has(key) ? repeats : distinct).push(item);
    seen.add(key);
  }
  return [distinct, repeats].flatMap((group) =>
    group.filter((_, at) => at < count || at >= group.length - count),
  );
}

/** A part of a string keeps the whole string in memory. */
function copyOf(text: string): string {
  return Buffer.from(text).toString();
}
