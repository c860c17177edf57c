/** Opens a database on a disk that has no room for the `-shm` file, which SQLite maps into memory. */
import { OutboxError } from "../../../core/errors.ts";
import { isFull, tryStats } from "../../../platform/files.ts";
import { nodeFs, orNull } from "../../../platform/system.ts";

/** SQLite reserves that file by writing one byte in every so many. */
const RESERVED_EVERY = 4_096;
/** The least size of that file. */
const SHARED_BYTES = 32 * 1_024;
/** The room for that file and one ordinary commit. With less, a disk counts as full. */
export const NEEDED_BYTES: number = SHARED_BYTES + 96 * 1_024;

/**
 * With smaller blocks, as on a small ext4 disk, the file has holes, which SQLite fills only after
 * the first commit. If the disk has no room then, the system ends the process with SIGBUS, and
 * SQLite gets no chance to report an error.
 * @throws OutboxError `io` if opening the database would have that effect
 */
export function checkRoomToOpen(path: string): void {
  const disk = orNull(() => nodeFs().statfsSync(path));
  const leavesHoles = disk !== null && disk.bsize < RESERVED_EVERY;
  if (!leavesHoles || !isFull(path, () => NEEDED_BYTES)) return;

  // Another process that has the database open may have filled the holes already.
  const allocatedBytes = (tryStats(companion(path, "shm"))?.blocks ?? 0) * 512;
  if (allocatedBytes >= SHARED_BYTES) return;

  const message = `database ${path}: the disk is full`;
  throw new OutboxError("io", message, "free up disk space", { limitedTo: "this moment" });
}

/** Whether the error may come from a full disk, and the file has every commit without its log. */
export function isReadableAlone(error: unknown, path: string): boolean {
  const isTransient = error instanceof OutboxError && error.limitedTo === "this moment";
  return isTransient && (tryStats(companion(path, "wal"))?.size ?? 0) === 0;
}

function companion(path: string, suffix: "shm" | "wal"): string {
  return `${orNull(() => nodeFs().realpathSync(path)) ?? path}-${suffix}`;
}
