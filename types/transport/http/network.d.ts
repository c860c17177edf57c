/** Sends a request: through the environment's proxy, or directly to an address that was checked. */
import type { Endpoint } from "../../core/http.js";
import type { Content } from "./request.js";
import type { TlsFiles } from "./tls.js";
/** The part of a `Response` that is read. */
export interface Reply extends Pick<Response, "ok" | "status"> {
    readonly headers: Pick<Headers, "get">;
    readonly body: {
        getReader(): {
            read(): Promise<{
                readonly done?: boolean;
                readonly value?: Uint8Array | undefined;
            }>;
        };
    } | null;
}
export interface Network {
    readonly resolve: (hostname: string) => Promise<readonly string[]>;
    readonly fetch: (url: string, init: BunFetchRequestInit) => Promise<Reply>;
}
export declare const hostNetwork: Network;
export interface Post extends Pick<Content, "headers" | "body"> {
    readonly url: URL;
    readonly method: Endpoint["method"];
    readonly tls: TlsFiles & {
        readonly serverName?: string;
    };
    readonly signal: AbortSignal;
}
export declare function post(network: Network, request: Post, proxy: string | false): Promise<Reply>;
/**
 * Bun would ignore a SOCKS proxy in the environment and connect directly. It refuses one that is
 * passed explicitly, and still applies NO_PROXY.
 */
export declare function proxyFor({ protocol }: URL, env: Readonly<Record<string, string | undefined>>): string | false;
/** Its message continues the name of the host. */
export declare class PrivateAddressError extends Error {
}
/** Returns the host of a URL, without the brackets of an IPv6 address. */
export declare function hostOf(url: URL): string;
/**
 * Connects by IP address and without a proxy, so that no second lookup can return another address.
 * @param attempt rotates the addresses, so that one that never responds cannot use up all attempts
 * @throws PrivateAddressError unless every address of the host is public
 */
export declare function postToPublic(network: Network, request: Post, attempt: number): Promise<Reply>;
export declare function errorCode(error: unknown): string;
/** Uses only the code, because an error's message and other properties may contain the URL. */
export declare function describeFailure(code: string): string;
