/** A loopback receiver, and transports that can reach no other server. */
import { envelope } from "../../../../src/core/envelope.ts";
import { checkRequest, DEFAULT_LIMITS } from "../../../../src/core/request.ts";
import type { CommandFields } from "../../../../src/core/template.ts";
import { hostClock } from "../../../../src/platform/host.ts";
import { interpret } from "../../../../src/settings/interpret.ts";
import { HttpTransport } from "../../../../src/transport/http/http.ts";
import { hostNetwork, type Network } from "../../../../src/transport/http/network.ts";
import type { SendOptions } from "../../../../src/transport/transport.ts";
import { PLACE } from "../../settings/scratch.ts";

interface Receiver extends Disposable {
  readonly url: string;
  readonly requests: { url: string; headers: Record<string, string>; body: string }[];
}

export function receiver(
  respond: (request: Request) => Response | Promise<Response> = () => new Response("ok"),
  tls?: Bun.TLSOptions,
): Receiver {
  const requests: Receiver["requests"] = [];
  const server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    ...(tls === undefined ? {} : { tls }),
    async fetch(request) {
      const headers = Object.fromEntries(request.headers);
      requests.push({ url: request.url, headers, body: await request.text() });
      return respond(request);
    },
  });
  return { url: server.url.origin, requests, [Symbol.dispose]: () => void server.stop(true) };
}

let adapter = hostNetwork;

/** Makes `LOOPBACK` send through this adapter. */
export function useAdapter(network: Network): void {
  adapter = network;
}

export const LOOPBACK: Network = {
  resolve: () => Promise.reject(new Error("tests resolve no names")),
  fetch: (url, init) =>
    new URL(url).hostname === "127.0.0.1"
      ? adapter.fetch(url, init)
      : Promise.reject(new Error("tests connect only to loopback")),
};

/** The transport sees only `env`, so the proxy variables of the test process do not apply. */
export function transport(
  http: object,
  env: Record<string, string> = {},
  network: Network = LOOPBACK,
): HttpTransport {
  const result = interpret({ dispatch: { http } }, { ...PLACE, env });
  const route = "settings" in result ? result.settings.dispatch.default.http : undefined;
  if (route === undefined) throw new Error(JSON.stringify(result));
  const options = { route, env, outputLimit: 1_024, userAgent: "outbox/test" };
  return new HttpTransport(options, hostClock, network);
}

export const ID = "0123456789abcdef0123456789abcdef";

export function message(deliverTo = "me", body = '{"text":"hi"}'): CommandFields {
  const request = checkRequest({ kind: "k", deliver_to: "me" }, DEFAULT_LIMITS);
  const parts = { signalId: ID, createdAt: 0, emitterRole: null, dispatchId: ID, ackToken: null };
  const payload = envelope({ ...parts, kind: "k", deliverTo, body });
  return {
    ...request,
    deliver_to: deliverTo,
    id: ID,
    payload,
    attempt: 1,
    ack_token: null,
    created_at: 0,
  };
}

const { signal } = new AbortController();
export const SEND: SendOptions = { database: "", timeoutMs: 30_000, abort: signal, force: signal };
