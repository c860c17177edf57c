import type { Zone } from "../core/clock.js";
import { type Deliverer } from "./deliverer.js";
import { type Naming } from "../core/ref.js";
import { type Fix, type PlacedHold } from "./fixes.js";
/**
 * `lost`: a message was dead-lettered, or nothing can be sent. `blocked`: a blocker delays it.
 * `waits`: it waits as intended. `over`: it has ended.
 */
export type Tone = "lost" | "blocked" | "waits" | "over";
export interface Cause {
    readonly is: "running" | "vanished" | "apart" | "older attempt" | "ended" | "no command" | "held" | "moving" | "key" | "destination" | "paused" | "unacknowledged" | "failing" | "later" | "due" | "priority" | "no runner";
    readonly tone: Tone;
    /** For a table that has the destination too: `circuit breaker open; retrying in 4m9s`. */
    readonly brief: string;
    /** For a sentence about one message: `circuit breaker is open for its destination`. */
    readonly why: string;
    /** For a sentence about several: `circuit breaker is open for https://erp.example.com`. */
    readonly whyForSeveral: string;
    /** The last error, or the note of a hold. Null if there is none. */
    readonly errorOrNote: string | null;
    /** What happens without any action. Empty if there is nothing to add. */
    readonly whatNext: string;
    readonly fixes: readonly Fix[];
    /** Whether the settings name no command yet. */
    readonly isUnset: boolean;
    /** Set if `whyForSeveral` leaves out the destination, because the messages may have several. */
    readonly isAnywhere?: boolean;
}
/** What the words depend on, besides the messages. */
export interface View {
    /** Epoch seconds. */
    readonly now: number;
    readonly zone: Zone;
    /** How commands name the messages of this database. */
    readonly naming: Naming;
    /** The flag for commands that read the settings: ` --config FILE`, or empty. */
    readonly configFlag: string;
    /** @example personOf("uid 1002") === "mira" */
    readonly personOf: (actor: string) => string;
    /** Returns the text to show for a destination, which may hide the secret parts of a URL. */
    readonly shown: (deliverTo: string) => string;
    readonly service: "systemd" | "launchd";
}
/** The fields that `cause` needs; it fills in the others. */
type CauseInput = Pick<Cause, "is" | "tone" | "why"> & Partial<Cause>;
export declare function cause(input: CauseInput): Cause;
/** Whether the message is waiting to be retried after a failed attempt, even if in a pause. */
export declare function followsFailure({ is, tone }: Cause): boolean;
/** Why no command can start for a kind. */
export type CommandFault = {
    readonly is: "unset";
    readonly kind: string | null;
    readonly hasFile: boolean;
}
/** `looked`: the PATH that was searched, and whose it is. Null if the command is a path. */
 | {
    readonly is: "missing";
    readonly reason: string;
    readonly looked: {
        readonly by: "The runner" | "This shell";
        readonly path: string;
    } | null;
    /** Whether this shell finds the command, and cron does not. */
    readonly isOnlyUnderCron?: boolean;
}
/** The command exists at `file`, but lacks the execute permission. */
 | {
    readonly is: "locked";
    readonly reason: string;
    readonly file: string;
} | {
    readonly is: "left to others";
    readonly kind: string;
}
/** The command exists, but did not start. */
 | {
    readonly is: "unstartable";
    readonly reason: string;
};
export declare function noCommand(fault: CommandFault, view: View): Cause;
/** Returns the command that opens the settings at the wrong line. */
export declare function editSettings({ configFlag }: Pick<View, "configFlag">): Fix;
export interface BlockingHold extends PlacedHold {
    readonly created_at: number;
    readonly ends_at: number | null;
}
export declare function heldBy(hold: BlockingHold, view: View): Cause;
/**
 * For a message that waits for an earlier one with the same ordering key.
 * @param seq the earlier message
 * @param first why the earlier message waits; null if unknown
 */
export declare function behind(seq: number, first: Cause | null, view: View): Cause;
/** A destination whose attempts fail. Times are epoch seconds. */
export interface FailingDestination {
    readonly deliver_to: string;
    /** The kind, if the circuit is that of one route. */
    readonly route?: string | null;
    /** Null if unknown. */
    readonly failing_since: number | null;
    /** The last error; null if unknown. */
    readonly last_error: string | null;
}
/**
 * For a message to a destination whose circuit is open.
 * @param next the `seq` of the message that the suggested retry sends to probe the destination
 * @param openUntil when the circuit lets a message through again, epoch seconds
 */
export declare function cutOff(next: number, openUntil: number, destination: FailingDestination, view: View): Cause;
/** A crontab does nothing without the daemon, which WSL and containers often do not start. */
export declare const CHECK_CRON = "Check your crontab or timer, and that the cron daemon is running.";
type RunnerView = View & {
    readonly deliverer: Deliverer;
};
export declare function noRunner(whatNext: string, view: RunnerView): Cause;
export declare const START_WORKER = "This kind belongs to an application's handler. Start the application, or give the kind back with outbox.release(kind).";
export declare function noWorker(kind: string): Cause;
/** For a late message of a kind that the application handles without a worker. */
export declare function undrained(kind: string, drainedAt: number, view: View): Cause;
export declare function runOnce(view: View): Fix;
export declare function printCronLine(view: View): Fix;
/** Returns the time since a moment: `5m`. */
export declare function lasting(sinceS: number, { now }: Pick<View, "now">): string;
/** Returns the time until a moment: `5m`. */
export declare function ahead(epochS: number, { now }: Pick<View, "now">): string;
/** Local time without the day: `07:26:10`. */
export declare function inLocalTime(epochS: number, { zone }: Pick<View, "zone">): string;
/** Returns the local time: `07:26:10` for today, else the day and the minute. */
export declare function whenText(epochS: number, { zone, now }: Pick<View, "zone" | "now">): string;
export {};
