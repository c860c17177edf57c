/** The input that all operations share. The CLI and the dashboard each provide their own. */
import type { Clock, Entropy, Zone } from "../core/clock.ts";
import { OutboxError } from "../core/errors.ts";
import { expanded, homeOf } from "../settings/file.ts";

/** The process that an operation runs in. */
export interface HostProcess {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The absolute directory against which relative paths are resolved. */
  readonly cwd: string;
  readonly uid: number;
  readonly clock: Clock;
  readonly entropy: Entropy;
  readonly zone: Zone;
  /** Whether a signal has asked the process to stop. */
  readonly isInterrupted?: (() => boolean) | undefined;
}

export interface Context extends HostProcess {
  /** The settings file. Overrides `OUTBOX_CONFIG`. */
  readonly config?: string | undefined;
  /** A database path or connection URL. Overrides `OUTBOX_DB` and the settings. */
  readonly db?: string | undefined;
  /** The name of a database under `sources` in the settings. */
  readonly source?: string | undefined;
  /** Accepts a database in a directory that other users can write to. */
  readonly allowSharedDir: boolean;
  /** The zone of the machine, in which schedules run, if `zone` is that of a remote reader. */
  readonly scheduleZone?: Zone | undefined;
  /** Accepts a database on a network file system. */
  readonly allowNetworkFs: boolean;
  /** Opens every database read-only, so that a command that changes nothing migrates none. */
  readonly isReadOnly?: boolean;
  /** Allows skipping `schedules` in the settings, because checking them slows down an enqueue. */
  readonly skipsSchedules?: boolean;
  /** The author of changes, as recorded in the history and the audit log. */
  readonly actor: string;
  /** How long SQLite may block the thread while it waits for a lock. Defaults to 30 seconds. */
  readonly fileLockTimeoutMs?: number | undefined;
  /** Reports a problem that does not stop the operation. */
  readonly warn: (text: string) => void;
  /** Reports something that only an interactive user needs to know. */
  readonly inform?: ((text: string) => void) | undefined;
}

/** The flags that choose the settings and the database. */
export const PLACE_FLAGS = ["config", "db", "source"] as const;

/** Thrown by a caller to stop an operation. It does not trigger a check for database damage. */
export class Aborted extends Error {}

/**
 * Makes a path absolute. Also expands `~`: the shell does not do so in `--db=~/a.db`, and cron does
 * not in its variables.
 * @throws OutboxError `data` if invalid bytes in the path were replaced by U+FFFD, because two
 *   different files could then have the same path
 */
export function pathFrom(context: Pick<Context, "env" | "cwd">, path: string): string {
  const whole = expanded(path, { home: homeOf(context.env), directory: context.cwd });
  if (!whole.includes("\ufffd")) return whole;
  throw new OutboxError(
    "data",
    `path ${whole} contains invalid UTF-8 or U+FFFD`,
    "rename it, or use a symlink with a valid name",
  );
}
