/**
 * Reads process and system facts from Linux's /proc. No other file does. Elsewhere, and where
 * /proc is missing, the functions return null, and `hasOwnProc` returns false. `macos.ts` is the
 * counterpart.
 */
import { nodeFs, orNull, readText } from "./system.ts";

/** Identifies this boot of this machine, and the time namespace, whose clock may differ. */
export function bootId(): string | null {
  const boot = readText("/proc/sys/kernel/random/boot_id");
  return boot === null ? null : `${boot.trim()} ${linkIn("/proc/self/ns/time") ?? ""}`;
}

/**
 * The PID namespace of this process.
 * @example "pid:[4026531836]"
 */
export function ownNamespace(): string | null {
  return linkIn("/proc/self/ns/pid");
}

/**
 * Whether /proc shows the PID namespace of this process. A container may have the /proc of its
 * host, in which the same IDs belong to other processes.
 */
export function hasOwnProc(): boolean {
  return linkIn("/proc/self") === String(process.pid);
}

/** Returns when a process started, in ticks since boot; null also if it has ended. */
export function startOf(pid: string): string | null {
  const fields = statOf(pid);
  return fields === null || fields[0] === "Z" ? null : (fields[19] ?? null);
}

/** Returns the ID of the user who runs a process. */
export function userOf(pid: string): number | null {
  return hasOwnProc() ? orNull(() => nodeFs().statSync(`/proc/${pid}`).uid) : null;
}

/** Returns the variables with which a process was started, each as `NAME=value`. */
export function environmentOf(pid: string): readonly string[] | null {
  const text = hasOwnProc() ? readText(`/proc/${pid}/environ`) : null;
  return text ? text.split("\0") : null;
}

/**
 * Whether all processes of a group have ended, and only wait for their parent to notice. In a
 * container, process 1 may notice late or never.
 */
export function hasOnlyZombies(group: number): boolean {
  if (!hasOwnProc()) return false;
  const processes = nodeFs().readdirSync("/proc");
  return processes.every((pid) => {
    const [state, , itsGroup] = (/^\d+$/.test(pid) ? statOf(pid) : null) ?? [];
    return itsGroup !== String(group) || state === "Z";
  });
}

/** Whether it is certain that nothing runs crontabs. `hidepid` hides other users' processes. */
export function lacksCronDaemon(): boolean {
  if (!hasOwnProc() || /hidepid=(?!0|off)/.test(readText("/proc/self/mounts") ?? "")) return false;
  const { existsSync, readdirSync } = nodeFs();
  // systemd-cron turns crontabs into timers, and has no daemon.
  if (readText("/proc/1/comm") === null || existsSync(SYSTEMD_CRON)) return false;
  return !readdirSync("/proc").some((pid) => {
    const [stat, command] = ["stat", "cmdline"].map((name) => readText(`/proc/${pid}/${name}`));
    const isCron = /^\d+ \((?:[a-z]?crond?|cronie|bcron-sched)\) [^Z]/.test(stat ?? "");
    return isCron || /busybox[\w.-]{0,20}\0crond\0/.test(command ?? "");
  });
}

const SYSTEMD_CRON = "/lib/systemd/system-generators/systemd-crontab-generator";

export interface Process {
  readonly pid: string;
  readonly parent: string;
  readonly group: string;
  readonly name: string;
  readonly args: string;
  /** The words of `args`, if it is known where each one ends. */
  readonly argv?: readonly string[];
  /** The path by which outbox reaches its terminal; empty if it has none. */
  readonly terminal: string;
  readonly isForeground: boolean;
  /** Whether it has opened the terminal for more than output; undefined if that is unknown. */
  readonly hasInput?: boolean | undefined;
  /** Whether it is a copy of its parent, as a subshell is. */
  readonly isFork?: boolean;
  /** Whether it is known to be waiting for a child, and so is not at a prompt. */
  readonly isWaiting?: boolean;
}

/** The device number of /dev/pts. */
const PTS_MAJOR = 136;

/** The kernel's PF_FORKNOEXEC. */
const FORKED_WITHOUT_EXEC = 0x40;

const PTS = /^\/dev\/pts\/\d+$/;

