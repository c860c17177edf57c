/** Examines the input queue and the modes of a terminal, and turns its echo off. */
import { closeSync, constants, openSync } from "node:fs";
import { OutboxError } from "../core/errors.ts";
import { fromLoaded, POLLIN } from "./libc.ts";

export interface TerminalState {
  /** Whether input is waiting that a program could read. */
  readonly hasUnread: boolean;
  /** Whether a program is blocked in a read. Only Linux reveals this. */
  readonly hasReader: boolean;
  /** Whether the terminal collects and echoes each line itself. */
  readonly isLineMode: boolean;
  /** Whether Ctrl+C sends a signal. A program that passes keys on turns this off. */
  readonly hasSignals: boolean;
}

/** The place of c_lflag in struct termios, in words of 32 bits, and the system's constants. */
const TERMIOS =
  process.platform === "darwin"
    ? { lflag: 6, ISIG: 0x80, ICANON: 0x100, ECHO: 0x8, TCIFLUSH: 1 }
    : { lflag: 3, ISIG: 0x1, ICANON: 0x2, ECHO: 0x8, TCIFLUSH: 0 };

const c = fromLoaded({
  poll: { args: ["ptr", "usize", "i32"], returns: "i32" },
  read: { args: ["i32", "ptr", "usize"], returns: "i32" },
  tcgetattr: { args: ["i32", "ptr"], returns: "i32" },
  tcsetattr: { args: ["i32", "i32", "ptr"], returns: "i32" },
  tcdrain: { args: ["i32"], returns: "i32" },
  tcflush: { args: ["i32", "i32"], returns: "i32" },
});

/** Returns null if the terminal has closed, or belongs to another user. */
export function terminalState(path: string): TerminalState | null {
  return withTerminal(path, (descriptor) => {
    const termios = new Uint32Array(32);
    const asked = Int32Array.of(descriptor, POLLIN);
    if (c === null || c.tcgetattr(descriptor, termios) !== 0) return null;
    const modes = termios[TERMIOS.lflag] ?? 0;
    return {
      hasUnread: c.poll(asked, 1, 0) > 0 && (asked[1] ?? 0) >> 16 === POLLIN,
      // The kernel serializes readers, so even a zero-byte read fails while another read waits.
      hasReader: c.read(descriptor, termios, 0) < 0,
      isLineMode: (modes & TERMIOS.ICANON) !== 0,
      hasSignals: (modes & TERMIOS.ISIG) !== 0,
    };
  });
}

export function discardUnread(path: string): void {
  withTerminal(path, (descriptor) => c?.tcflush(descriptor, TERMIOS.TCIFLUSH));
}

const TCSANOW = 0;

/** Returns the switch for the echo of our own terminal. `hide` throws OutboxError `io` if it fails. */
export function echoOf(descriptor: number): { hide(): void; restore(): void } {
  const before = new Uint32Array(32);
  // `tcdrain` stops a background job until it is in the foreground. Otherwise the job would save
  // the modes of the shell's prompt.
  c?.tcdrain(descriptor);
  const isKnown = c?.tcgetattr(descriptor, before) === 0;
  const hidden = before.with(TERMIOS.lflag, (before[TERMIOS.lflag] ?? 0) & ~TERMIOS.ECHO);
  const set = (modes: Uint32Array): boolean =>
    isKnown && c?.tcsetattr(descriptor, TCSANOW, modes) === 0;

  return {
    hide() {
      if (!set(hidden))
        throw new OutboxError("io", "cannot hide what you type", "pass the values on stdin");
    },
    restore: () => void set(before),
  };
}

function withTerminal<T>(path: string, use: (descriptor: number) => T): T | null {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(path, constants.O_RDONLY | constants.O_NOCTTY | constants.O_NONBLOCK);
    return use(descriptor);
  } catch {
    return null;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}
