/** What has come of a message, in the fields that the library and `show --json` give it. */
import type { StoredResult } from "./dispatch.ts";
import { parseOrText } from "./json.ts";

/** Claims and lists do not read these. */
export interface Sequel extends StoredResult {
  /** The ID of the successor, if the message has ended as replaced. */
  readonly replaced_by: string | null;
  readonly progress: StoredProgress | null;
}

/** What a handler last passed to `progress`. */
export interface StoredProgress {
  /** JSON text. */
  readonly value: string;
  /** When it did so, epoch seconds. */
  readonly at: number;
}

interface SequelFields {
  readonly result?: unknown;
  readonly result_error?: string;
  readonly replaced_by?: string;
  readonly progress?: unknown;
  readonly progress_at?: number;
}

/** Leaves out what the message lacks, because `null` is a result like any other. */
export function sequelFields({
  result,
  result_error,
  replaced_by,
  progress,
}: Sequel): SequelFields {
  return {
    ...(result !== null && { result: parseOrText(result) }),
    ...(result_error !== null && { result_error }),
    ...(replaced_by !== null && { replaced_by }),
    ...(progress !== null && { progress: parseOrText(progress.value), progress_at: progress.at }),
  };
}
