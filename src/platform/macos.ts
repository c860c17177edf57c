/**
 * Asks macOS for what `linux.ts` reads in /proc, and for the type of a file system. This code was
 * written from the headers of macOS. It was built, but nobody has tried it yet. A function returns
 * null if a call fails.
 */
import { cText, ffi } from "./system.ts";

/** No file has this path, but the system opens the library by it. */
export const LIBSYSTEM = "/usr/lib/libSystem.B.dylib";

/** Identifies this boot of this machine. */
export function bootSession(): string | null {
  try {
    const c = ffi().dlopen(LIBSYSTEM, {
      sysctlbyname: { args: ["ptr", "ptr", "ptr", "ptr", "usize"], returns: "i32" },
    }).symbols;
    const answer = new Uint8Array(64);
    const size = new BigUint64Array([64n]);
    return c.sysctlbyname(cText("kern.bootsessionuuid"), answer, size, null, 0) === 0
      ? textIn(answer, 0)
      : null;
  } catch {
    return null;
  }
}

// The size and field offsets of `struct statfs` in sys/mount.h, with 64-bit inodes.
const STATFS_BYTES = 2_168;
const FLAGS = 64;
const TYPE_NAME = 72;
const MNT_LOCAL = 0x1000;

/**
 * Returns the type of the network file system that holds a path. Returns null if the path is on a
 * disk of this machine, or if that is unknown.
 * @example networkFileSystem("/Volumes/team") === "smbfs"
 */
export function networkFileSystem(path: string): string | null {
  // On x64, the plain name belongs to a function with an older structure.
  const name = process.arch === "x64" ? "statfs$INODE64" : "statfs";
  try {
    const c = ffi().dlopen(LIBSYSTEM, { [name]: { args: ["ptr", "ptr"], returns: "i32" } }).symbols;
    const answer = new Uint8Array(STATFS_BYTES);
    if (c[name]?.(cText(path), answer) !== 0) return null;
    return networkNameIn(answer);
  } catch {
    return null;
  }
}

/** Returns the file system's type from a filled `struct statfs`, or null if it is local. */
export function networkNameIn(statfs: Uint8Array): string | null {
  const flags = new DataView(statfs.buffer, statfs.byteOffset).getUint32(FLAGS, true);
  return (flags & MNT_LOCAL) === 0 ? textIn(statfs, TYPE_NAME) : null;
}

// From sys/proc_info.h and libproc.h. The flag leaves out processes that only watch the file.
const PROC_ALL_PIDS = 1;
const EXCLUDE_EVTONLY = 2;

/** Returns the names of the processes that have a file open, by their IDs. */
export function processesWithPath(path: string): Map<number, string> | null {
  try {
    const c = ffi().dlopen(LIBSYSTEM, {
      proc_listpidspath: { args: ["u32", "u32", "ptr", "u32", "ptr", "i32"], returns: "i32" },
      proc_name: { args: ["i32", "ptr", "u32"], returns: "i32" },
    }).symbols;

    const file = cText(path);
    const pids = new Int32Array(1_024);
    if (c.proc_listpidspath(PROC_ALL_PIDS, 0, file, EXCLUDE_EVTONLY, pids, pids.byteLength) < 0)
      return null;

    const nameOf = (pid: number): string => {
      const name = new Uint8Array(256);
      c.proc_name(pid, name, name.length);
      return textIn(name, 0);
    };
    return new Map([...pids].filter((pid) => pid > 0).map((pid) => [pid, nameOf(pid)]));
  } catch {
    return null;
  }
}

/**
 * Whether a program's output may show that macOS refused it for lack of Full Disk Access. That
 * error is EPERM, whose text Go programs such as restic write in lower case.
 */
export function mayLackFullDiskAccess(output: string): boolean {
  return process.platform === "darwin" && /operation not permitted/i.test(output);
}

function textIn(bytes: Uint8Array, from: number): string {
  return new TextDecoder().decode(bytes.subarray(from, bytes.indexOf(0, from)));
}
