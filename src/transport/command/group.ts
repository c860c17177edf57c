/**
 * Ends a whole process group. Each command leads a session and a group of its own, and a session
 * leader cannot leave its group. So the signal also reaches the command's children, unless they
 * made sessions of their own.
 */
import type { Clock } from "../../core/clock.ts";
import { hasOnlyZombies } from "../../platform/linux.ts";

/** Time between SIGTERM and SIGKILL. */
const TERM_GRACE_MS = 2_000;

/**
 * How long to wait for a killed group to vanish. A process in an uninterruptible wait survives
 * SIGKILL for longer, and we do not wait for it.
 */
const KILL_GRACE_MS = 300;

/** How often to check whether the group is gone. A check costs one system call. */
const LOOK_MS = 10;

/**
 * When to check whether only zombies are left, counted from SIGTERM. Each check reads the state of
 * every process on the machine, so there are few.
 */
const ZOMBIE_LOOKS_MS = [50, 250, 1_000];

/**
 * Sends SIGTERM, then SIGKILL after 2 s or as soon as `hurry` returns true. Returns when the group
 * is gone, after 2.3 s at the latest. The other members keep the whole 2 s if their leader dies
 * first: a shell dies at once of a signal that its child wants to handle.
 */
export async function endGroup(group: number, hurry: () => boolean, clock: Clock): Promise<void> {
  if (!hurry()) {
    signalGroup(group, "SIGTERM");
    // A stopped process handles SIGTERM only after it continues.
    signalGroup(group, "SIGCONT");

    const beganMs = clock.monotonicMs();
    const looks = [...ZOMBIE_LOOKS_MS];
    while (groupLives(group) && !hurry() && clock.monotonicMs() - beganMs < TERM_GRACE_MS) {
      if (clock.monotonicMs() - beganMs >= (looks[0] ?? Infinity)) {
        looks.shift();
        if (hasOnlyZombies(group)) {
          // The check may have missed a process that started meanwhile.
          signalGroup(group, "SIGKILL");
          return;
        }
      }
      await clock.sleep(LOOK_MS);
    }
  }

  const until = clock.monotonicMs() + KILL_GRACE_MS;
  while (groupLives(group) && clock.monotonicMs() < until) {
    signalGroup(group, "SIGKILL");
    await clock.sleep(LOOK_MS);
  }
}

/** Whether the group has any process left, zombies included. */
export function groupLives(group: number): boolean {
  return signalGroup(group, 0);
}

/** Returns false if there is no such group. */
function signalGroup(group: number, signal: NodeJS.Signals | 0): boolean {
  try {
    process.kill(-group, signal);
    return true;
  } catch (error) {
    // Only ESRCH means that the group is gone. EPERM means that it runs as another user by now.
    return !(error instanceof Error && "code" in error && error.code === "ESRCH");
  }
}
