import { type MessageField, type Part, type Piece, type TextLimit } from "./http_text.js";
/** A value from the settings that must never be stored or shown. */
export type Secret = {
    readonly path: readonly (string | number)[];
    readonly name: string;
    /** If the text has placeholders: these and the literals around them, in turn. */
    readonly parts?: readonly Part[];
    readonly pieces?: readonly Piece[];
} & ({
    readonly file: string;
} | {
    /** The value after variable expansion. */
    readonly text: string;
    readonly variables: readonly SecretVariable[];
    /** Why `text` is unusable in this process, or null. Continues `name`. */
    readonly problem: string | null;
});
interface SecretVariable {
    readonly name: string;
    readonly hasDefault: boolean;
    readonly value: string;
}
export type Value = Secret | MessageField;
export declare const METHODS: readonly ["POST", "PUT", "PATCH"];
export declare const PERMANENT_STATUSES: readonly number[];
export declare const HEADER_NAME: RegExp;
/** The headers that only outbox sets. */
export declare const RESERVED_HEADER: RegExp;
export declare const BODY_FORMATS: readonly ["body", "text", "payload"];
export type BodyFormat = (typeof BODY_FORMATS)[number];
/** Where and how to send a request. */
export interface Endpoint {
    /** Null if the message's destination is the URL. */
    readonly url: Secret | null;
    readonly method: (typeof METHODS)[number];
    readonly headers: readonly (readonly [name: string, value: Value])[];
    /** A list is a template: its strings are JSON or form source, and the rest are to be encoded. */
    readonly body: BodyFormat | readonly (string | Value)[];
    readonly isForm: boolean;
    /** Set if `body` is one text with placeholders. Unless it is `plain`, values are escaped. */
    readonly textSyntax?: "plain" | "xml" | "html";
    readonly maxText: TextLimit | null;
    readonly sign: readonly Secret[];
    readonly tls: Readonly<Partial<Record<"ca" | "cert" | "key", Secret>>>;
    readonly permanentStatuses: readonly number[];
    readonly successStatuses: readonly number[];
    /** The values that the JSON of a successful response must contain. */
    readonly expect?: object;
    readonly allowPrivate: boolean;
    /** Likely mistakes, for `config check`. Each message continues the name of its setting. */
    readonly warnings: readonly {
        readonly path: Secret["path"];
        readonly message: string;
    }[];
}
/** Endpoints by destination. The only key is null if one endpoint serves every destination. */
export type HttpRoute = ReadonlyMap<string | null, Endpoint>;
export declare function endpointFor(route: HttpRoute, deliverTo: string): Endpoint | undefined;
export declare const NOT_A_URL = "the destination is not an http:// or https:// URL";
export declare function notListed(deliverTo: string): string;
/** Returns why a route cannot send to a destination, whatever its secrets are, or null. */
export declare function undeliverable(route: HttpRoute, deliverTo: string): string | null;
export declare function secretsOf({ url, headers, body, sign, tls }: Endpoint): Secret[];
/** Returns the placeholders that an endpoint sends. A body such as `text` counts as one. */
export declare function placeholdersOf({ url, headers, body }: Endpoint): MessageField["placeholder"][];
/** Whether the value comes from a file or the environment. */
export declare function isExternal(secret: Secret): boolean;
/** Names the source of a value without revealing it. */
export declare function describeValue(value: Value): string;
/** Whether a literal only separates placeholders, and so cannot be a secret. */
export declare function isPunctuation(text: string): boolean;
export declare function describeVariables(variables: readonly {
    readonly name: string;
}[]): string;
export declare function describeUrl({ url }: Endpoint): string;
/** Returns null for other schemes, and for text that the URL parser would silently repair. */
export declare function parseHttpUrl(text: string): URL | null;
export {};
