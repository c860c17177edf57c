/**
 * The errors of the program. A situation that a person can fix is an `OutboxError` with a kind and
 * a hint. A bug is an `invariant` that does not hold. `cli/exit.ts` turns each kind into an exit
 * code.
 */
export type ErrorKind = "no" | "usage" | "data" | "bug" | "io" | "busy" | "permission" | "settings";
/** Why a database cannot be opened, as data from which `status` builds its own message. */
export type About = 
/**
 * `sudo`: the user, as `sudo -u` needs it. `takeBack`: the command by which the caller becomes
 * the owner again; null if the database does not lie in a directory of the caller.
 */
{
    readonly is: "of another user";
    readonly name: string;
    readonly sudo: string;
    readonly takeBack: string | null;
}
/** `remedy` is the command that keeps other users out; null if it would have side effects. */
 | {
    readonly is: "open to others";
    readonly path: string;
    readonly remedy: string | null;
}
/** A database on a server has no outbox. */
 | {
    readonly is: "not installed";
}
/** The schema is older or newer than the one of this program. */
 | {
    readonly is: "older" | "newer";
};
export interface OutboxErrorOptions extends ErrorOptions {
    readonly about?: About | undefined;
    /**
     * `this write`: other writes may succeed. `this moment`: a later try may succeed. Without this,
     * the error lasts until somebody fixes its cause.
     */
    readonly limitedTo?: "this write" | "this moment" | undefined;
    /** The message without the server's own words, which may differ each time the error occurs. */
    readonly gist?: string | undefined;
}
/** A situation that a person can fix. The message says what was attempted and with what. */
export declare class OutboxError extends Error {
    readonly name = "OutboxError";
    readonly kind: ErrorKind;
    /** What to do next, in the imperative. Empty when the message already says it. */
    readonly hint: string;
    /** See `OutboxErrorOptions`. */
    readonly limitedTo: OutboxErrorOptions["limitedTo"];
    readonly about: About | undefined;
    /** See `OutboxErrorOptions`. */
    readonly gist?: string | undefined;
    constructor(kind: ErrorKind, message: string, hint?: string, options?: OutboxErrorOptions);
}
/**
 * Whether a sound database refuses one write. The cause may be a row that somebody changed by hand,
 * or a trigger or constraint of the program that owns the file. Other writes may succeed.
 */
export declare function isRefusal({ kind, limitedTo }: OutboxError): boolean;
/**
 * Whether the error keeps a database unusable until somebody fixes its cause. A retry would give
 * the same error.
 */
export declare function isLasting({ kind, limitedTo, cause }: OutboxError): boolean;
/** States what must always hold. If it does not hold, the program has a bug. */
export declare function invariant(condition: unknown, what: string): asserts condition;
/** Returns the code of a system error, for example `ENOENT`; empty if the error has none. */
export declare function refusedCode(error: unknown): string;
/**
 * Returns the reason of a system error as a part of a sentence.
 * @example refusedWords(error) === "not a directory"
 */
export declare function refusedWords(error: unknown): string;
/** Whether the owner or the mode of a file caused the error, and not the disk or its mount. */
export declare function isDenied(error: unknown): boolean;
