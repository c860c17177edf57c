/** What has come of a message, in the fields that the library and `show --json` give it. */
import type { StoredResult } from "./dispatch.ts";
import { parseOrText } from "./json.ts";

/** Claims and lists do not read these columns. */
export interface Sequel extends StoredResult {
  /** The ID of the successor, if the message has ended as replaced. */
  readonly replaced_by: string | null;
  /** JSON text: what a handler last passed to `progress`. */
  readonly progress: string | null;
  /** When it did so, epoch seconds. */
  readonly progress_at: number | null;
}

interface SequelFields {
  readonly result?: unknown;
  readonly result_error?: string;
  readonly replaced_by?: string;
  readonly progress?: unknown;
  readonly progress_at?: number;
}

/** Leaves out what the message lacks, because `null` is a result like any other. */
export function sequelFields(sequel: Sequel): SequelFields {
  const { result, result_error, replaced_by, progress, progress_at } = sequel;
  return {
    ...(result !== null && { result: parseOrText(result) }),
    ...(result_error !== null && { result_error }),
    ...(replaced_by !== null && { replaced_by }),
    ...(progress !== null && { progress: parseOrText(progress) }),
    ...(progress_at !== null && { progress_at }),
  };
}
