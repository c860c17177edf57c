/** Decides which requests the server accepts, by their host, origin and token. */
import { OutboxError } from "../core/errors.ts";

export interface Access {
  /** Null on a Unix socket, where the file's permissions control access. */
  readonly token: string | null;
  /** The dashboard's public URL behind a proxy. Its path ends with a slash. */
  readonly origin: URL | null;
  /** The host that the server listens on, if the user named one. */
  readonly host?: string | undefined;
}

/** A request that the server does not serve. */
export class Refusal extends OutboxError {
  /** The HTTP status. */
  readonly status: number;

  constructor(status: number, message: string, hint = "") {
    super("no", message, hint);
    this.status = status;
  }
}

/**
 * Sent with every response, so that stored text cannot run as a script, and other sites cannot read
 * or embed the dashboard.
 */
export const SAFE_HEADERS: Readonly<Record<string, string>> = {
  "content-security-policy": [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "connect-src 'self'",
    "img-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
    "trusted-types 'none'",
  ].join("; "),
  "x-content-type-options": "nosniff",
  "referrer-policy": "no-referrer",
  "cross-origin-opener-policy": "same-origin",
  "cross-origin-resource-policy": "same-origin",
  "cache-control": "no-store",
};

const PROXY_HINT = "behind a proxy or DNS name, pass the public URL to outbox web --origin";

/** Hosts are compared without the port, because `ssh -L` and container runtimes change it. */
function withoutPort(host: string): string {
  return host.toLowerCase().replace(/:\d{1,5}$/, "");
}

export function isLoopback(host: string): boolean {
  return ["127.0.0.1", "localhost", "[::1]"].includes(withoutPort(host));
}

export function isAllInterfaces(host: string | undefined): boolean {
  return host === "0.0.0.0" || host === "[::]";
}

/** On all interfaces, any IP address may be ours. DNS rebinding only works with a name. */
function isOwnHost(host: string, listening: Access["host"]): boolean {
  const name = withoutPort(host);
  if (isLoopback(host) || name === listening) return true;
  return isAllInterfaces(listening) && /^(?:\d+(?:\.\d+){3}|\[[\da-f:.]+\])$/.test(name);
}

/**
 * Checks Host and Origin. Any website can make its own name resolve to the loopback (DNS
 * rebinding), and can make a browser send a request there.
 * @throws Refusal
 */
export function checkSite({ headers, method }: Request, { origin, host: listening }: Access): void {
  const host = (headers.get("host") ?? "").toLowerCase();
  const isOwn = isOwnHost(host, listening);
  // Some proxies pass the name on without its port.
  if (!isOwn && host !== origin?.host && host !== origin?.hostname)
    throw new Refusal(421, "host not allowed", PROXY_HINT);

  const from = headers.get("origin");
  const fits =
    from === null
      ? method === "GET" || method === "HEAD"
      : from === origin?.origin || (isOwn && from === `http://${host}`);
  if (!fits) throw notFromPage();
}

/**
 * Checks a request for data or for a change. The token counts only as a header: a cookie would go
 * to every port of the loopback, and a query into logs.
 * @throws Refusal
 */
export function checkCaller({ headers }: Request, { token }: Access): void {
  // The images and links of another site come without an Origin, and a socket has no token.
  if (["cross-site", "same-site"].includes(headers.get("sec-fetch-site") ?? ""))
    throw notFromPage();
  if (token !== null && !isSame(headers.get("authorization") ?? "", `Bearer ${token}`))
    throw new Refusal(401, "missing or invalid token", "open the URL printed by outbox web");
}

function notFromPage(): Refusal {
  return new Refusal(403, "origin not allowed", PROXY_HINT);
}

/** Compares in constant time, so that timing does not reveal how much of the secret was right. */
function isSame(given: string, secret: string): boolean {
  return crypto.timingSafeEqual(Bun.SHA256.hash(given), Bun.SHA256.hash(secret));
}
