/** Finds out who delivers from a database, by the entries of its runners. Pure. */
import type { Standing } from "../core/clock.ts";
import type { Priority } from "../core/priority.ts";

export interface Ranking {
  /** The high and low kinds of a runner, if it has any. */
  readonly priorities?: Readonly<Record<string, Priority>> | undefined;
}

/** The entry that a runner makes. */
interface Registered extends Ranking {
  readonly holder: string;
  /** Epoch seconds. */
  readonly since: number;
  /** The PATH in which it looks for commands. */
  readonly path: string;
  /** Its latest sign of life, if the database records those. */
  readonly seen?: { readonly at: number; readonly isFresh: boolean };
}

/** The entries of the runners of a database. */
export interface RegisteredRunners {
  /** Each `run` that has not noted its end, oldest first. Killed runners are among them. */
  readonly running: readonly Registered[];
  readonly ended: (Registered & { readonly ended_at: number }) | null;
  /**
   * The latest `run --once`. `gap_s` is the usual time between two, in seconds; null if there was
   * only one.
   */
  readonly once: { readonly latest: Registered; readonly gap_s: number | null } | null;
}

export type Deliverer = Ranking & Presence;

type Presence =
  | {
      readonly is: "running";
      /** The machine of the runner; null if unknown. */
      readonly host: string | null;
      readonly since: number;
      readonly path: string;
    }
  /** Something, such as cron, starts `run --once` again and again. */
  | { readonly is: "cron"; readonly since: number; readonly gapS: number; readonly path: string }
  | {
      readonly is: "none";
      /** The last runner and its end; null if there never was one. */
      readonly last: {
        readonly how: "run" | "run --once" | "killed" | "silent";
        /** Epoch seconds. When a killed runner began, or a silent one was last heard of. */
        readonly endedAt: number;
      } | null;
      readonly path: string | null;
    };

/** What this machine knows about the processes of runners. */
export interface Processes {
  readonly standingOf: (holder: string) => Standing;
  readonly parseHolder: (holder: string) => { readonly host: string } | null;
}

/** Cron starts nothing more often than once a minute. */
export const CRON_TICK_S = 60;

/** @param now epoch seconds */
export function delivererOf(
  { running, ended, once }: RegisteredRunners,
  now: number,
  { standingOf, parseHolder }: Processes,
): Deliverer {
  // A runner on another machine or in a container cannot be checked from here, so it counts as
  // alive unless it has fallen silent. Those before it may have been killed.
  const heard = running.filter(({ seen }) => seen?.isFresh !== false);
  const alive =
    heard.find(({ holder }) => standingOf(holder) === "alive") ??
    heard.findLast(({ holder }) => standingOf(holder) === "unknown");
  if (alive !== undefined) {
    const { holder, since, path, priorities } = alive;
    return { is: "running", host: parseHolder(holder)?.host ?? null, since, path, priorities };
  }
  // After the first run the schedule is still unknown. `outbox service cron` runs every minute.
  const gapS = once?.gap_s ?? CRON_TICK_S;
  if (once !== null && now - once.latest.since <= 2 * gapS) {
    const { since, path, priorities } = once.latest;
    return { is: "cron", since, gapS, path, priorities };
  }
  const known = [
    ...running.map(({ since, path, seen }) =>
      seen?.isFresh === false
        ? { how: "silent" as const, endedAt: seen.at, path }
        : { how: "killed" as const, endedAt: since, path },
    ),
    ...(ended === null ? [] : [{ how: "run" as const, endedAt: ended.ended_at, path: ended.path }]),
    ...(once === null
      ? []
      : [{ how: "run --once" as const, endedAt: once.latest.since, path: once.latest.path }]),
  ].toSorted((one, other) => other.endedAt - one.endedAt);
  const [last] = known;
  return { is: "none", last: last ?? null, path: last?.path ?? null };
}

/** Returns the host of each runner that gives signs of life. Only a server records those. */
export function hostsAtWork(
  { running }: RegisteredRunners,
  { standingOf, parseHolder }: Processes,
): readonly string[] {
  return running
    .filter(({ holder, seen }) => seen?.isFresh === true && standingOf(holder) !== "gone")
    .map(({ holder }) => parseHolder(holder)?.host ?? holder);
}

/** The default of `run.interval`, in seconds. */
const INTERVAL_S = 30;

/** Returns how many seconds a message may be due: twice the usual time between two looks. */
export function pickupTimeoutS(deliverer: Deliverer): number {
  if (deliverer.is === "none") return 0;
  return 2 * (deliverer.is === "cron" ? deliverer.gapS : INTERVAL_S);
}
