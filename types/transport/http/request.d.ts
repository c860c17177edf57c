import type { CommandFields } from "../../core/template.js";
import { type LoadedEndpoint } from "./endpoint.js";
export interface Target {
    readonly url: URL;
    /** The secrets that only this request contains. */
    readonly secrets: readonly string[];
}
/** Returns where a message goes, or why it can never be sent. */
export declare function targetOf({ url, settings }: LoadedEndpoint, message: CommandFields): Target | string;
/** @param isShown whether secrets are replaced by their sources */
export declare function renderBody(endpoint: LoadedEndpoint, message: CommandFields, isShown?: boolean): string;
export interface Content {
    readonly headers: Readonly<Record<string, string>>;
    readonly body: Uint8Array<ArrayBuffer>;
    /** The secrets that only this request contains. */
    readonly secrets: readonly string[];
    /** Why the request can never be sent, or null. */
    readonly problem: string | null;
}
/** @param now epoch seconds */
export declare function buildContent(endpoint: LoadedEndpoint, message: CommandFields, now: number, userAgent: string): Content;
