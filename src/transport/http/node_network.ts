/**
 * The network of the library, on Node and Bun. Node's `fetch` cannot connect to a checked address
 * under the host's name, and older versions of Bun have no `FetchSession`. It never uses a proxy.
 */
import type { Agent, IncomingMessage } from "node:http";
import { percentDecoded } from "../../core/text.ts";
import type { Network, Post, Reply } from "./network.ts";

/** Node's own limit of 16 KiB would fail a response that a route accepts. */
const MAX_HEADER_BYTES = 262_144;

/** The application may have given the global agents a proxy. */
const agents: Record<string, Agent> = {};

export const nodeNetwork: Network = {
  async resolve(hostname) {
    const { lookup } = process.getBuiltinModule("node:dns").promises;
    return (await lookup(hostname, { all: true })).map(({ address }) => address);
  },
  fetch: (href, init) =>
    new Promise((succeed, fail) => {
      const { method, headers, body, signal, tls } = init as unknown as Post;
      const { serverName: servername, ...files } = tls;
      const url = new URL(href);
      // Node would throw for a `%` that begins no escape.
      const login = percentDecoded(`${url.username}:${url.password}`);
      url.username = url.password = "";
      const name = url.protocol === "https:" ? "node:https" : "node:http";
      const client = process.getBuiltinModule(name);
      const request = client.request(url.href, {
        method,
        headers: { accept: "*/*", ...headers, "content-length": body.length },
        ...(login !== ":" && { auth: login }),
        // A POST fails if the server closes an idle connection just as it is reused.
        agent: (agents[name] ??= new client.Agent({ keepAlive: true, timeout: 1_000 })),
        maxHeaderSize: MAX_HEADER_BYTES,
        servername,
        ...files,
      });
      const end = (reason: unknown): void => {
        fail(reason);
        request.destroy();
      };
      signal.addEventListener("abort", () => end(signal.reason));
      request.on("response", (response) => succeed(replyOf(response))).on("error", fail);
      request.on("upgrade", () => end({ code: "UnrequestedUpgrade" }));
      request.end(body);
    }),
};

function replyOf(response: IncomingMessage): Reply {
  const { statusCode: status = 0, headers } = response;
  const chunks: AsyncIterator<Uint8Array, undefined> = response[Symbol.asyncIterator]();
  // A connection is reused only after its response was read, even if that has no body.
  const first = [chunks.next()];
  first[0]?.catch(() => {});
  return {
    ok: status >= 200 && status < 300,
    status,
    headers: { get: (name) => headers[name]?.toString() ?? null },
    body: { getReader: () => ({ read: () => first.pop() ?? chunks.next() }) },
  };
}

/** Before 1.4, Bun's `node:http` is built on its `fetch`, and ignores the agent. */
const IS_OLD_BUN = /^1\.[0-3]\./.test(process.versions["bun"] ?? "");

function proxyVariable(): string | undefined {
  return Object.keys(process.env).find((it) => /^https?_proxy$/i.test(it) && process.env[it]);
}

/** Such a Bun keeps using a proxy whose variable the program has deleted. */
const PROXY_AT_START = IS_OLD_BUN ? proxyVariable() : undefined;

/**
 * Returns why this runtime cannot send a request as it should, or null.
 * @param pinned the URL, if the request goes to an address that was checked
 */
export function runtimeProblem(
  headers: Readonly<Record<string, string>> = {},
  pinned?: URL,
): string | null {
  if (!IS_OLD_BUN) return null;
  const bun = `Bun ${process.versions["bun"]}`;
  const proxy = PROXY_AT_START ?? proxyVariable();
  if (proxy !== undefined)
    return `${bun} would send webhooks through the proxy in ${proxy}, past the check for private addresses; upgrade to Bun 1.4, or start it without that variable`;
  if (pinned?.protocol === "https:" && pinned.port !== "")
    return `${bun} cannot verify a certificate on a port other than 443; upgrade to Bun 1.4`;
  const name = Object.keys(headers).find((it) => /\P{ASCII}/u.test(headers[it] ?? ""));
  if (name === undefined) return null;
  return `${bun} would garble the header ${name}, which is not ASCII; upgrade to Bun 1.4`;
}
