/**
 * Calls the C library directly, because loading node:fs takes 25 blocks of heap and 180 page
 * faults; an empty program needs 28 and 700. `libc()` handles only the usual cases, on Linux with
 * glibc. For the rest it returns null, and the caller asks node:fs, which also explains errors.
 */
import { cText, ffi } from "./ffi.ts";
import { loadedLibrary } from "./linux.ts";
import { LIBSYSTEM } from "./macos.ts";

/** What the system knows about a file. */
export interface Facts {
  readonly kind: "file" | "directory" | "link" | "other";
  readonly uid: number;
  readonly gid: number;
  /** Permission bits. */
  readonly mode: number;
  readonly size: number;
}

export interface Libc {
  /** Facts of a file, or with `stay` of a link itself. `missing`: the path does not exist. */
  facts(path: string, links: "follow" | "stay"): Facts | "missing" | null;
  factsOf(descriptor: number): Facts | null;
  /** The path with all links resolved. */
  realpath(path: string): string | null;
  /** The path that a link holds. */
  target(link: string): string | null;
  /** Whether the file has an access control list, which may allow more than the mode shows. */
  hasAcl(path: string): boolean;
  mayExecute(path: string): boolean;
  /** Opens a file to read. Refuses a link, and does not wait for the writer of a pipe. */
  open(path: string): number | null;
  /** @returns how many bytes were read; 0 at the end of the file */
  read(descriptor: number, into: Uint8Array): number | null;
  close(descriptor: number): void;
  isTerminal(descriptor: number): boolean;
  /** @returns how many bytes were written, possibly fewer than given */
  write(descriptor: number, bytes: Uint8Array): number | null;
  /**
   * Local time minus UTC at this time, in seconds, by TZ or /etc/localtime; 0 for an unknown TZ.
   */
  utcOffsetS(epochS: number): number | null;
}

/** Returns null on other systems than Linux with glibc. */
export function libc(): Libc | null {
  return (loaded ??= load() ?? "none") === "none" ? null : loaded;
}
let loaded: Libc | "none" | undefined;

const O_NOFOLLOW: Readonly<Record<string, number>> = { x64: 0o400000, arm64: 0o100000 };
const [O_NONBLOCK, O_CLOEXEC] = [0o4000, 0o2000000];
const [AT_FDCWD, AT_SYMLINK_NOFOLLOW, AT_EMPTY_PATH] = [-100, 0x100, 0x1000];
const [ENOENT, ENOTDIR] = [2, 20];
const X_OK = 1;
const PATH_MAX = 4_096;

/**
 * Libraries are opened by full path. A name without a slash would also be searched in the current
 * directory, where others may have put a file. Only glibc's loader expands `$LIB`, so this path
 * fails with any other C library.
 */
const GLIBC = "/$LIB/libc.so.6";

function load(): Libc | null {
  const noFollow = O_NOFOLLOW[process.arch];
  if (process.platform !== "linux" || noFollow === undefined) return null;
  try {
    return over(open(), noFollow);
  } catch {
    return null; // another C library, or one without statx
  }
}

function open() {
  return ffi().dlopen(GLIBC, {
    write: { args: ["i32", "ptr", "usize"], returns: "i32" },
    open: { args: ["ptr", "i32"], returns: "i32" },
    read: { args: ["i32", "ptr", "usize"], returns: "i32" },
    close: { args: ["i32"], returns: "i32" },
    isatty: { args: ["i32"], returns: "i32" },
    statx: { args: ["i32", "ptr", "i32", "u32", "ptr"], returns: "i32" },
    realpath: { args: ["ptr", "ptr"], returns: "ptr" },
    __errno_location: { args: [], returns: "ptr" },
  }).symbols;
}

