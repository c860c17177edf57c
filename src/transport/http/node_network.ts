/**
 * The network of the library, on Node and Bun. Node's `fetch` cannot connect to a checked address
 * under the host's name. It never uses a proxy.
 */
import type { Agent, ClientRequest } from "node:http";
import type { LookupFunction, Socket } from "node:net";
import { percentDecoded } from "../../core/text.ts";
import { real } from "../../platform/timers.ts";
import { ipVersion } from "./address.ts";
import { AGENT_REPLACED, CLOSED, errorCode } from "./failures.ts";
import { hostLookups, resolveName } from "./lookup.ts";
import type { Network, Post, Reply } from "./network.ts";
import { checkAgent, type ClientName, isAgentForced, keepAliveAgent } from "./node_agent.ts";
import { malformedReply, replyOf } from "./node_reply.ts";

/** Node's own limit of 16 KiB would fail a response that a route accepts. */
const MAX_HEADER_BYTES = 262_144;
/** Node gives up on an address when it tries the next, so this allows for one lost packet. */
const NEXT_ADDRESS_MS = 1_500;
/** How long an upload may stand still once its response has arrived. */
const UNREAD_MS = 3_000;

const IS_BUN = "bun" in process.versions;

export const nodeNetwork: Network = {
  resolve: resolveName,
  names: hostLookups,
  takesAddresses: () => !isAgentForced(),
  fetch(href, init) {
    // On Node, properties that follow a spread are slow, so this object is written out.
    const { method, headers, body, tls, signal, addresses } = init as unknown as Post;
    const post = { url: new URL(href), method, headers, body, tls, signal, addresses };
    return send(post, keepAliveAgent(clientOf(post)));
  },
};

function clientOf({ url }: Post): ClientName {
  return url.protocol === "https:" ? "node:https" : "node:http";
}

function ignore(): void {}

async function send(post: Post, agent: Agent): Promise<Reply> {
  post.signal.throwIfAborted();
  const request = newRequest(post, agent).on("error", ignore);
  if (post.addresses !== undefined && !checkAgent(request, agent)) {
    request.destroy();
    throw Object.assign(new Error("another agent was forced"), { code: AGENT_REPLACED });
  }

  const reply = await exchange(request, post);
  if (reply !== "stale") return reply;
  return send(post, new (process.getBuiltinModule(clientOf(post)).Agent)());
}

function newRequest(post: Post, agent: Agent): ClientRequest {
  const { url, method, headers, body, tls, addresses } = post;
  const { serverName: servername, ...files } = tls;
  const options = {
    method,
    headers: { accept: "*/*", ...headers, "content-length": body.length },
    agent,
    maxHeaderSize: MAX_HEADER_BYTES,
    servername,
    ...files,
  };

  // These options are left out for an IP address, which does not need them, because `node:http`
  // copies its options several times.
  if (!/^[\d.]+$|:/.test(url.hostname))
    Object.assign(options, {
      addresses,
      lookup: lookupFor(post),
      autoSelectFamily: true,
      autoSelectFamilyAttemptTimeout: NEXT_ADDRESS_MS,
    });

  const client = process.getBuiltinModule(clientOf(post));
  if (url.username === "" && url.password === "") return client.request(url.href, options);
  // Node would throw for escapes that are not UTF-8.
  const auth = percentDecoded(`${url.username}:${url.password}`);
  const { href } = Object.assign(new URL(url), { username: "", password: "" });
  return client.request(href, { ...options, auth });
}

function lookupFor({ addresses, signal }: Post): LookupFunction {
  return (hostname, options, done) => {
    // Answers asynchronously, because a connection can fail at once, and that must not happen
    // before the request has its socket.
    const answer = (error: Error | null, found: readonly string[] = []): void => {
      const all = found.map((address) => ({ address, family: ipVersion(address) }));
      // An agent that another package has forced may ask for one address.
      real.setImmediate(() => done(error, options.all ? all : (found[0] ?? ""), all[0]?.family));
    };
    if (addresses !== undefined) answer(null, addresses);
    else resolveName(hostname, signal).then((found) => answer(null, found), answer);
  };
}

/**
 * Sends the body, and waits for the response and for the end of the upload. So no connection is
 * busy after its attempt, and a receiver that answers first can still read the whole body.
 * @returns `stale` if a reused connection was no longer usable
 */
function exchange(request: ClientRequest, { body, signal }: Post): Promise<Reply | "stale"> {
  return new Promise((succeed, fail) => {
    let reply: Reply | null = null;
    let received = "";
    const record = (chunk: Buffer): void => {
      received += chunk.toString("latin1", 0, MAX_HEADER_BYTES - received.length);
    };

    const end = (reason?: unknown): void => {
      if (reply === null) fail(reason);
      else succeed(reply);
      // Bun counts the last TLS record as written while it is still unsent.
      if (IS_BUN && reply === null && !request.destroyed) reset(request.socket);
      request.destroy();
    };
    signal.addEventListener("abort", () => end(signal.reason));

    request.on("socket", (socket) => {
      if (IS_BUN && !request.reusedSocket) dropUnsentOnDestroy(socket);
      // Node removes its listener after an early response, although the write can still fail.
      socket.off("error", ignore).on("error", ignore).prependListener("data", record);
    });

    request.on("response", (response) => {
      const socket = request.socket?.off("data", record);
      const answer = (reply = replyOf(response));
      if (!socket?.writableLength) return succeed(answer);

      const uploaded = (): void => {
        socket.off("timeout", end);
        succeed(answer);
      };
      socket.setTimeout(UNREAD_MS).on("timeout", end);
      request.on("finish", uploaded).on("close", uploaded);
    });

    request.on("error", (error) => {
      const code = errorCode(error);
      const isMalformed = code.startsWith("HPE_");
      if (isMalformed) reply ??= malformedReply(received);

      // Bytes that are no response at all may be left over from the previous one.
      const isStale = (isMalformed || CLOSED.test(code)) && !received.startsWith("HTTP/");
      if (reply === null && isStale && request.reusedSocket) succeed("stale");
      end(error);
    });

    request.on("upgrade", (_, socket) => {
      socket.destroy();
      end({ code: "UnrequestedUpgrade" });
    });

    request.end(body);
  });
}

/**
 * Bun (1.5.0) can keep a destroyed TLS connection open for ten seconds if it has unsent data.
 * `node:http` also destroys sockets itself, as for a malformed response, and reports that only
 * afterwards.
 */
function dropUnsentOnDestroy(socket: Socket): void {
  const destroy = socket["_destroy"].bind(socket);
  socket["_destroy"] = (error, done) => {
    if (socket.writableLength > 0) reset(socket);
    destroy(error, done);
  };
}

function reset(socket: Socket | null): void {
  if (socket) Reflect.get(socket, "_handle")?.terminate?.();
}
