/** Parses the addresses that `run` and `web` listen on. */
import { OutboxError } from "../../core/errors.ts";
import { shortened } from "../../core/format.ts";
import type { TcpEndpoint } from "../../web/listen.ts";

/** Returns a name or IP address as it appears in a URL. */
export function parseHost(text: string, flag: string): string {
  const host = /^[^[]*:/.test(text) ? `[${text}]` : text.toLowerCase();
  const parsed = URL.parse(`http://${host}`)?.hostname;
  // The comparison rejects shorthands such as `0`, which would mean all interfaces.
  const isValid = /^\[[\w:.]+\]$/.test(host) || (/^[\w.-]+$/.test(host) && parsed === host);
  if (parsed !== undefined && isValid) return parsed;
  throw new OutboxError(
    "usage",
    `--${flag}: "${shortened(text)}" is not a host name or IP address`,
    "use 127.0.0.1 for this machine only, or 0.0.0.0 for all interfaces",
  );
}

/** Parses `[HOST:]PORT`. */
export function parseListen(text: string): TcpEndpoint {
  const [, host, port] = /^(?:(\[.*\]|[^:]+):)?(\d+)$/.exec(text) ?? [];
  if (port === undefined || Number(port) > 65_535)
    throw new OutboxError(
      "usage",
      `--listen "${shortened(text)}" is not PORT or HOST:PORT with a port up to 65535`,
      "use 9464 for this machine only, or 0.0.0.0:9464 or [::]:9464 for all interfaces",
    );
  return {
    port: Number(port),
    host: host === undefined ? undefined : parseHost(host, "listen"),
    hint: "pass --listen a free port above 1023, and an address of this machine",
  };
}
