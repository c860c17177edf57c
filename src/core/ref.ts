/**
 * Names of messages, as people and scripts write them: a number, or an id of 32 hex digits. Each
 * database counts from 1. So in every source but the default one, the name of the source comes
 * first: `shop:417`.
 */
import { type MessageRef, parseRef } from "./dispatch.ts";

/** An ID that somebody typed. */
export interface GivenRef {
  /** The source before the colon; null if there is none. */
  readonly source: string | null;
  /** Null if no message can have this name. */
  readonly ref: MessageRef | null;
}

/** @example readRef("shop:417") // { source: "shop", ref: { seq: 417 } } */
export function readRef(text: string): GivenRef {
  const [, source = null, rest = text] = /^([^:]+):(.*)$/s.exec(text) ?? [];
  return { source, ref: parseRef(rest) };
}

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
export function refOf(seq: number, { source }: Naming): string {
  return source === null ? String(seq) : `${source}:${seq}`;
}

/**
 * Returns a command for one message, ready to be copied.
 * @example commandFor("show", 417, naming) === "outbox show shop:417"
 */
export function commandFor(command: string, seq: number, naming: Naming): string {
  return `outbox ${command} ${refOf(seq, naming)}${naming.flags}`;
}

/**
 * Returns a command for the whole database.
 * @example commandIn("hold", naming) === "outbox hold --source shop"
 */
export function commandIn(command: string, { source, flags }: Naming): string {
  return `outbox ${command}${source === null ? "" : ` --source ${source}`}${flags}`;
}

/**
 * Returns a naming for commands such as `hold`, which cover all sources unless one is selected.
 * @example commandIn("hold", alone(naming)) === "outbox hold --source default"
 */
export function alone(naming: Naming): Naming {
  return naming.isDefaultOfSeveral === true ? { ...naming, source: "default" } : naming;
}
