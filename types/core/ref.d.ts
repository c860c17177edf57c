/**
 * Names of messages, as people and scripts write them: a number, or an id of 32 hex digits. Each
 * database counts from 1. So in every source but the default one, the name of the source comes
 * first: `shop:417`.
 */
import { type MessageRef } from "./dispatch.js";
/** An ID that somebody typed. */
export interface GivenRef {
    /** The source before the colon; null if there is none. */
    readonly source: string | null;
    /** Null if no message can have this name. */
    readonly ref: MessageRef | null;
}
/** @example readRef("shop:417") // { source: "shop", ref: { seq: 417 } } */
export declare function readRef(text: string): GivenRef;
/** How output names the messages of one database, so that readers can find them again. */
export interface Naming {
    /** The source to write before each number; null if the bare number is enough. */
    readonly source: string | null;
    /**
     * Extra flags that a suggested command needs, such as ` --db /srv/o.db`. Empty if the settings
     * name the database.
     */
    readonly flags: string;
    /** Set for the default source if the settings have others. */
    readonly isDefaultOfSeveral?: true;
}
/** @example refOf(417, naming) === "shop:417" */
export declare function refOf(seq: number, { source }: Naming): string;
/**
 * Returns a command for one message, ready to be copied.
 * @example commandFor("show", 417, naming) === "outbox show shop:417"
 */
export declare function commandFor(command: string, seq: number, naming: Naming): string;
/**
 * Returns a command for the whole database.
 * @example commandIn("hold", naming) === "outbox hold --source shop"
 */
export declare function commandIn(command: string, { source, flags }: Naming): string;
/**
 * Returns a naming for commands such as `hold`, which cover all sources unless one is selected.
 * @example commandIn("hold", alone(naming)) === "outbox hold --source default"
 */
export declare function alone(naming: Naming): Naming;
