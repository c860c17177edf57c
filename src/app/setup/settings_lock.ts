/** Keeps the commands that edit settings from reading a file before another one has saved it. */
import {
  closeSync,
  constants,
  fstatSync,
  lstatSync,
  openSync,
  realpathSync,
  rmSync,
} from "node:fs";
import { dirname, join } from "node:path";
import type { Clock } from "../../core/clock.ts";
import { OutboxError } from "../../core/errors.ts";
import { tryLock } from "../../platform/libc.ts";
import { orNull } from "../../platform/system.ts";

const WAIT = { tries: 100, pauseMs: 100 };
const FLAGS = constants.O_CREAT | constants.O_RDWR | constants.O_NOFOLLOW;

/**
 * Locks the directory of a settings file, because all settings files there share their secret
 * files. The system releases the lock when the process ends. Returns null if the directory is
 * missing or read-only, which the edit itself deals with.
 * @throws OutboxError `no`
 */
export async function lockSettings(
  file: string,
  clock: Pick<Clock, "sleep">,
): Promise<Disposable | null> {
  const directory = dirname(orNull(() => realpathSync(file)) ?? file);
  const path = join(directory, ".outbox.lock");

  for (let tries = 0; tries < WAIT.tries; tries++) {
    const descriptor = orNull(() => openSync(path, FLAGS, 0o600));
    if (descriptor === null) return null;
    const unlock = (): void => {
      orNull(() => rmSync(path));
      closeSync(descriptor);
    };

    // The previous holder may have deleted the file since it was opened.
    if (tryLock(descriptor) && orNull(() => lstatSync(path).ino) === fstatSync(descriptor).ino)
      return { [Symbol.dispose]: unlock };
    closeSync(descriptor);
    await clock.sleep(WAIT.pauseMs);
  }

  throw new OutboxError(
    "no",
    `another command is changing the settings in ${directory}`,
    "repeat this command when it has ended",
  );
}
