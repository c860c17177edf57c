/** Loads the secrets of an endpoint. */
import { type BodyFormat, type Endpoint } from "../../core/http.js";
import type { Part } from "../../core/http_text.js";
import { type Component } from "../../core/http_url.js";
import { SecretError } from "./secrets.js";
import { type TlsFiles } from "./tls.js";
export interface LoadedEndpoint {
    readonly settings: Endpoint;
    /** A list if the URL has placeholders. */
    readonly url: URL | Component[] | null;
    readonly headers: readonly LoadedHeader[];
    readonly body: BodyFormat | readonly (string | readonly Part[])[];
    readonly keys: readonly Uint8Array[];
    readonly tls: TlsFiles;
    /** The secrets that are the same in every request. */
    readonly secrets: readonly string[];
}
interface LoadedHeader {
    readonly name: string;
    /** A string is ready to be sent. */
    readonly value: string | readonly Part[];
    /** Whether the text around its placeholders must be hidden. */
    readonly isSecret: boolean;
}
/** Returns the first problem if a secret is missing or malformed. */
export declare function loadEndpoint(endpoint: Endpoint): LoadedEndpoint | SecretError;
export declare function literalsOf(parts: readonly Part[]): string[];
/** `fetch` sends one byte per character, so UTF-8 has to be passed as Latin-1. */
export declare function headerValue(text: string): string;
export {};
