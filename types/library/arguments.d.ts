/**
 * Checks the arguments that a program passes. Types alone do not protect JavaScript callers, and a
 * wrong value must not silently become a default.
 */
import { type MessageRef } from "../core/dispatch.js";
import { OutboxError } from "../core/errors.js";
/**
 * Identifies a message: its ID of 32 hex digits, or its short number `seq`, as a number or a
 * string.
 */
export type Id = string | number;
/** Says what is wrong with a value; null if it is valid. */
export type Check = (value: unknown) => string | null;
export declare const boolean: Check;
export declare const wholeNumber: Check;
export declare const number: Check;
export declare const time: Check;
export declare const text: Check;
/** A name must have a visible character. */
export declare function nameUpTo(limitBytes: number): Check;
export declare const workerName: Check;
/** A text to send: any string is valid. */
export declare const content: Check;
export declare const texts: Check;
export declare const signal: Check;
/**
 * Checks an object of options. A value of undefined counts as not given.
 * @param what a name for messages: "retry() options"
 * @param hints what to use in place of some unknown keys
 * @throws OutboxError `data`, with the name of the wrong option
 */
export declare function checkOptions(what: string, given: unknown, checks: Readonly<Record<string, Check>>, hints?: ReadonlyMap<string, string>): void;
/**
 * Parses an id; null if no message can have it.
 * @throws OutboxError `data` if the id is neither a string nor a number
 */
export declare function refOf(id: unknown): MessageRef | null;
/** @throws OutboxError `data` if the token is not a string */
export declare function checkToken(token: unknown): void;
export declare function hasMethods<T extends object>(value: unknown, ...names: (keyof T)[]): value is T;
export declare function nameOf(value: unknown): string;
export declare function bad(message: string, hint?: string): OutboxError;
