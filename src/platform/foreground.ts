/** Finds out which processes get the signals of our terminal, such as that of Ctrl-C. */
import { fromLoaded } from "./libc.ts";
import { isInForegroundByProc } from "./linux.ts";
import { nodeFs, orNull } from "./system.ts";

/**
 * Whether this process, or a child of it, is in the foreground of our terminal. Returns null if
 * that is unknown, as for a process that has ended.
 */
export function isInForeground(pid: number): boolean | null {
  return isInForegroundByProc(pid) ?? isInForegroundByLibc(pid);
}

/** Works without /proc. Neither function is variadic, so macOS passes their arguments as usual. */
export function isInForegroundByLibc(pid: number): boolean | null {
  const c = fromLoaded({
    getpgid: { args: ["i32"], returns: "i32" },
    tcgetpgrp: { args: ["i32"], returns: "i32" },
  });
  const group = c?.getpgid(pid) ?? -1;
  if (c === null || group === -1) return null;

  // A process without a controlling terminal cannot open /dev/tty.
  const { closeSync, constants, openSync } = nodeFs();
  const terminal = orNull(() => openSync("/dev/tty", constants.O_RDONLY | constants.O_NONBLOCK));
  if (terminal === null) return false;
  const foregroundGroup = c.tcgetpgrp(terminal);
  closeSync(terminal);
  return group === foregroundGroup;
}
