import type { Secret } from "../../core/http.js";
/** A secret is missing or malformed. The message never contains its value. */
export declare class SecretError extends Error {
    readonly secret: Secret;
    constructor(secret: Secret, problem: string);
}
export declare function readSecret(secret: Secret): string;
/** Returns a value that changes when the file does. */
export declare function fileVersion(file: string): string;
/** Shorter text also occurs in responses by chance. */
export declare const TOKEN_LENGTH = 8;
/** Returns the parts of a URL that may be credentials. */
export declare function urlSecrets(url: URL, isSecret: boolean): string[];
/** Returns the parts of a header's value that may be credentials. */
export declare function headerSecrets(text: string): string[];
export declare function tokensIn(text: string): string[];
