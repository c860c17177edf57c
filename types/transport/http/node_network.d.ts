import type { Network } from "./network.js";
export declare const nodeNetwork: Network;
/**
 * Returns why this runtime cannot send a request as it should, or null.
 * @param pinned the URL, if the request goes to an address that was checked
 */
export declare function runtimeProblem(headers?: Readonly<Record<string, string>>, pinned?: URL): string | null;
