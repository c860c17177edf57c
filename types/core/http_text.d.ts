import { type CommandFields, type Placeholder } from "./template.js";
export interface MessageField {
    readonly placeholder: Placeholder;
    /** The keys after `body` in a placeholder such as `{body.items.0}`. */
    readonly keys?: readonly string[];
}
/** Text from the settings, with its variables expanded. */
export interface Literal {
    readonly text: string;
    /** What to show instead, if the text contains a variable or comes from a file. */
    readonly shown?: string | undefined;
    /** The same text, with each variable apart. */
    readonly pieces?: readonly Piece[] | undefined;
}
export interface Piece extends Pick<Literal, "text" | "shown"> {
    /** Whether the text comes from a message or the environment, rather than from the settings. */
    readonly isValue?: boolean;
}
export type Part = Literal | MessageField;
export interface TextLimit {
    readonly size: number;
    /** Characters are UTF-16 units, of which a text has at least as many as it has code points. */
    readonly unit: "characters" | "bytes";
}
/** Returns the field if the whole text is a placeholder of an HTTP route, else null. */
export declare function fieldOf(text: string): MessageField | null;
export declare function fieldName({ placeholder, keys }: MessageField): string;
export declare function isText(part: Part): boolean;
/** Returns the JSON source of a field of the body, or null if it is missing. */
export declare function bodyField({ payload }: CommandFields, keys: readonly string[]): string | null;
/**
 * Returns the text of each part. If one is `{text}`, it is shortened until all fit in the limit
 * together. If the other parts leave no room for it, the whole value is cut at its end.
 */
export declare function fill(parts: readonly Part[], message: CommandFields, limit: TextLimit | null): string[];
export declare function sizeOf(text: string, unit: TextLimit["unit"]): number;
/** Encodes a name or a value as application/x-www-form-urlencoded. */
export declare function formEncoded(text: string): string;
