/** Chooses where the tests keep their temporary files. */
import { mkdtempSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const MEMORY = "/dev/shm";
const NEEDED_BYTES = 4 * 2 ** 30;

/**
 * Returns a file system in memory if it is large enough and can run programs, because syncs cost
 * nothing there. Otherwise, or if TMPDIR is set, returns the usual directory.
 */
export function scratchRoot(): string {
  try {
    const { bavail, bsize } = statfsSync(MEMORY);
    const isUsable = process.env["TMPDIR"] === undefined && bavail * bsize >= NEEDED_BYTES;
    return isUsable && runsPrograms(MEMORY) ? MEMORY : tmpdir();
  } catch {
    return tmpdir();
  }
}

function runsPrograms(parent: string): boolean {
  const directory = mkdtempSync(join(parent, "outbox-probe-"));
  try {
    writeFileSync(join(directory, "probe"), "#!/bin/sh\n", { mode: 0o700 });
    return Bun.spawnSync([join(directory, "probe")]).success;
  } finally {
    rmSync(directory, { recursive: true });
  }
}
