/** Sends a request: through the environment's proxy, or directly to an address that was checked. */
import type { Endpoint } from "../../core/http.ts";
import { ipVersion, isPublicAddress } from "./address.ts";
import type { Content } from "./request.ts";
import type { TlsFiles } from "./tls.ts";

/** The part of a `Response` that is read. */
export interface Reply extends Pick<Response, "ok" | "status"> {
  readonly headers: Pick<Headers, "get">;
  readonly body: {
    getReader(): {
      read(): Promise<{ readonly done?: boolean; readonly value?: Uint8Array | undefined }>;
    };
  } | null;
}

export interface Network {
  readonly resolve: (hostname: string) => Promise<readonly string[]>;
  readonly fetch: (url: string, init: BunFetchRequestInit) => Promise<Reply>;
}

let session: Bun.FetchSession | undefined;

export const hostNetwork: Network = {
  async resolve(hostname) {
    const found = await Bun.dns.lookup(hostname, { backend: "system", socketType: "tcp" });
    return found.map(({ address }) => address);
  },
  fetch(url, init) {
    // A POST fails if the server closes an idle connection just as it is reused.
    session ??= new Bun.FetchSession({ keepAlive: { idleTimeout: 1 } });
    return session.fetch(url, init);
  },
};

export interface Post extends Pick<Content, "headers" | "body"> {
  readonly url: URL;
  readonly method: Endpoint["method"];
  readonly tls: TlsFiles & { readonly serverName?: string };
  readonly signal: AbortSignal;
}

export function post(network: Network, request: Post, proxy: string | false): Promise<Reply> {
  const { url, method, headers, body, tls, signal } = request;
  return network.fetch(url.href, {
    method,
    headers,
    body,
    signal,
    proxy,
    redirect: "manual",
    decompress: false,
    // The route's timeout may be longer than Bun's own.
    timeout: false,
    // Environment variables could otherwise print the URL and disable certificate checks.
    verbose: false,
    tls: { ...tls, rejectUnauthorized: true },
  });
}

/**
 * Bun would ignore a SOCKS proxy in the environment and connect directly. It refuses one that is
 * passed explicitly, and still applies NO_PROXY.
 */
export function proxyFor(
  { protocol }: URL,
  env: Readonly<Record<string, string | undefined>>,
): string | false {
  const proxy = [`${protocol.slice(0, -1)}_proxy`, "all_proxy"]
    .flatMap((name) => [env[name], env[name.toUpperCase()]])
    .find((value) => value !== undefined && value !== "");
  if (proxy === undefined) return false;
  return proxy.includes("://") ? proxy : `http://${proxy}`;
}

/** Its message continues the name of the host. */
export class PrivateAddressError extends Error {}

/** Returns the host of a URL, without the brackets of an IPv6 address. */
export function hostOf(url: URL): string {
  return url.hostname.replace(/^\[|\]$/g, "");
}

/** After these errors nothing has been sent, so another address can be tried. */
const NOT_CONNECTED = /^(?:ECONNREFUSED|E(?:HOST|NET)UNREACH|EADDRNOTAVAIL|FailedToOpenSocket)$/;

/**
 * Connects by IP address and without a proxy, so that no second lookup can return another address.
 * @param attempt rotates the addresses, so that one that never responds cannot use up all attempts
 * @throws PrivateAddressError unless every address of the host is public
 */
export async function postToPublic(
  network: Network,
  request: Post,
  attempt: number,
): Promise<Reply> {
  const host = hostOf(request.url);
  const isName = ipVersion(host) === 0;
  const addresses = isName ? await resolve(network, host, request.signal) : [host];
  if (!addresses.every(isPublicAddress))
    throw new PrivateAddressError(
      `${isName ? "resolves to" : "is"} a private or reserved address; set allow_private: true to deliver there`,
    );
  const headers = { ...request.headers, host: request.url.host };
  const tls = isName ? { ...request.tls, serverName: host.replace(/\.$/, "") } : request.tls;
  const first = (attempt - 1) % addresses.length;
  let failure: unknown = { code: "ENOTFOUND" };
  for (const address of [...addresses.slice(first), ...addresses.slice(0, first)]) {
    const url = new URL(request.url);
    url.hostname = address.includes(":") ? `[${address}]` : address;
    try {
      return await post(network, { ...request, url, headers, tls }, false);
    } catch (error) {
      if (!NOT_CONNECTED.test(errorCode(error))) throw error;
      failure = error;
    }
  }
  throw failure;
}

/** A lookup cannot be cancelled, so an aborted one is left behind. */
function resolve(network: Network, host: string, signal: AbortSignal): Promise<readonly string[]> {
  return new Promise((succeed, fail) => {
    signal.addEventListener("abort", fail, { once: true });
    network.resolve(host).then(succeed, fail);
  });
}

export function errorCode(error: unknown): string {
  const code = typeof error === "object" && error !== null && "code" in error ? error.code : null;
  return typeof code === "string" ? code : "";
}

const FAILURES: readonly (readonly [code: RegExp, text: string])[] = [
  [/ECONNREFUSED/, "connection refused"],
  [/ECONNRESET|EPIPE/, "connection closed before a response arrived"],
  [/ENOTFOUND|EAI_|^DNS/, "cannot resolve the host name"],
  [NOT_CONNECTED, "cannot connect"],
  [/ALTNAME/, "the server's certificate is for another host name"],
  [/CERT_HAS_EXPIRED/, "the server's certificate has expired"],
  [
    /VERIFY|SELF_SIGNED|ISSUER/,
    "the server's certificate is not trusted; for a private CA, set NODE_EXTRA_CA_CERTS or a route's tls.ca",
  ],
  [/EPROTO|SSL|TLS/, "TLS handshake failed; check the URL's scheme and the client certificate"],
  [/PROXY/, "the proxy refused the request"],
];

/** Uses only the code, because an error's message and other properties may contain the URL. */
export function describeFailure(code: string): string {
  const text = FAILURES.find(([pattern]) => pattern.test(code))?.[1] ?? "request failed";
  return code === "" ? text : `${text} (${code})`;
}