/** Returns the processes with their pseudo-terminals, unless they have ended or are stopped. */
export function terminalProcesses(): Process[] {
  const names = hasOwnProc() ? nodeFs().readdirSync("/proc") : [];
  return names.flatMap((pid) => {
    const stat = /^\d+$/.test(pid) ? statOf(pid) : null;
    const [state = "Z", parent = "", group = "", session = "", tty, front, flags] = stat ?? [];
    if (/[ZT]/.test(state)) return [];

    const device = Number(tty);
    const stdin = linkIn(`/proc/${pid}/fd/0`);
    const minor = (device & 0xff) | ((device >> 12) & 0xfff00);
    const controlling = ((device >> 8) & 0xfff) === PTS_MAJOR ? `/dev/pts/${minor}` : "";
    const path = stdin?.match(PTS)?.[0] ?? controlling;

    const [name = "", line = ""] = (path === "" ? [] : ["comm", "cmdline"]).map((file) =>
      readText(`/proc/${pid}/${file}`)?.trim(),
    );
    const args = line.replaceAll("\0", " ").trim();
    const argv = line.split("\0").filter(Boolean);

    // A pager has a pipe as stdin and opens the terminal next, which makes that descriptor 3.
    const inputs = [stdin, linkIn(`/proc/${pid}/fd/3`)];
    const hasInput = stdin ? inputs.includes(path) || inputs.includes("/dev/tty") : undefined;
    const isForeground = group === front || path !== controlling;
    const isForeign = path !== "" && hasForeignTerminal(path === stdin ? pid : session);
    const terminal = isForeign ? `/proc/${session}/root${path}` : path;
    const isFork = (Number(flags) & FORKED_WITHOUT_EXEC) !== 0;
    const isWaiting = path !== "" && waitsForChild(pid, name);

    return {
      pid,
      parent,
      group,
      name,
      args,
      argv,
      terminal,
      isForeground,
      hasInput,
      isFork,
      isWaiting,
    };
  });
}

/** Whether a process is waiting for a child's exit or output. Some kernels do not report this. */
function waitsForChild(pid: string, name: string): boolean {
  const waits = name === "fish" ? /futex|pipe_read/ : /do_wait|wait4|sigsuspend|pipe_read/;
  return waits.test(readText(`/proc/${pid}/wchan`) ?? "");
}

/**
 * Whether the terminal of a process is known to lie in another /dev/pts than ours. Each container
 * has its own, with the same names in it. Of another user's process, only the mounts can be read.
 */
function hasForeignTerminal(pid: string): boolean {
  const deviceOf = (path: string): number | null => orNull(() => nodeFs().statSync(path).dev);
  const mountOf = (of: string): string | null =>
    readText(`/proc/${of}/mountinfo`)
      ?.split("\n")
      .map((line) => line.split(" "))
      .findLast((fields) => fields[4] === "/dev/pts")?.[2] ?? null;

  const stdin = `/proc/${pid}/fd/0`;
  const path = linkIn(stdin) ?? "";
  const [its, ours] = PTS.test(path) ? [stdin, path].map(deviceOf) : [pid, "self"].map(mountOf);
  return its !== null && ours !== null && its !== ours;
}

/** Whether a process is in the foreground of its terminal. */
export function isInForegroundByProc(pid: number): boolean | null {
  const fields = statOf(pid === process.pid ? "self" : String(pid));
  return fields === null ? null : fields[2] === fields[5];
}

/** Returns how large a file this process may write, in bytes; null also if there is no limit. */
export function fileSizeLimit(): number | null {
  const soft = /^Max file size\s+(\d+)/m.exec(readText("/proc/self/limits") ?? "")?.[1];
  return soft === undefined ? null : Number(soft);
}

/** The root of a rootless container is an ordinary user to the rest of the machine. */
export function isRootOfMachine(): boolean {
  if (process.getuid?.() !== 0) return false;
  const mappedUsers = readText("/proc/self/uid_map");
  return mappedUsers === null || /^ *0 +0 /m.test(mappedUsers);
}

/**
 * After an error, ext4 refuses every write, but stays mounted read-write. Only an option of its
 * mount shows this, since Linux 6.15.
 * @param dev the device, as `stat` reports it
 */
export function hasStoppedWriting(dev: number): boolean {
  const mounts = readText("/proc/self/mountinfo") ?? "";
  if (!mounts.includes("emergency_ro")) return false;

  // A line has `MAJOR:MINOR` in its third field, and the options of the file system in its last.
  const device = `${(dev >>> 8) & 0xfff}:${(dev & 0xff) | ((dev >>> 12) & 0xf_ff00)}`;
  return mounts
    .split("\n")
    .map((line) => line.split(" "))
    .some((fields) => fields[2] === device && fields.at(-1)?.split(",").includes("emergency_ro"));
}

