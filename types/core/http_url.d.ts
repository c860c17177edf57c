/** Placeholders in a URL. A message can change only the path segment or query value they are in. */
import { type Literal, type MessageField, type Part, type TextLimit } from "./http_text.js";
import type { CommandFields } from "./template.js";
/** Returns why the placeholders cannot stand where they do, or null. Continues a setting's name. */
export declare function placementProblem(parts: readonly Part[]): string | null;
/** A path segment, a name or value in the query, or a separator. */
export interface Component {
    readonly isPath: boolean;
    /** A literal's `text` is decoded, because that is what a receiver counts. */
    readonly parts: (MessageField | (Literal & {
        readonly source: string;
    }))[];
}
export declare function componentsOf(parts: readonly Part[]): Component[];
export interface FilledUrl {
    readonly href: string;
    /** What the message put into it, before and after encoding. */
    readonly inserted: readonly string[];
}
/** Returns the URL for a message, or why the message has none. */
export declare function fillUrl(components: readonly Component[], message: CommandFields, limit: TextLimit | null): FilledUrl | string;
