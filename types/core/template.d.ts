import type { Dispatch } from "./dispatch.js";
import type { Origin } from "./origin.js";
import type { CheckedRequest } from "./request.js";
/** The command that the settings name for a kind. */
export interface CommandTemplate {
    /** The arguments, with placeholders such as `{deliver_to}`. */
    readonly template: readonly string[];
    /**
     * The part of the message that the command reads on stdin. Null: the envelope, or nothing if an
     * argument already holds the message.
     */
    readonly stdin: StdinContent | null;
}
export declare const STDIN_CONTENTS: readonly ["body", "text"];
export type StdinContent = (typeof STDIN_CONTENTS)[number];
/** The settings and paths that decide, besides the row, what the command gets. */
export interface MessageSettings extends CommandTemplate {
    /** The environment of the runner. */
    readonly runnerEnv: Readonly<Record<string, string | undefined>>;
    /** `env` of the settings. That of the route is already merged over the common one. */
    readonly settingsEnv: Readonly<Record<string, string>>;
    /** The database that holds the row: an absolute path, or an address without its password. */
    readonly database: string;
    /** Absolute path of the settings file; null when there is none. */
    readonly config: string | null;
}
/** The fields of a message that its command can get. */
export type CommandFields = Origin & Pick<Dispatch, "id" | "kind" | "deliver_to" | "payload" | "attempt" | "max_attempts" | "ack_token" | "dedup_key" | "ordering_key" | "traceparent" | "created_at" | "schedule_run_id">;
/** Arguments, environment and stdin of one command. */
export interface Message {
    readonly argv: readonly string[];
    readonly env: Readonly<Record<string, string>>;
    readonly stdin: Uint8Array;
}
/**
 * Makes the message for the command from a claimed row. `dispatch.attempt` is the number of the
 * attempt that begins.
 * @throws OutboxError `data` if the ID is not one. A program that shares the database can turn its
 *   checks off, and commands name files after an ID: `../../x` would lead them elsewhere.
 */
export declare function messageOf(dispatch: CommandFields, settings: MessageSettings): Message;
/**
 * Returns the value for `{name}`. A field that the row lacks becomes an empty argument, so that the
 * other arguments keep their positions.
 */
export declare function placeholderValue(dispatch: CommandFields, name: Placeholder): string;
/**
 * Returns the whole environment of the command. Settings override the runner's variables, and the
 * row overrides both. A variable is removed if the row lacks its field. Otherwise the command would
 * see the field of the message that started its runner.
 */
export declare function environmentOf(dispatch: CommandFields, settings: Omit<MessageSettings, keyof CommandTemplate>): Record<string, string>;
type Variables = MessageSettings["runnerEnv"];
/**
 * Returns the variables that a command inherits. `OUTBOX_DB` loses its password. If that is the
 * password of the command's database, it goes on as `PGPASSWORD`.
 */
export declare function inheritedEnv(env: Variables, database: string): Variables;
/** Returns the password in `OUTBOX_DB`, if that names this database. */
export declare function inheritedPassword(env: Variables, database: string): string | null;
/** All placeholders, in the order of the documentation. */
export declare const PLACEHOLDERS: readonly ["payload", "deliver_to", "kind", "id", "attempt", "ack_token", "body", "text", "dedup_key", "correlation_id", "created_at", "schedule", "scheduled_at"];
export type Placeholder = (typeof PLACEHOLDERS)[number];
/** Returns the placeholder if the whole element is one, else null. */
export declare function placeholderOf(element: string): Placeholder | null;
/** The placeholders that released versions took literally. */
export declare const WAS_LITERAL: RegExp;
/** Whether the settings refuse this text where it is not replaced. */
export declare function isReserved(braced: string): boolean;
/** Returns for each element the placeholder that it is, or null. */
export declare function placeholdersIn(template: readonly string[]): readonly (Placeholder | null)[];
/**
 * Replaces the placeholders. A placeholder counts only as a whole element, and never as element 0.
 * Placeholders within the inserted values are not replaced.
 */
export declare function expand(template: readonly string[], value: (name: Placeholder) => string): string[];
/**
 * Longest argument or `NAME=value`, in bytes. Linux allows 128 KiB with the final NUL. Other
 * systems may allow more, but one limit is easier to explain.
 */
export declare const ELEMENT_LIMIT = 131071;
/** Returns the placeholder whose value would be too long for an argument, or null. */
export declare function overlongElement(template: readonly string[], request: CheckedRequest): "payload" | "body" | "text" | null;
export {};
