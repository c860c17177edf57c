/**
 * Writes lines to stderr without waiting for a reader. The reader may be a pager, a stopped
 * terminal or a sleeping program. Lines that cannot be written yet are kept here. Above one
 * megabyte, new lines are dropped, and one line says how many.
 */
import type { Clock } from "../../core/clock.ts";
import { count } from "../../core/format.ts";

/** Formats the warning that says how many lines were dropped. */
export type GapLine = (lines: number) => string;

/** @example gapText(12) === "12 lines dropped because the output was blocked" */
export function gapText(lines: number): string {
  return `${count(lines, "line")} dropped because the output was blocked`;
}

/** About 10,000 lines of a runner's log. */
const LIMIT_BYTES = 1_048_576;
/** The pause between two tries to write. */
const RETRY_MS = 100;

export class UnreadLines {
  private readonly write: (bytes: Uint8Array) => number;
  private readonly clock: Clock;
  /** Oldest first. A part of the first line may be written already. */
  private waiting: Uint8Array[] = [];
  private waitingBytes = 0;
  /** How many lines were dropped after those in `waiting`, and the line that will say so. */
  private gap: { readonly lines: number; readonly line: GapLine } | null = null;
  private isRetrying = false;

  /** @param write writes as many bytes as fit, and returns how many */
  constructor(write: (bytes: Uint8Array) => number, clock: Clock) {
    this.write = write;
    this.clock = clock;
  }

  /** Writes a line, now or as soon as there is room for it. */
  add(line: string, gapLine: GapLine): void {
    this.flush();
    const bytes = new TextEncoder().encode(`${line}\n`);
    const fits = this.waiting.length === 0 || this.waitingBytes + bytes.length <= LIMIT_BYTES;
    // Once a line is dropped, so are all further lines, until the warning about the gap is queued.
    if (fits && this.gap === null) this.keep(bytes);
    else this.gap = { lines: (this.gap?.lines ?? 0) + 1, line: gapLine };
    if (!this.flush() && !this.isRetrying) void this.retry();
  }

  /** Writes as much as fits. Returns whether nothing is left. */
  flush(): boolean {
    try {
      for (let first = this.waiting[0]; first !== undefined; first = this.waiting[0]) {
        const written = this.write(first);
        this.waitingBytes -= written;
        if (written < first.length) {
          this.waiting[0] = first.subarray(written);
          return false;
        }
        this.waiting.shift();
        if (this.waiting.length === 0) this.keepGapLine();
      }
    } catch {
      // The reader is gone, so nobody will read the rest.
      [this.waiting, this.waitingBytes, this.gap] = [[], 0, null];
    }
    return true;
  }

  private async retry(): Promise<void> {
    this.isRetrying = true;
    while (!this.flush()) await this.clock.sleep(RETRY_MS);
    this.isRetrying = false;
  }

  private keep(bytes: Uint8Array): void {
    this.waiting.push(bytes);
    this.waitingBytes += bytes.length;
  }

  private keepGapLine(): void {
    if (this.gap === null) return;
    const { lines, line } = this.gap;
    this.gap = null;
    this.keep(new TextEncoder().encode(`${line(lines)}\n`));
  }
}
