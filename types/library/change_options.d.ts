export interface OperatorOptions {
    /** Who makes the change, for history and audit; `library` by default. */
    readonly actor?: string | undefined;
    /** Return what would happen, and change nothing. */
    readonly dry_run?: boolean | undefined;
    /** Also change a leased message. A command that is still running is not stopped. */
    readonly force?: boolean | undefined;
}
export interface RetryOptions extends OperatorOptions {
    /** When the message is due again, epoch seconds; at once by default. */
    readonly not_before?: number | undefined;
    /** A new expiry, epoch seconds. By default the old one stays, and must not have passed. */
    readonly expires_at?: number | undefined;
}
export declare const OPERATOR_OPTIONS: {
    actor: import("./arguments.js").Check;
    dry_run: import("./arguments.js").Check;
    force: import("./arguments.js").Check;
};
