/**
 * The actions of a scenario: small things that can happen in a simulated world. They are plain
 * data, so that fast-check can shorten a scenario.
 */
import type { House, Rules } from "./rules.ts";

/**
 * What a command does. `hang` lasts until the timeout. `stuck` cannot be ended and takes 40 s.
 * `never` returns only when it is killed.
 */
export interface Act {
  readonly outcome: "ok" | "fail" | "reject" | "fault" | "exhausted" | "hang" | "stuck" | "never";
  readonly ms: number;
  /** The wait that a failed command asks for. */
  readonly retryAfterMs?: number;
  /** Makes a failure the response of an HTTP receiver, with that wait as its `Retry-After`. */
  readonly status?: HttpStatus;
  /** Whether the command acknowledges its own message before it ends. */
  readonly acks?: boolean;
}

export type HttpStatus = 429 | 500 | 503;

export interface Letter {
  readonly kind: "ping" | "strict" | "fax" | "job" | "chore";
  readonly to: "seat" | "desk" | "door" | "gate";
  readonly max: number;
  readonly key?: "k" | "l";
  /** The key `b` is enqueued with `keep_while_unfinished`. */
  readonly dedup?: "a" | "b";
  /** Whether it replaces the previous such letter of its kind and destination. */
  readonly replaces?: boolean;
  /** Whether all of its commands fail. */
  readonly isBad?: boolean;
  /** Whether its commands kill their runner, which a supervisor then starts again. */
  readonly isFatal?: boolean;
  readonly ack?: boolean;
  readonly delayS?: number;
  /** Seconds from the due time to the expiry. With 0 or less, the message has expired already. */
  readonly expiresS?: number;
  /** What its commands do, in order. Later commands succeed at once. */
  readonly acts?: readonly Act[];
}

/**
 * What goes wrong with a transaction:
 * - `busy`: another process holds the lock.
 * - `full`: the disk is full, and the transaction rolls back.
 * - `lost`, `kept`: an I/O error before the transaction, or after its commit.
 * - `slow`: each reading of the clock within it takes 400 ms.
 * - `late`: its process freezes for 16 s before it learns of the commit.
 */
export type Mishap = "none" | "busy" | "full" | "lost" | "kept" | "slow" | "late";

export interface Scope {
  readonly to?: "seat" | "desk";
  readonly kind?: "ping" | "strict";
  readonly key?: "k" | "l";
}

/**
 * An action. `who` and `row` count modulo the number of candidates, so that a scenario stays valid
 * when earlier actions are left out.
 */
export type Action =
  | { readonly do: "enqueue"; readonly letter: Letter; readonly mishap: Mishap }
  /** Enqueues the same letter several times: a backlog, a heartbeat or a dead man's switch. */
  | {
      readonly do: "repeat";
      readonly letter: Letter;
      readonly times: number;
      readonly everyMs: number;
    }
  /** Enqueues a letter that kills its runners, unless there is one already. */
  | { readonly do: "fatal"; readonly letter: Letter }
  /** More destinations are on hold than `status` reads, beside a message that always fails. */
  | { readonly do: "throng"; readonly holds: number }
  /** The receivers of these kinds fail, or hang, for a while. */
  | {
      readonly do: "down";
      readonly kinds: readonly string[];
      readonly to: Letter["to"];
      readonly how: "fail" | "hang";
      readonly ms: number;
    }
  /** The receiver of this kind responds with an HTTP error for a while. */
  | {
      readonly do: "refuse";
      readonly kind: string;
      readonly to: Letter["to"];
      readonly status: HttpStatus;
      readonly retryAfterMs?: number;
      readonly ms: number;
    }
  /** Runs `revive`. The reset counts from the start of the scenario, so that it can be repeated. */
  | {
      readonly do: "revive";
      readonly seats: readonly Letter["to"][];
      readonly resetS: number;
      readonly ttlS: number;
      readonly replaces: boolean;
      readonly ping: Pick<Letter, "max" | "ack" | "acts">;
    }
  /** Cron starts `run --once` again and again. */
  | { readonly do: "cron"; readonly everyMs: number }
  /** Starts a worker of the library. At most two live at a time. */
  | { readonly do: "work" }
  /** Starts a runner. At most three live at a time. */
  | { readonly do: "run"; readonly mode: "once" | "forever" }
  /** Runs `enqueue --now`. */
  | { readonly do: "now"; readonly letter: Letter }
  /**
   * A program enqueues a message of a handler's kind in a transaction that it may roll back, and
   * then calls `deliver`.
   */
  | {
      readonly do: "deliver";
      readonly letter: Letter;
      readonly leaseS: number;
      readonly rollback: boolean;
    }
  | { readonly do: "kill"; readonly who: number }
  /** The process dies at its n-th await from now on. */
  | { readonly do: "crash"; readonly who: number; readonly crossings: number }
  | { readonly do: "freeze"; readonly who: number; readonly ms: number }
  | { readonly do: "stop"; readonly who: number; readonly twice: boolean }
  /** The next transactions of the process go wrong. */
  | { readonly do: "problem"; readonly who: number; readonly mishaps: readonly Mishap[] }
  /** The wall clock jumps, as it also does when the machine was asleep. */
  | { readonly do: "clock"; readonly seconds: number }
  /** The machine restarts after this many seconds. */
  | { readonly do: "reboot"; readonly seconds: number }
  | { readonly do: "ack"; readonly row: number; readonly right: boolean }
  | { readonly do: "retry"; readonly row: number; readonly expiresS: number | null }
  /** An operator sends a waiting message at once, or reschedules it. */
  | { readonly do: "send now"; readonly row: number; readonly delayS?: number }
  | { readonly do: "cancel"; readonly row: number }
  | { readonly do: "purge"; readonly row: number; readonly force: boolean }
  /** Changes all messages for this destination; null means all. */
  | {
      readonly do: "change many";
      readonly verb: "retry" | "cancel" | "purge";
      readonly to: "seat" | "desk" | null;
      readonly failing?: boolean;
    }
  /**
   * A consumer handles the message of a row once: it begins in its inbox, works, and completes or
   * abandons the work.
   */
  | {
      readonly do: "handle";
      readonly row: number;
      readonly ms: number;
      readonly ends: "complete" | "abandon";
    }
  | { readonly do: "hold"; readonly scope: Scope; readonly forS: number | null }
  | { readonly do: "resume"; readonly scope: Scope | "all" }
  /** The settings of a runner do not name the database for a while. */
  | { readonly do: "unname"; readonly who: number; readonly ms: number }
  /** A runner gets the settings of another house. */
  | { readonly do: "settings"; readonly who: number; readonly house: House }
  /** The command of a kind cannot be found for a while. */
  | { readonly do: "break"; readonly kind: "ping" | "strict"; readonly ms: number };

export interface Step {
  readonly afterMs: number;
  readonly action: Action;
}

export interface Scenario {
  readonly rules?: Partial<Rules>;
  /** How many runners there are at the beginning. */
  readonly runners: number;
  readonly steps: readonly Step[];
  /** Time from the last action until all faults stop. */
  readonly pauseMs: number;
  /** Whether `run --once` or one more runner delivers the rest at the end. */
  readonly ending: "once" | "forever";
}
