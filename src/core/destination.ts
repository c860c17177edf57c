/**
 * Shortens destinations for statistics and audit rows. A URL keeps only its scheme and host,
 * because the rest is often a secret.
 */

const ADDRESS = /^([a-z][a-z0-9+.-]*):\/+(?:[^/\\?#]*@)?([^/\\?#]*)/i;
/** A URL without a scheme, such as `example.com/hook`, which `curl` also accepts. */
const BARE = /^(?:[\w-]+\.)+[a-z]{2,}(?::\d+)?(?=[/?#])/i;

/**
 * @example shownDestination("https://hooks.example.com/T01/secret") === "https://hooks.example.com"
 * @example shownDestination("tgram://123:secret/42") === "tgram://"
 */
export function shownDestination(deliverTo: string): string {
  const [, scheme, host = ""] = ADDRESS.exec(deliverTo.trim()) ?? [];
  if (scheme === undefined) return BARE.exec(deliverTo)?.[0] ?? deliverTo;
  // Other services, such as `tgram://`, have a token in place of the host.
  const isHost = /^(?:https?|wss?)$/i.test(scheme) || /\.[a-z]{2,}(?::\d+)?$/i.test(host);
  return `${scheme}://${isHost ? host : ""}`;
}