/** Returns the path of the C library that this process has loaded: glibc or musl. */
export function loadedLibrary(): string | null {
  const maps = readText("/proc/self/maps") ?? "";
  return / (\/\S*\/(?:libc\.so(?:\.6)?|ld-musl-\w+\.so\.1))$/m.exec(maps)?.[1] ?? null;
}

/**
 * Returns the names of the processes that have a file open, by their IDs. Those of other users are
 * visible only to root.
 * @param real a path without links
 */
export function processesWithFile(real: string): Map<number, string> | null {
  if (!hasOwnProc()) return null;
  const { readdirSync, statSync } = nodeFs();
  const file = orNull(() => statSync(real));
  const name = real.slice(real.lastIndexOf("/"));

  const isOfFile = (descriptor: string): boolean => {
    const target = linkIn(descriptor) ?? "";
    if (target === `${real} (deleted)`) return true;
    // A container may have the file in another directory, so inodes are compared. Only files with
    // the same name are examined, because others may be on a disk that hangs.
    const open = target.endsWith(name) ? orNull(() => statSync(descriptor)) : null;
    return open !== null && open.ino === file?.ino && open.dev === file.dev;
  };

  const pids = readdirSync("/proc").filter((pid) => {
    const descriptors = /^\d+$/.test(pid) ? orNull(() => readdirSync(`/proc/${pid}/fd`)) : null;
    return (descriptors ?? []).some((each) => isOfFile(`/proc/${pid}/fd/${each}`));
  });
  return new Map(pids.map((pid) => [Number(pid), readText(`/proc/${pid}/comm`)?.trim() ?? ""]));
}

/** This directory has one entry for each open descriptor of this process. */
export const DESCRIPTORS = "/proc/self/fd";

/**
 * Returns the descriptors above 2 that this process was started with. Call it before opening a
 * file. Bun marks them all as close-on-exec, so its own can only be told by what they refer to.
 */
export function inheritedDescriptors(): readonly number[] {
  const open = (orNull(() => nodeFs().readdirSync(DESCRIPTORS)) ?? []).map(Number);
  const inherited = open.filter((descriptor) => {
    const target = descriptor > 2 ? linkIn(`${DESCRIPTORS}/${descriptor}`) : null;
    return target !== null && !/^(?:anon_inode:|\/proc\/\d)/.test(target);
  });
  if (inherited.length === 0) return [];

  // To pass descriptors on, Bun copies them above the highest one. That must fit within the limit
  // on open files, or the command would not start at all.
  const limit = /^Max open files\s+(\d+)/m.exec(readText("/proc/self/limits") ?? "")?.[1];
  const needed = open.length + OPENED_BEFORE_COMMAND;
  return inherited.filter((descriptor) => descriptor + needed < Number(limit ?? Infinity));
}

/** Room for what outbox opens before it starts the command, such as the pipes of a job's output. */
const OPENED_BEFORE_COMMAND = 16;

/** Returns the command line of this process, with one character for each byte. */
export function rawArguments(): readonly string[] | null {
  const line = orNull(() => nodeFs().readFileSync("/proc/self/cmdline", "latin1"));
  return line?.split("\0").slice(0, -1) ?? null;
}

/**
 * Returns what this process has as stdin.
 * @example "pipe:[5150]"
 */
export function stdinName(): string | null {
  return linkIn(`${DESCRIPTORS}/0`);
}

/**
 * This flag opens a file only to refer to it, not to read or write. Node has no constant for it.
 */
export const O_PATH = 0o10000000;

/**
 * Returns the fields of /proc/PID/stat from the third one on: state, parent, group, session,
 * terminal, the terminal's foreground group, and more. The second field is the program's name in
 * brackets. The name may hold spaces and brackets, so the last bracket ends it.
 */
function statOf(pid: string): readonly string[] | null {
  const stat = readText(`/proc/${pid}/stat`);
  return stat === null ? null : stat.slice(stat.lastIndexOf(")") + 2).split(" ");
}

/** Returns the target of a link; null if it cannot be read. */
function linkIn(path: string): string | null {
  return orNull(() => nodeFs().readlinkSync(path));
}
