export interface RevivalOptions {
    /**
     * When the seats' rate limit resets, in epoch seconds. 0 means unknown: the heartbeats then never
     * expire.
     */
    readonly reset_epoch: number;
    /** How many seconds after the reset a heartbeat expires; 3600 by default. */
    readonly ttl_seconds?: number | undefined;
    /** Delays the heartbeats and their expiry. With `reset_epoch` 0 it counts from now. */
    readonly margin_seconds?: number | undefined;
    /** A text to send to each seat, along with the time of the reset. */
    readonly text?: string | undefined;
    readonly ack_required?: boolean | undefined;
    readonly max_attempts?: number | undefined;
    /**
     * When the heartbeats are first sent, epoch seconds; at the reset by default. 0 means at once.
     */
    readonly not_before?: number | undefined;
    /** Withdraws each seat's other waiting pings. Use it when the reset time has moved. */
    readonly replace?: boolean | undefined;
}
