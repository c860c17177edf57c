/** The public types of results, and of `outbox.wait`. */
import type { Answer } from "../core/dispatch.js";
import type { BodySchema, Duration, StoredMessage } from "./api.js";
/** A record with a `name` and a `message` extends `Error` too, but has no `stack`. */
type IsError<T> = T extends Error ? ("stack" extends keyof T ? true : false) : false;
/** What a value is after it has been stored as JSON. For example, a `Date` is a string. */
type AsJson<T> = unknown extends T ? T : T extends string | number | boolean | null | undefined ? T : IsError<T> extends true ? {
    name: string;
    message: string;
} : T extends {
    toJSON(...key: never[]): infer Json;
} ? Json : T extends readonly [unknown, ...unknown[]] ? {
    [Index in keyof T]: AsJson<T[Index]>;
} : T extends readonly (infer Item)[] ? AsJson<Item>[] : {
    [Key in keyof T]: AsJson<T[Key]>;
};
/** The result that a kind stores: the output of its schema, as JSON. */
export type KindResult<Kind> = Kind extends {
    result: BodySchema<unknown, infer Output>;
} ? AsJson<Output> : unknown;
/** An `Answer` that gives `outbox.wait` the type of the result. */
export interface TypedAnswer<Result = unknown> extends Answer {
    /** Exists only for the compiler. */
    readonly "~result"?: Result;
}
/** What `outbox.wait` returns: a message that is delivered, acked, dead-lettered or expired. */
export interface FinishedMessage<Result = unknown> extends StoredMessage {
    readonly result?: Result;
}
export interface OutboxWaitOptions {
    /** How long to wait; 30 seconds by default. The message itself is not affected. */
    readonly timeout?: Duration | undefined;
    /** Ends the wait, which then rejects with the signal's reason. */
    readonly signal?: AbortSignal | undefined;
    /** Gets the message's progress, if it has any, and then each change that a poll sees. */
    readonly on_progress?: ((value: unknown) => unknown) | undefined;
}
export {};