function over(c: ReturnType<typeof open>, noFollow: number): Libc {
  const peek = ffi().read;
  const errnoAt = c.__errno_location();
  // One buffer for all calls: an enqueue makes a dozen, and a new buffer costs as much as a call.
  const answer = new Uint8Array(STATX_BYTES);
  const view = new DataView(answer.buffer);
  const ask = (directory: number, path: string, flags: number): Facts | "missing" | null => {
    // Read errno at once, before another call on this thread changes it.
    const failed = c.statx(directory, cText(path), flags, STATX_BASIC, answer) !== 0;
    const errno = failed && errnoAt !== null ? peek.i32(errnoAt, 0) : 0;
    if (failed) return errno === ENOENT || errno === ENOTDIR ? "missing" : null;
    return factsIn(view);
  };
  return {
    facts: (path, links) => ask(AT_FDCWD, path, links === "stay" ? AT_SYMLINK_NOFOLLOW : 0),
    factsOf: (descriptor) => {
      const facts = ask(descriptor, "", AT_EMPTY_PATH);
      return facts === "missing" ? null : facts;
    },
    realpath: (path) => {
      const real = new Uint8Array(PATH_MAX);
      return c.realpath(cText(path), real) === null
        ? null
        : utf8(real.subarray(0, real.indexOf(0)));
    },
    target: (link) => {
      const into = new Uint8Array(PATH_MAX);
      const length = positive((rare ??= openRare()).readlink(cText(link), into, into.length));
      return length === null ? null : utf8(into.subarray(0, length));
    },
    hasAcl: (path) =>
      (rare ??= openRare()).getxattr(cText(path), cText("system.posix_acl_access"), null, 0) > 0,
    mayExecute: (path) => (rare ??= openRare()).access(cText(path), X_OK) === 0,
    open: (path) => positive(c.open(cText(path), noFollow | O_NONBLOCK | O_CLOEXEC)),
    read: (descriptor, into) => positive(c.read(descriptor, into, into.length)),
    close: (descriptor) => void c.close(descriptor),
    isTerminal: (descriptor) => c.isatty(descriptor) === 1,
    write: (descriptor, bytes) => positive(c.write(descriptor, bytes, bytes.length)),
    utcOffsetS,
  };
}

/** Functions that an enqueue seldom needs. They are opened apart, because each takes time. */
function openRare() {
  return ffi().dlopen(GLIBC, {
    access: { args: ["ptr", "i32"], returns: "i32" },
    readlink: { args: ["ptr", "ptr", "usize"], returns: "i32" },
    getxattr: { args: ["ptr", "ptr", "ptr", "usize"], returns: "i32" },
  }).symbols;
}
let rare: ReturnType<typeof openRare> | undefined;

function openTime() {
  return ffi().dlopen(GLIBC, { localtime_r: { args: ["ptr", "ptr"], returns: "ptr" } }).symbols;
}
let time: ReturnType<typeof openTime> | undefined;

// struct tm with 64-bit longs: nine ints, then tm_gmtoff, of which 32 bits are enough.
const [TM_BYTES, TM_GMTOFF] = [56, 40];

/**
 * The clock that all processes of a machine share, and that stops while the machine sleeps:
 * CLOCK_MONOTONIC on Linux, CLOCK_UPTIME_RAW on macOS.
 */
const SHARED_CLOCK: Readonly<Record<string, number>> = { linux: 1, darwin: 8 };

/** Opens functions of the C library of this process, also of musl; null if that fails. */
function fromLoaded<Symbols>(
  open: (library: string) => { readonly symbols: Symbols },
): Symbols | null {
  try {
    return open((loadedFrom ??= libraryInUse())).symbols;
  } catch {
    return null;
  }
}
let loadedFrom: string | undefined;

/** Finds the C library of this process. */
function libraryInUse(): string {
  return process.platform === "darwin" ? LIBSYSTEM : (loadedLibrary() ?? GLIBC);
}

