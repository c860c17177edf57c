/**
 * Chooses the IP address for a request without a proxy. A guarded request, whose URL is not
 * trusted, may go only to public addresses.
 */
import { ipVersion, isPublicAddress } from "./address.ts";
import { AGENT_REPLACED, errorCode, NOT_CONNECTED } from "./failures.ts";
import { hostOf, type Network, type Post, post, type Reply } from "./network.ts";

/** The caller puts the host before the message: "… resolves to a private or reserved address". */
export class PrivateAddressError extends Error {}

interface DirectOptions {
  /** Rotates the addresses, so that one that never responds cannot use up all attempts. */
  readonly attempt: number;
  readonly isGuarded: boolean;
}

/**
 * A receiver may have moved, so its name is looked up again after a request has failed. If cached
 * addresses accept no connection, that happens in the same attempt.
 * @throws PrivateAddressError if the request is guarded, unless every address of the host is public
 */
export async function postDirectly(
  network: Network,
  request: Post,
  options: DirectOptions,
): Promise<Reply> {
  const host = hostOf(request.url);
  const { names } = network;
  const wasCached = names?.isCached(host);

  try {
    const reply = await postToHost(network, request, options);
    if (!reply.ok) names?.doubt(host);
    return reply;
  } catch (error) {
    names?.doubt(host);
    if (!wasCached || !NOT_CONNECTED.test(errorCode(error))) throw error;
    return postToHost(network, request, options);
  }
}

async function postToHost(
  network: Network,
  request: Post,
  { attempt, isGuarded }: DirectOptions,
): Promise<Reply> {
  const host = hostOf(request.url);
  if (!isGuarded && !network.needsAddress?.(host)) return post(network, request, false);

  const isName = ipVersion(host) === 0;
  const found = isName ? await resolve(network, host, request.signal) : [host];
  if (isGuarded && !found.every(isPublicAddress))
    throw new PrivateAddressError(
      `${isName ? "resolves to" : "is"} a private or reserved address; set allow_private: true to deliver there`,
    );
  if (!isName) return post(network, request, false);

  const first = (attempt - 1) % found.length;
  const addresses = [...found.slice(first), ...found.slice(0, first)];
  const named = { ...request, tls: { ...request.tls, serverName: host.replace(/\.$/, "") } };
  if (addresses.length > 0 && network.takesAddresses?.())
    try {
      return await post(network, { ...named, addresses }, false);
    } catch (error) {
      if (errorCode(error) !== AGENT_REPLACED) throw error;
    }

  return postByAddress(network, named, addresses, attempt > 1);
}

/** Puts the address into the URL, so that no second lookup can return another one. */
async function postByAddress(
  network: Network,
  request: Post,
  addresses: readonly string[],
  isRetry: boolean,
): Promise<Reply> {
  const headers = { ...request.headers, host: request.url.host };
  const urls = addresses.map((address) =>
    Object.assign(new URL(request.url), {
      hostname: address.includes(":") ? `[${address}]` : address,
    }),
  );
  const best = urls.length > 1 && (await network.reachable?.(urls, request.signal, isRetry));

  let failure: unknown = { code: "ENOTFOUND" };
  for (const url of best ? new Set([best, ...urls]) : urls)
    try {
      return await post(network, { ...request, url, headers }, false);
    } catch (error) {
      if (!NOT_CONNECTED.test(errorCode(error))) throw error;
      failure = error;
    }
  throw failure;
}

/** A lookup cannot be cancelled, so an abort rejects at once and leaves the lookup running. */
function resolve(network: Network, host: string, signal: AbortSignal): Promise<readonly string[]> {
  return new Promise((succeed, fail) => {
    signal.addEventListener("abort", fail, { once: true });
    network.resolve(host, signal).then(succeed, fail);
  });
}
