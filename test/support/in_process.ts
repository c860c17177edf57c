/**
 * Runs a command line in the process of the test, which saves the start of a program. Use it to
 * prepare or look up something, and to check texts and exit codes. Streams, signals, terminals and
 * the fast start of `enqueue` need the built program.
 */
import type { Clock } from "../../src/core/clock.ts";
import type { Io, Terminal } from "../../src/cli/terminal/io.ts";
import { runCommandLine } from "../../src/cli/command_line.ts";
import { hostClock, hostEntropy } from "../../src/platform/host.ts";
import type { Result } from "./home.ts";

// Loaded here, because the first call would otherwise delay all tests that run at the same time.
await import("../../src/cli/commands/enqueue.ts");

interface Surroundings {
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  /** Without it, stdin is empty. */
  readonly stdin?: string | Uint8Array | undefined;
  /** Without it, no stream is a terminal. */
  readonly terminal?: Partial<Terminal> | undefined;
  /** Without it, the clock of this machine. */
  readonly clock?: Clock;
  /** Stands for the first signal. */
  readonly stop?: AbortSignal;
  /** Hears what a command prints while it keeps running. */
  readonly onOut?: (text: string) => void;
}

export async function inProcess(
  args: readonly string[],
  surroundings: Surroundings,
): Promise<Result> {
  const written = { stdout: "", stderr: "" };
  return { code: await runCommandLine(args, ioIn(surroundings, written)), ...written };
}

export function ioIn(
  { cwd, env, stdin, terminal, clock = hostClock, stop, onOut }: Surroundings,
  written = { stdout: "", stderr: "" },
): Io {
  let unread = Buffer.from(stdin ?? "");
  return {
    env,
    cwd,
    uid: process.getuid?.() ?? 0,
    clock,
    entropy: hostEntropy,
    zone: { utcOffsetS: (epochS) => offsetIn(env["TZ"] ?? "UTC", epochS) },
    out: (text) => void (written.stdout += text.toWellFormed()),
    outAsync: async (text) => {
      written.stdout += text.toWellFormed();
      onOut?.(text);
    },
    err: (line) => void (written.stderr += `${line.toWellFormed()}\n`),
    stdin: () => new Blob([stdin ?? ""]).stream(),
    readStdin: (buffer, offset) => {
      const length = unread.copy(buffer, offset);
      unread = unread.subarray(length);
      return length;
    },
    stdinType: () => (stdin === undefined ? "device" : "pipe"),
    terminal: () => ({
      stdout: false,
      stderr: false,
      columns: null,
      rows: null,
      color: false,
      ...terminal,
    }),
    interrupts: () => {
      const never = new AbortController().signal;
      return {
        stop: stop ?? never,
        now: never,
        onReload: () => undefined,
        onContinue: () => undefined,
        onSignal: () => undefined,
        ignoresHangup: false,
      };
    },
  };
}

const formatByZone = new Map<string, Intl.DateTimeFormat>();

/**
 * Returns the offset of a time zone. This process can change its own zone only for all calls at
 * once.
 */
function offsetIn(timeZone: string, epochS: number): number {
  const at = Math.floor(epochS) * 1_000;
  const local =
    formatByZone.get(timeZone) ??
    new Intl.DateTimeFormat("sv-SE", { timeZone, dateStyle: "short", timeStyle: "medium" });
  formatByZone.set(timeZone, local);
  return (Date.parse(`${local.format(at).replace(" ", "T")}Z`) - at) / 1_000;
}