/** Opens the clock that all processes of this machine share, in seconds; null if there is none. */
export function openMachineClock(): (() => number) | null {
  const id = SHARED_CLOCK[process.platform];
  if (id === undefined) return null;
  const answer = new BigInt64Array(2);
  const c = fromLoaded((library) =>
    ffi().dlopen(library, { clock_gettime: { args: ["i32", "ptr"], returns: "i32" } }),
  );
  if (c === null || c.clock_gettime(id, answer) !== 0) return null;
  return () => (c.clock_gettime(id, answer), Number(answer[0]) + Number(answer[1]) / 1e9);
}

const POLLOUT = 0x4;

/**
 * Opens a function that tells whether a descriptor accepts bytes without blocking; null if poll is
 * missing. It also returns true for a broken descriptor, because a write to it fails at once.
 */
export function openPoll(): ((descriptor: number) => boolean) | null {
  const c = fromLoaded((library) =>
    ffi().dlopen(library, { poll: { args: ["ptr", "usize", "i32"], returns: "i32" } }),
  );
  if (c === null) return null;
  // struct pollfd: the descriptor, then 16 bits for the requested events and 16 for the result.
  const asked = new Int32Array(2);
  return (descriptor) => {
    asked[0] = descriptor;
    asked[1] = POLLOUT;
    return c.poll(asked, 1, 0) !== 0;
  };
}

const SIGHUP = 1;
const SIG_IGN = 1n;

/**
 * Whether this process ignores SIGHUP, as under `nohup`. Call it before a handler for SIGHUP is
 * set.
 */
export function isHangupIgnored(): boolean {
  const c = fromLoaded((library) =>
    ffi().dlopen(library, { sigaction: { args: ["i32", "ptr", "ptr"], returns: "i32" } }),
  );
  // struct sigaction begins with the handler on every system that Bun supports.
  const answer = new BigUint64Array(32);
  return c !== null && c.sigaction(SIGHUP, null, answer) === 0 && answer[0] === SIG_IGN;
}

/** Writes a line to stderr and ends the process at once, whatever its other threads do. */
export function endProcess(line: string, code: number): void {
  const bytes = new TextEncoder().encode(`${line}\n`);
  const c = ffi().dlopen(libraryInUse(), {
    write: { args: ["i32", "ptr", "usize"], returns: "i32" },
    _exit: { args: ["i32"], returns: "void" },
  }).symbols;
  c.write(2, bytes, bytes.length);
  c._exit(code);
}

function utcOffsetS(epochS: number): number | null {
  time ??= openTime();
  const [instant, answer] = [
    new BigInt64Array([BigInt(Math.floor(epochS))]),
    new Uint8Array(TM_BYTES),
  ];
  return time.localtime_r(instant, answer) === null
    ? null
    : new DataView(answer.buffer).getInt32(TM_GMTOFF, true);
}

// From linux/stat.h. Unlike `struct stat`, this is the same on every architecture.
const STATX_BYTES = 256;
const STATX_BASIC = 0x7ff;
const ASKED = 0x1 | 0x2 | 0x8 | 0x10 | 0x200; // type, mode, uid, gid, size
const S_IFMT = 0o170000;
const KINDS: Readonly<Record<number, Facts["kind"]>> = {
  0o100000: "file",
  0o040000: "directory",
  0o120000: "link",
};

function factsIn(view: DataView): Facts | null {
  const has = view.getUint32(0, true);
  if ((has & ASKED) !== ASKED) return null;
  const mode = view.getUint16(28, true);
  const type = mode & S_IFMT;
  return {
    kind: KINDS[type] ?? "other",
    uid: view.getUint32(20, true),
    gid: view.getUint32(24, true),
    mode: mode & 0o7777,
    size: view.getUint32(44, true) * 2 ** 32 + view.getUint32(40, true),
  };
}

/** Decodes a path; null if it is not valid UTF-8, because text cannot hold it. */
function utf8(bytes: Uint8Array): string | null {
  const text = new TextDecoder().decode(bytes);
  return text.includes("\ufffd") ? null : text;
}

function positive(number: number): number | null {
  return number < 0 ? null : number;
}
