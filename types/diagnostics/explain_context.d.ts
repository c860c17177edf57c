import type { Standing } from "../core/clock.js";
import type { Dispatch } from "../core/dispatch.js";
import type { FieldWith } from "../core/fields.js";
import { type Addressed, type Reservations } from "../core/reservation.js";
import type { Cause, FailingDestination, BlockingHold, View } from "./causes.js";
import type { Deliverer } from "./deliverer.js";
/**
 * The blockers that keep a row from being claimed, apart from its due time. Null: no such
 * blocker.
 */
export interface Situation {
    /** `seq` of the earlier row with the same ordering key that has to finish first. */
    readonly waits_for: number | null;
    /** Number of the hold that stops the row. */
    readonly held_by: number | null;
    /**
     * When the circuit of its destination ends its cooldown, in epoch seconds. After that, one row at
     * a time may try. An expired row has it only if it expired behind that circuit.
     */
    readonly open_until: number | null;
    /**
     * When `pace` and the receiver's rate limit allow the next start, in epoch seconds. Null if
     * there is neither.
     */
    readonly paced_until: number | null;
    /** When the latest pause that the receiver asked for ends or ended, in epoch seconds. */
    readonly paused_until: number | null;
}
/** No blocker. */
export declare const FREE: Situation;
/** A message with its blockers, reduced to the fields that an explanation needs. */
export type Explainable = Situation & Pick<Dispatch, FieldWith<"explained">> & Partial<Pick<Dispatch, "ack_token" | "unresolved" | "reason_summary" | "dedup_key">>;
/**
 * A message that was interrupted by a crash, and must wait while another such message is running.
 * They are kept apart in case one of them causes the crashes.
 */
export interface Apart {
    readonly seq: number;
    /** The `seq` of the other message, and its runner. */
    readonly running: number;
    readonly holder: string;
}
/** A message that was cancelled or replaced during its attempt. It ends with that attempt. */
export interface Withdrawn {
    readonly seq: number;
    readonly how: "cancelled" | "replaced";
}
/** A message that must wait until the attempt of a withdrawn message of its dedup key has ended. */
export interface BehindOlder {
    readonly seq: number;
    /** The `seq` of the withdrawn message. */
    readonly running: number;
}
/** What needs a runner: a waiting message, or a schedule. */
export type Need = Addressed;
/** What the explanation depends on, besides the message. */
export interface ExplainContext extends View {
    /** Who delivers the kinds that have no handler. */
    readonly deliverer: Deliverer;
    /** For each kind that belongs to a handler, the library worker that delivers it. */
    readonly workers?: ReadonlyMap<string, Deliverer>;
    /** Which messages of those kinds belong to the handler. */
    readonly reservations?: Reservations;
    /**
     * The kinds that an application has recently handled without a worker, as with `drain`, and when
     * it last made an attempt. A kind with a worker on record, even a dead one, is not among them.
     */
    readonly drainedAt?: ReadonlyMap<string, number>;
    /** Whether a command can start for at least one kind. */
    readonly canSend: boolean;
    /** Whether any attempt is running. If so, a due message is only waiting for its turn. */
    readonly isBusy: boolean;
    /**
     * The messages that are being sent. They are loaded only if an explanation may need them: if
     * kinds have priorities or are left to other runners, or if a message is overdue.
     */
    readonly claimed?: readonly Explainable[];
    /** The first message of each group of unfinished messages. */
    readonly waiting?: readonly Explainable[];
    /** Whether the process that claimed a message is still alive. */
    readonly standingOf: (holder: string, boot?: string) => Standing;
    /**
     * Returns why no command can start for a kind; null if one can. The tone is `waits` if the kind
     * is delegated to other runners, and `blocked` for a real fault, such as a missing command.
     */
    readonly faultOf: (kind: string, deliverTo?: string) => Cause | null;
    /** Returns the name of the timeout setting that applies to a kind. */
    readonly timeoutSettingOf?: (kind: string) => string;
    readonly hasOwnCircuit?: (kind: string) => boolean;
    readonly holds: ReadonlyMap<number, BlockingHold>;
    /** The first message of each ordering key, by `seq`. `waits_for` refers to these. */
    readonly firsts: ReadonlyMap<number, Explainable>;
    /** The messages that are kept apart after a crash, by `seq`. */
    readonly apart?: ReadonlyMap<number, Apart>;
    /** For each message that is `BehindOlder`, the `seq` of the withdrawn one. */
    readonly behindOlder?: ReadonlyMap<number, number>;
    /** How claimed messages were withdrawn, by `seq`. */
    readonly withdrawn?: ReadonlyMap<number, Withdrawn["how"]>;
    /** When a blocker of an overdue message may last have ended, by `seq`. */
    readonly unblockedAt?: ReadonlyMap<number, number>;
    /** The destinations and routes whose circuit is open, by `circuitKey`. */
    readonly destinations: ReadonlyMap<string, FailingDestination>;
}
/** Whether a library handler delivers the message, and not `outbox run`. */
export declare function isHandled(need: Need, { reservations }: ExplainContext): boolean;
export declare function delivererFor(need: Need, explainContext: ExplainContext): Deliverer;
export declare function isDrained(need: Need, explainContext: ExplainContext): boolean;
/** Whether a message expires before it can be sent again. Its due time is then its expiry. */
export declare function expiresFirst(row: Pick<Explainable, "expires_at" | "next_attempt_at">): boolean;
/** Returns the open circuit of a message: that of its route, or else that of its destination. */
export declare function circuitOf(row: Explainable, { destinations }: ExplainContext): FailingDestination;
/** Returns the message's own error, or else that of its open circuit. */
export declare function lastErrorOf(row: Explainable, explainContext: ExplainContext): string | null;
