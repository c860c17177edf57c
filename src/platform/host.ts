/** The only place that reads the clock or draws randomness. */
import type { Clock, Entropy, MachineTime, Standing, Zone } from "../core/clock.ts";
import { refusedCode } from "../core/errors.ts";
import { openMachineClock } from "./libc.ts";
import { bootId, hasOwnProc, ownNamespace, startOf } from "./linux.ts";
import { bootSession } from "./macos.ts";
import { MAX_TIMER_MS, real, setTimer, unfaked } from "./timers.ts";

const performance = unfaked(globalThis, "performance");
const hrtime = unfaked(process, "hrtime");

export const hostClock: Clock = {
  now: () => Date.now() / 1_000,
  monotonicMs: () => performance.now(),
  machine: () => ((shared ??= openShared() ?? "none") === "none" ? null : shared()),
  uptimeS: () => process.getBuiltinModule("node:os").uptime(),
  sleep: (ms, signal) =>
    new Promise((resolve) => {
      if (signal?.aborted) return resolve();
      // Even a timer of 0 ms takes a whole millisecond.
      if (ms <= 0) return void real.setImmediate(resolve);
      const wake = (): void => {
        cancel();
        signal?.removeEventListener("abort", wake);
        resolve();
      };
      const cancel = setTimer(wake, Math.min(ms, MAX_TIMER_MS));
      signal?.addEventListener("abort", wake, { once: true });
    }),
};

let shared: (() => MachineTime) | "none" | undefined;

/**
 * Opens the clock that all processes of the machine share. Only claims and inboxes need it, so an
 * enqueue does not pay for it.
 */
function openShared(): (() => MachineTime) | null {
  // On Linux, Node's hrtime is that clock. Bun's counts from the start of the process.
  const seconds =
    typeof Bun === "undefined" && process.platform === "linux"
      ? () => Number(hrtime.bigint()) / 1e9
      : openMachineClock();
  const boot = seconds === null ? null : thisBoot();
  return seconds === null || boot === null ? null : () => ({ boot, s: seconds() });
}

/** Identifies this boot of this machine. */
export function thisBoot(): string | null {
  return process.platform === "darwin" ? bootSession() : bootId();
}

export const hostZone: Zone = {
  utcOffsetS: (epochS) => new Date(epochS * 1_000).getTimezoneOffset() * -60,
};

export const hostEntropy: Entropy = {
  id: () => (typeof Bun === "undefined" ? uuidV7() : Bun.randomUUIDv7()).replaceAll("-", ""),
  signalId: () => crypto.randomUUID(),
  token: () => crypto.getRandomValues(Buffer.alloc(16)).toString("hex"),
  random: () => Math.random(),
};

/** Replaces the first 48 bits of a random UUID with the time, and its version with 7. */
function uuidV7(): string {
  return `${Date.now().toString(16).padStart(12, "0")}7${crypto.randomUUID().slice(15)}`;
}

/**
 * A process that holds a claim or an inbox entry. The start time is there because process IDs are
 * reused.
 */
export interface Holder {
  readonly host: string;
  /**
   * The PID namespace of `pid`. Null if the system has none, or an older version wrote the holder.
   */
  readonly namespace: string | null;
  readonly pid: string;
  readonly start: string;
}

/**
 * Names this process as a holder. Synchronous, because a program claims inside its own transaction.
 */
export function ownHolder(): string {
  const start = startOf("self") ?? String(Math.floor(performance.timeOrigin / 1_000));
  return holderOf(String(process.pid), start);
}

/** Names another process of this host as a holder. Without /proc, its start time is "0". */
export function holderOf(pid: string, start: string = startOf(pid) ?? "0"): string {
  return [hostName(), ownNamespace(), pid, start].filter((part) => part !== null).join(" ");
}

/**
 * Ignores a suffix such as ` #2`, which distinguishes the library workers of one process.
 * @example parseHolder("desk pid:[4026531836] 4711 8839201")?.pid === "4711"
 */
export function parseHolder(holder: string): Holder | null {
  const parts = /^(.*?)(?: (pid:\[[0-9]+\]))? ([0-9]+) ([0-9]+)(?: #[0-9]+)?$/s.exec(holder);
  if (parts === null) return null;
  const [, host = "", namespace = null, pid = "", start = ""] = parts;
  return { host, namespace, pid, start };
}

export interface Holders {
  /** @example "desk pid:[4026531836] 4711 8839201" */
  readonly own: string;
  /** Whether this holder is a process of this host that may still be alive. */
  isAlive(holder: string): boolean;
  /** Whether this holder is known to have exited. False if it cannot be seen from here. */
  isGone(holder: string, boot?: string): boolean;
}

export async function hostHolders(): Promise<Holders> {
  return {
    own: ownHolder(),
    isAlive(holder) {
      const found = parseHolder(holder);
      return found !== null && isWithinSight(found) && standingOf(holder) !== "gone";
    },
    isGone: (holder, boot) => standingOf(holder, boot) === "gone",
  };
}

/**
 * Says whether the process that this holder names is alive. /proc tells a process from a later one
 * with the same ID. Without /proc, an ID in use proves nothing, but an unused ID proves that the
 * process is gone. If the ID was reused, an inbox entry of the ended process stays taken for a day.
 * @param boot the boot in which the process ran, if that is known
 */
export function standingOf(holder: string, boot?: string): Standing {
  const found = parseHolder(holder);
  if (found === null || !isWithinSight(found, boot)) return "unknown";

  const seesProcesses = hasOwnProc();
  const start = seesProcesses ? startOf(found.pid) : null;
  if (start !== null) return start === found.start ? "alive" : "gone";

  const refusal = signalRefusal(found.pid);
  // /proc may hide other users' processes, but not ours. So a process that we may signal, but for
  // which /proc gave no start time, is a zombie.
  return refusal === "EPERM" || (refusal === null && !seesProcesses) ? "unknown" : "gone";
}

/**
 * Whether the holder is on this host and in this PID namespace, so that its PID is valid here. A
 * laptop's name changes with its network, so the same boot also shows that it is this host.
 */
function isWithinSight({ host, namespace }: Holder, boot?: string): boolean {
  if (host === hostName()) return namespace === null || namespace === ownNamespace();
  return boot !== undefined && isThisBoot(boot) && namespace === ownNamespace();
}

/** Ignores the time namespace after the space, which a runner's report leaves out. */
function isThisBoot(boot: string): boolean {
  return boot.split(" ")[0] === thisBoot()?.split(" ")[0];
}

export function hostName(): string {
  return process.getBuiltinModule("node:os").hostname();
}

/** Returns the code of the error that a signal to this process would get, or null. */
export function signalRefusal(pid: string): string | null {
  try {
    process.kill(Number(pid), 0);
    return null;
  } catch (error) {
    return refusedCode(error);
  }
}
