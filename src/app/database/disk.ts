/** Checks the disk of a database: whether it is full, read-only or on the network. */
import { realpathSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { isConnectionUrl } from "../../core/text.ts";
import type { Disk } from "../../diagnostics/database_problems.ts";
import { isFull, isReadOnly, refusesNewFile } from "../../platform/files.ts";
import { orNull } from "../../platform/system.ts";
import { networkAt } from "../../store/sqlite/file/file.ts";
import { NEEDED_BYTES } from "../../store/sqlite/file/full_disk.ts";

/** Larger transactions need more, and some file systems refuse writes before they are full. */
const LOW_BYTES = 4 * 1_024 * 1_024;

/** Returns null if nothing is wrong, or if the disk cannot be checked. */
export function diskProblemAt(path: string, allowNetworkFs: boolean): Disk | null {
  if (isConnectionUrl(path)) return null;
  const directory = dirname(orNull(() => realpathSync(path)) ?? path);
  try {
    const isLow = isFull(directory, (size) => Math.min(LOW_BYTES, size / 4));
    const hasNoRoom = isFull(directory, () => NEEDED_BYTES) || (isLow && refusesNewFile(directory));
    if (hasNoRoom) return { is: "full", mount: mountOf(directory) };

    if (isReadOnly(directory)) return { is: "read-only", mount: mountOf(directory) };
    if (!allowNetworkFs && networkAt(path) !== null)
      return { is: "network", mount: mountOf(directory) };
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
