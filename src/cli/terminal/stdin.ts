/** Tells what stdin is, and whether it has unread data. It consumes nothing, and does not wait. */
import { pipeState, unreadOffset } from "../../platform/libc.ts";
import { stdinName } from "../../platform/linux.ts";
import { nodeFs } from "../../platform/system.ts";
import type { Io, StdinType, UnreadStdin } from "./io.ts";

export function stdinType(env: Io["env"]): StdinType {
  const stats = nodeFs().fstatSync(0);
  if (stats.isCharacterDevice()) return "device";

  // A runner passes a file in memory on Linux, and a socket elsewhere. A shell passes neither.
  const isInDelivery = (env["OUTBOX_ID"] ?? "") !== "";
  if (isInDelivery && (stdinName()?.startsWith("/memfd:") ?? stats.isSocket())) return "delivery";

  return stats.isFIFO() || stats.isSocket() ? "pipe" : "file";
}

export function unreadStdin(env: Io["env"]): UnreadStdin {
  const type = stdinType(env);
  if (type === "pipe") {
    const state = pipeState(0);
    return state === "ended" ? "none" : state;
  }

  const offset = type === "file" ? unreadOffset(0) : null;
  if (offset === null) return "none";
  return offset === 0 ? "data" : "rest";
}
