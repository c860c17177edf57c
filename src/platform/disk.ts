/** Checks the disk of a database: whether it is full, read-only or on the network. */
import { statSync } from "node:fs";
import { dirname } from "node:path";
import type { Disk } from "../diagnostics/database_problems.ts";
import { isAddress } from "../core/text.ts";
import { isFull, isReadOnly } from "./files.ts";
import { networkAt } from "../store/sqlite/file/file.ts";

/** Returns null if nothing is wrong, or if the disk cannot be checked. */
export function diskTroubleAt(path: string, allowNetworkFs: boolean): Disk | null {
  if (isAddress(path)) return null;
  const directory = dirname(path);
  try {
    if (isFull(directory)) return { is: "full", mount: mountOf(directory) };
    if (isReadOnly(directory)) return { is: "read-only", mount: mountOf(directory) };
    if (!allowNetworkFs && networkAt(path) !== null)
      return { is: "network", mount: mountOf(directory) };
    return null;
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
