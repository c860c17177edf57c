import type { Network } from "./network.js";
export declare const nodeNetwork: Network;
/** Returns why this runtime cannot send a request with these headers as it should, or null. */
export declare function runtimeProblem(headers?: Readonly<Record<string, string>>): string | null;
