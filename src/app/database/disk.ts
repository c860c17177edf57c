/** Checks the disk of a database: whether it is full, read-only or on the network. */
import { statSync } from "node:fs";
import { dirname } from "node:path";
import { isConnectionUrl } from "../../core/text.ts";
import type { Disk } from "../../diagnostics/database_problems.ts";
import { isFull, isReadOnly } from "../../platform/files.ts";
import { networkAt } from "../../store/sqlite/file/file.ts";

/** With less space, SQLite cannot create its log and commit even a short message. */
const LEAST_BYTES = 72 * 1_024;
/** Larger transactions need more, and some file systems refuse writes before they are full. */
const LOW_BYTES = 4 * 1_024 * 1_024;

/** Returns null if nothing is wrong, or if the disk cannot be checked. */
export function diskProblemAt(path: string, allowNetworkFs: boolean): Disk | null {
  if (isConnectionUrl(path)) return null;
  const directory = dirname(path);
  try {
    if (isFull(directory, () => LEAST_BYTES)) return { is: "full", mount: mountOf(directory) };
    if (isReadOnly(directory)) return { is: "read-only", mount: mountOf(directory) };
    if (!allowNetworkFs && networkAt(path) !== null)
      return { is: "network", mount: mountOf(directory) };
    const isLow = isFull(directory, (size) => Math.min(LOW_BYTES, size / 4));
    return isLow ? { is: "almost full", mount: mountOf(directory) } : null;
  } catch {
    return null; // opening the database reports the error
  }
}

/** Returns the mount point of a directory. */
function mountOf(directory: string): string {
  const { dev } = statSync(directory);
  const above = dirname(directory);
  return above === directory || statSync(above).dev !== dev ? directory : mountOf(above);
}
