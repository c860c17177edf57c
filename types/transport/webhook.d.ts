/** Where a webhook goes. Every value is literal, and none is stored or logged. */
export interface WebhookTarget {
    readonly url: string;
    /**
     * `whsec_` and 24 to 64 bytes in base64, or several keys while you rotate one. To send without a
     * signature, omit this field: `undefined` fails the attempt.
     */
    readonly sign?: string | readonly string[];
    readonly headers?: Readonly<Record<string, string>> | undefined;
    /** Without this, a URL with a private address dead-letters the message. */
    readonly allow_private?: boolean | undefined;
    /** The statuses that dead-letter the message; 410, 413, 415 and 422 by default. */
    readonly permanent_statuses?: readonly number[] | undefined;
}
