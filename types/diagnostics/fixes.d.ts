/** Commands that fix a problem: as text to copy, and in parts for programs without a shell. */
import type { Dispatch } from "../core/dispatch.js";
import { type Naming } from "../core/ref.js";
export interface Fix {
    /** What the command does, in the imperative. The dashboard uses it as the button's text. */
    readonly label: string;
    /** The whole command line. */
    readonly command: string;
    /** The operation of outbox. Null if only a person at a shell can do it. */
    readonly verb: "retry" | "cancel" | "resume" | null;
    /**
     * The arguments of the operation: `id`, or filters by flag name. A flag without a value has "".
     */
    readonly params: Readonly<Record<string, string>>;
    /**
     * `runner`: starts or configures a runner. `list`: lists messages. `seen`: marks as seen.
     * `pause`: ends a rate limit pause.
     */
    readonly purpose?: "runner" | "list" | "seen" | "pause" | undefined;
    /** The label that names its object, such as the message's ID, for a page with many buttons. */
    readonly namedLabel?: string;
    /** For a retry of several messages by ID, which `verb` and `params` alone cannot express. */
    readonly ids?: readonly string[];
    /** Set if this `resume` is meant for an application's hold alone, which no command can say. */
    readonly owner?: "application";
    /** The filters of an `ls` command that lists exactly the messages of the problem. */
    readonly filter?: Fix["params"];
}
/** A label, and its form that names the message: `Retry now` and `Retry message 417 now`. */
type Labels = readonly [plain: string, named: (message: string) => string];
/**
 * Returns a fix that retries or cancels one message.
 * @param labels a plain label, if the name of the message can simply follow it
 * @example fixForMessage("Retry", "retry", 417, naming).command === "outbox retry 417"
 */
export declare function fixForMessage(labels: string | Labels, verb: "retry" | "cancel", seq: number, naming: Naming, flags?: Fix["params"]): Fix;
/**
 * @example
 * byFilter("Resume", "resume", { to: "me" }, naming).command === "outbox resume --to me"
 */
export declare function byFilter(label: string, verb: "retry" | "cancel" | "resume", params: Fix["params"], naming: Naming, namedLabel?: string): Fix;
export interface PlacedHold {
    readonly deliver_to: string | null;
    readonly kind: string | null;
    readonly ordering_key: string | null;
    readonly actor: string;
    readonly note: string | null;
    /**
     * The target database, if `outbox move` made this hold. Then `note` is the name of its source.
     */
    readonly moving_to: string | null;
}
/** Returns the fix that ends a hold. For an application's hold, the command needs `--force`. */
export declare function endHold(hold: PlacedHold, naming: Naming): Fix;
export declare function inShell(label: string, command: string, purpose?: Fix["purpose"]): Fix;
/** @example flagsOf({ to: "my seat", all: "" }) === " --to 'my seat' --all" */
export declare function flagsOf(params: Fix["params"]): string;
/**
 * Returns the flags for a runner of a database. A runner reads the settings even with `--db`, so
 * `--config` is added unless `naming.flags` already has it.
 * @param options `configFlag`: ` --config FILE`, or empty
 */
export declare function runnerFlags({ naming, configFlag, }: {
    readonly naming: Naming;
    readonly configFlag: string;
}): string;
/**
 * Returns the flags that limit `ls` or `status` to one database. Without them, both read all
 * sources.
 * @param isOnly whether there is no other source
 */
export declare function sourceFlags({ source, flags }: Naming, isOnly: boolean): string;
/** @param isOnly whether there is no other source */
export declare function markSeen(naming: Naming, isOnly: boolean): Fix;
export type Retryable = Pick<Dispatch, "seq" | "expires_at">;
export declare function hasExpired({ expires_at }: Retryable, now: number): boolean;
/**
 * Returns `--expires-in` only if all of the messages have expired. `retry` refuses an expired
 * message without that flag, but the flag could shorten the life of an unexpired one.
 */
export declare function expiryFor(messages: readonly Retryable[], now: number): Fix["params"];
/** Returns the command that sends an ended message again. */
export declare function sendAgain(row: Retryable, { now, naming }: {
    readonly now: number;
    readonly naming: Naming;
}): Fix;
/** A hint beside the output of a command. */
export interface Note {
    readonly why: string;
    readonly fixes: readonly Pick<Fix, "label" | "command">[];
}
/** Formats a hint and its first command as one line, like an error. */
export declare function noteLine({ why, fixes: [first] }: Note): string;
export {};
