/**
 * The inbox of a consumer. It remembers which messages were handled, so that each is handled once.
 */
import type { Standing } from "../core/clock.js";
import type { MessageRef } from "../core/dispatch.js";
/**
 * The right to complete or abandon begun work. It is plain data, so it can be stored and passed on.
 */
export interface InboxClaim {
    readonly consumer: string;
    /** The id of the message: 32 hex digits. */
    readonly dispatch_id: string;
    readonly token: string;
}
/** The result of a call to begin work. */
export type Begun = 
/** The caller may do the work now. */
{
    readonly outcome: "begun";
    readonly claim: InboxClaim;
}
/** The work was completed at `done_at` (epoch seconds), so there is nothing to do. */
 | {
    readonly outcome: "duplicate";
    readonly done_at: number;
}
/**
 * The work was begun before and has not ended. `holder` is the process that does it: host, PID
 * namespace, process ID and start time. `begun_at` is when it began, in epoch seconds.
 */
 | {
    readonly outcome: "held";
    readonly holder: string;
    readonly begun_at: number;
};
/**
 * The process that asks to begin, and its way to find out whether another process is still alive.
 */
export interface ConsumerProcess {
    /** The host, PID namespace, process ID and start time of the process that asks. */
    readonly holder: string;
    /**
     * Says whether this holder is alive. Called outside of transactions.
     * @param boot the boot in which its work began, which only SQLite stores
     */
    readonly standing: (holder: string, boot?: string) => Standing;
}
export interface Inbox {
    /** Begins the work for a message. Returns null if no message has this number. */
    begin(consumer: string, ref: MessageRef, worker: ConsumerProcess): Promise<Begun | null>;
    /**
     * Records that the work succeeded. This is durable when the promise resolves. `lost` means that
     * the claim is no longer valid, and nothing changed.
     */
    complete(claim: InboxClaim): Promise<"completed" | "lost">;
    /** Gives up the work, so that it can be begun again. */
    abandon(claim: InboxClaim): Promise<"abandoned" | "lost">;
    /** The current time of the database, epoch seconds. */
    now(): Promise<number>;
    close(): void;
}
