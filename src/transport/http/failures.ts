/** Classifies and describes the errors of a request by their codes. */

/** After these errors nothing has been sent, so another address can be tried. */
export const NOT_CONNECTED: RegExp =
  /^(?:ECONNREFUSED|E(?:HOST|NET)UNREACH|EADDRNOTAVAIL|FailedToOpenSocket)$/;

export const CLOSED: RegExp = /ECONNRESET|EPIPE/;

/**
 * Another package replaced the request's agent. Nothing has been sent, because that agent might not
 * connect to the checked `addresses`.
 */
export const AGENT_REPLACED = "AgentReplaced";

export function errorCode(error: unknown): string {
  const code = typeof error === "object" && error !== null && "code" in error ? error.code : null;
  return typeof code === "string" ? code : "";
}

const FAILURES: readonly (readonly [code: RegExp, text: string])[] = [
  [/ECONNREFUSED/, "connection refused"],
  [CLOSED, "connection closed before a response arrived"],
  [/ENOTFOUND|EAI_|ETIMEOUT|ESERVFAIL|^DNS/, "cannot resolve the host name"],
  [NOT_CONNECTED, "cannot connect"],
  [/ALTNAME/, "the server's certificate is for another host name"],
  [/CERT_HAS_EXPIRED/, "the server's certificate has expired"],
  [
    /VERIFY|SELF_SIGNED|ISSUER/,
    "the server's certificate is not trusted; for a private CA, set NODE_EXTRA_CA_CERTS or a route's tls.ca",
  ],
  [/EPROTO|SSL|TLS/, "TLS handshake failed; check the URL's scheme and the client certificate"],
  [/PROXY/, "the proxy refused the request"],
  [/^HPE_|Malformed_HTTP|InvalidContentLength/, "the response is not valid HTTP"],
];

/** Uses only the code, because an error's message and other properties may contain the URL. */
export function describeFailure(code: string): string {
  const text = FAILURES.find(([pattern]) => pattern.test(code))?.[1] ?? "request failed";
  return code === "" ? text : `${text} (${code})`;
}
