/**
 * Makes heartbeats: one `revival_ping` for each seat, which wakes the seat after its limit was
 * reset (docs/internals/decisions.md#heartbeats).
 */
import { OutboxError } from "./errors.ts";
import type { EnqueueRequest } from "./request.ts";
import { nameProblem } from "./text.ts";
import { MAX_TIME } from "./time.ts";

/**
 * How long after the reset a heartbeat is still sent by default, in seconds
 * (docs/internals/decisions.md#heartbeats).
 */
export const DEFAULT_REVIVAL_TTL_S = 3_600;

export const REVIVAL_KIND = "revival_ping";

/**
 * What `wake` types for a ping without a text. An agent would take a plain "go on" for the answer
 * to a question that it asked before it reached its limit.
 */
export const DEFAULT_PING_TEXT =
  "Automatic message: continue the interrupted work. This does not answer or approve anything.";

/** The value of `run.watch_alerts` that `init` writes, as YAML. */
export const RECOMMENDED_WATCH_ALERTS = "{ asking: 15m, unknown: 15m, working: 1h }";

/** The actor that cancels a ping which is no longer needed. */
export const WAKE_ACTOR = "outbox wake";

/** After so many pings that have not helped, a limit needs attention. */
export const REFUSALS_TO_REPORT = 3;
/** The topic prefix of the notice about such a limit. The notice's text is the latest ping's ID. */
export const LIMIT_TOPIC = "agent limit ";

/** The field `limit` in the body of a ping that belongs to one limit of one process. */
export interface AgentStop {
  /** The ID of the tmux pane. */
  readonly pane: string;
  /** The agent's process, in the format of a message's `holder`. */
  readonly process: string;
  /** Identifies the boot of its machine, whose host name may change. */
  readonly boot?: string | undefined;
  /**
   * `time` is the reset as the notice words it, and `reset` is the same in epoch seconds. The real
   * reset may be up to `slack` seconds later.
   */
  readonly time: string | null;
  readonly reset: number;
  readonly slack: number;
  /** Checksums of the notice, of the conversation before it, and of the last answer. */
  readonly notice: string;
  readonly said: string;
  readonly answered: string;
  /** A checksum of the end of the output, for a program that marks no turns. */
  readonly printed?: string;
  /** How many earlier pings for this limit have not helped. */
  readonly refusals: number;
  /** Set if the agent has stopped on a transient error, which is treated like a limit. */
  readonly isError?: true;
  /** Set with `isError`: how many letters the user has sent since the last answer. */
  readonly unanswered?: number;
  /** Set if only a panel has shown the limit, so that the conversation is unknown. */
  readonly isUnseen?: true;
  /** Set if the user asked for the ping after cancelling the agent's own plan to continue. */
  readonly isWanted?: true;
  /**
   * Set once the limit needs attention: how its alert and `status` name the agent, such as
   * `Codex in work:0.1 (billing)`.
   */
  readonly agentLabel?: string | undefined;
}

/** Checks the shape, because a producer's own message may have an unrelated field `limit`. */
export function isLimit(field: unknown): field is AgentStop {
  return typeof (field as Partial<AgentStop> | null | undefined)?.process === "string";
}

export type Unlifted = Pick<AgentStop, "refusals" | "isError" | "agentLabel">;

export function stillLimitedText(seat: string, limit: Unlifted): string {
  const { refusals, isError, agentLabel = `The agent in ${seat}` } = limit;
  const state = isError ? "still stops on an error" : "is still at its limit";
  return `${agentLabel} ${state} after ${refusals} pings`;
}

export interface RevivalRequestOptions {
  /**
   * When the seats may work again, in epoch seconds. 0: nobody knows, so the heartbeats never
   * expire.
   */
  readonly resetEpoch: number;
  /** How long after the reset a heartbeat is still sent, in seconds. */
  readonly ttlS: number;
  /** Delays the heartbeats and their expiry, in seconds. It is not part of the key or the body. */
  readonly marginS?: number | undefined;
  /** Epoch seconds. If the reset is not known, the margin counts from this time. */
  readonly now?: number;
  /** A text for the seat, besides the reset. */
  readonly text?: string | undefined;
  readonly ackRequired?: boolean | undefined;
  readonly maxAttempts?: number | undefined;
  /**
   * Epoch seconds. By default a heartbeat is due at the reset, or at once if the reset is not
   * known, plus the margin.
   */
  readonly notBefore?: number | undefined;
}

/**
 * Longest name of a seat, in bytes of UTF-8. The dedup key needs room for the name and the reset.
 */
const SEAT_LIMIT = 960;

/**
 * Returns one request for each seat, in the given order. Requests for the same seat and reset have
 * the same dedup key, so they become one message. A reset that is long past is no error, because
 * cron jobs may run late. Such a heartbeat expires.
 * @throws OutboxError `data`
 * @example revivalRequests(["seat-1"], options)[0]?.dedup_key === "revival:seat-1:1767225600"
 */
export function revivalRequests(
  seats: readonly string[],
  options: RevivalRequestOptions,
): EnqueueRequest[] {
  const {
    resetEpoch,
    ttlS,
    marginS = 0,
    now = 0,
    text,
    ackRequired,
    maxAttempts,
    notBefore,
  } = options;

  if (typeof resetEpoch !== "number" || !(resetEpoch >= 0 && resetEpoch <= MAX_TIME))
    throw new OutboxError(
      "data",
      "reset_epoch must be a time in epoch seconds between 1970 and 9999",
      "use 0 if the reset time is unknown",
    );
  if (typeof ttlS !== "number" || !(ttlS > 0 && ttlS <= MAX_TIME))
    throw new OutboxError("data", "the ttl must be a positive number of seconds");

  const isKnown = resetEpoch !== 0;
  const due = (isKnown ? resetEpoch : now) + marginS;
  if (!(marginS >= 0 && due <= MAX_TIME))
    throw new OutboxError("data", "the margin must be 0 or more seconds, and end by the year 9999");
  const end = due + ttlS;

  return seats.map((seat) => {
    const problem = typeof seat === "string" ? nameProblem(seat, SEAT_LIMIT) : "must be a string";
    if (problem !== null)
      throw new OutboxError(
        "data",
        `the seat ${problem}`,
        "use the name of the agent or session that receives the heartbeat",
      );

    return {
      kind: REVIVAL_KIND,
      deliver_to: seat,
      body: { reset_epoch: resetEpoch, text },
      // JavaScript prints 1767225600.0 and 1767225600 alike, so both give the same key.
      dedup_key: `revival:${seat}:${resetEpoch}`,
      ack_required: ackRequired,
      expires_at: isKnown && end <= MAX_TIME ? end : undefined,
      max_attempts: maxAttempts,
      not_before: notBefore ?? (isKnown || marginS > 0 ? due : undefined),
    };
  });
}
