/** Finds out where the stdout and stderr of this process lead, and whether it has a terminal. */
import type { BigIntStats } from "node:fs";
import { isAppending } from "../../platform/libc.ts";
import { nodeFs, orNull } from "../../platform/system.ts";

/** In /dev/null the order does not matter, and separate pipes keep a flood from hiding an error. */
export function areStreamsMerged(): boolean {
  const [stdout, stderr] = [statsOf(1), statsOf(2)];
  return stdout.dev === stderr.dev && stdout.ino === stderr.ino && !isNullDevice(stdout);
}

/**
 * Whether a stdout apart from stderr is known to be a log. Otherwise it is probably data, such as a
 * dump. Service managers collect logs through a socket.
 */
export function isStdoutLog(): boolean {
  const stdout = statsOf(1);
  if (stdout.isSocket()) return true;
  if (stdout.isFile()) return isAppending(1);
  if (!stdout.isCharacterDevice()) return false;
  return isNullDevice(stdout) || process.getBuiltinModule("node:tty").isatty(1);
}

/** A process under cron or a service manager has none, and a logout takes it away. */
export function hasControllingTerminal(): boolean {
  const { closeSync, constants, openSync } = nodeFs();
  const descriptor = orNull(() => openSync("/dev/tty", constants.O_RDONLY | constants.O_NONBLOCK));
  if (descriptor !== null) closeSync(descriptor);
  return descriptor !== null;
}

function statsOf(descriptor: 1 | 2): BigIntStats {
  return nodeFs().fstatSync(descriptor, { bigint: true });
}

function isNullDevice(stats: BigIntStats): boolean {
  const nullDevice = nodeFs().statSync("/dev/null", { bigint: true, throwIfNoEntry: false });
  return stats.isCharacterDevice() && stats.rdev === nullDevice?.rdev;
}
