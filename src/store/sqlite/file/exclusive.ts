/** Keeps all other processes out of a database file, even one that SQLite cannot read and lock. */
import { closeSync, constants, openSync } from "node:fs";
import type { Clock } from "../../../core/clock.ts";
import { OutboxError, refusedCode } from "../../../core/errors.ts";
import { tryLock } from "../../../platform/libc.ts";
import { processesWithFile } from "../../../platform/linux.ts";
import { processesWithPath } from "../../../platform/macos.ts";
import { makeFile } from "./make_file.ts";

/** Long enough for an `enqueue` to finish. A runner or an application would never leave. */
const WAIT_MS = 3_000;
const AGAIN_MS = 10;

/**
 * Opens and locks a database that nobody is using, and creates it if it is missing. A process that
 * comes later waits as for any write. Closing any descriptor of the file ends the lock.
 * @returns the descriptor
 * @throws OutboxError `busy`
 */
export async function openExclusively(real: string, clock: Clock): Promise<number> {
  // An idle connection holds a lock only in WAL mode, so the processes are examined too.
  let staying = [...processesUsing(real).keys()];
  const deadlineMs = clock.monotonicMs() + WAIT_MS;
  for (;;) {
    if (staying.length === 0 && !isLogInUse(real)) {
      makeFile(real, false);
      const file = openLocked(real);
      if (file !== null) return file;
    }

    if (clock.monotonicMs() >= deadlineMs) throw inUse(real);
    await clock.sleep(AGAIN_MS);
    const using = processesUsing(real);
    staying = staying.filter((pid) => using.has(pid));
  }
}

/** Missing a process that the system hides is safe, because each transaction needs a lock. */
function processesUsing(real: string): Map<number, string> {
  const found = new Map(
    (process.platform === "darwin" ? processesWithPath : processesWithFile)(real),
  );
  found.delete(process.pid);
  return found;
}

/** Processes that use a WAL lock its `-shm` file, which remains if the database is deleted. */
function isLogInUse(real: string): boolean {
  try {
    const index = openLocked(`${real}-shm`);
    if (index !== null) closeSync(index);
    return index === null;
  } catch (error) {
    if (refusedCode(error) === "ENOENT") return false;
    throw error;
  }
}

function openLocked(path: string): number | null {
  const file = openSync(path, constants.O_RDWR | constants.O_NOFOLLOW);
  if (tryLock(file)) return file;
  closeSync(file);
  return null;
}

function inUse(real: string): OutboxError {
  const names = Array.from(processesUsing(real), ([pid, name]) => `${name} (process ${pid})`);
  return new OutboxError(
    "busy",
    `database ${real} is in use by ${names.join(", ") || "another process"}, so nothing was changed`,
    "stop every runner, dashboard and application that has it open, then try again",
  );
}
