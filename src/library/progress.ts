/**
 * The function `progress` of one attempt. It turns each value into JSON at once, so that the
 * handler may go on changing that value, and leaves the JSON to the `ProgressWriter`.
 */
import type { Dispatch } from "../core/dispatch.ts";
import { hostClock } from "../platform/host.ts";
import { jsonWithin, problemText } from "./handler_values.ts";
import { log, messageName } from "./log.ts";
import type { ProgressWriter } from "./progress_writer.ts";

const LIMIT_BYTES = 4_096;

export class AttemptProgress {
  private readonly dispatch: Dispatch;
  private readonly writer: Pick<ProgressWriter, "add">;
  private hasEnded = false;
  /** Resolves once the first problem is logged; null while there is none. */
  private logging: Promise<void> | null = null;

  constructor(dispatch: Dispatch, writer: Pick<ProgressWriter, "add">) {
    this.dispatch = dispatch;
    this.writer = writer;
  }

  /** Never throws. */
  readonly report = (value: unknown): void => {
    if (this.hasEnded) return;
    try {
      // A list that grows with each row would otherwise make each call slower than the last.
      if (this.logging !== null && roomAfter(value, LIMIT_BYTES) < 0) return;

      const json = jsonWithin(LIMIT_BYTES, value, "progress");
      this.writer.add({ json, atMs: hostClock.monotonicMs(), claim: this.dispatch, source: this });
    } catch (cause) {
      this.notStored(cause);
    }
  };

  /** Logs only the first problem of the attempt. */
  notStored(cause: unknown): void {
    const problem = `the progress of ${messageName(this.dispatch)} cannot be stored`;
    // Not even a console that throws may fail the job.
    this.logging ??= problemText(problem, cause)
      .then(log)
      .catch(() => {});
  }

  /** Ignores later calls. If it returns a promise, await that, or a line may never be logged. */
  end(): Promise<void> | null {
    this.hasEnded = true;
    return this.logging;
  }
}

/** Subtracts a lower bound of the value's size as JSON, and stops reading once no room is left. */
function roomAfter(value: unknown, room: number): number {
  if (typeof value === "string") return room - value.length;
  if (Array.isArray(value) && value.length > room) return -1;

  let left = room;
  for (const part of partsOf(value)) {
    if (left < 0) break;
    left = roomAfter(part, left - 1);
  }
  return left;
}

/** Other objects than arrays and plain ones may be stored in a shorter form. */
function partsOf(value: unknown): readonly unknown[] {
  if (typeof value !== "object" || value === null || "toJSON" in value) return [];
  if (Array.isArray(value)) return value;
  return Object.getPrototypeOf(value) === Object.prototype ? Object.values(value) : [];
}
