/** Listens on a TCP port, or on a socket that only its owner can open. */
import { lstatSync, rmSync } from "node:fs";
import { isDenied, OutboxError, refusedCode, refusedWords } from "../core/errors.ts";

export interface TcpEndpoint {
  /** 0 is any free port. */
  readonly port: number;
  /** As in a URL, so IPv6 has brackets. Defaults to the loopback. */
  readonly host?: string | undefined;
  /** What to suggest if the address cannot be used. */
  readonly hint?: string | undefined;
}

/** The path of a socket is absolute. */
export type ListenEndpoint = TcpEndpoint | { readonly socket: string };

type Server = Bun.Server<undefined>;
type Fetch = (request: Request, server: Server) => Promise<Response>;

/** No request of the page has a body. */
const MAX_BODY_BYTES = 1_024;
/** The limit of macOS. Linux allows four more. */
const MAX_SOCKET_BYTES = 103;

/** @throws OutboxError `usage`, `busy`, `permission`, `io` */
export async function listen(endpoint: ListenEndpoint, uid: number, fetch: Fetch): Promise<Server> {
  const options = { fetch, development: false, maxRequestBodySize: MAX_BODY_BYTES };
  try {
    if ("port" in endpoint) {
      const hostname = endpoint.host?.replaceAll(/[[\]]/g, "") ?? "127.0.0.1";
      return Bun.serve({ ...options, port: endpoint.port, hostname, reusePort: false });
    }

    await freeSocket(endpoint.socket, uid);
    // A chmod afterwards would leave a moment in which others can connect.
    const mask = process.umask(0o177);
    try {
      return Bun.serve({ ...options, unix: endpoint.socket });
    } finally {
      process.umask(mask);
    }
  } catch (error) {
    if (error instanceof OutboxError) throw error;
    if (refusedCode(error) === "EADDRINUSE") throw cannotListen(endpoint, "busy", IN_USE);
    throw cannotListen(endpoint, isDenied(error) ? "permission" : "io", refusedWords(error));
  }
}

const IN_USE = "address already in use";

/** Removes a socket that a killed server of this user has left, and nothing else. */
async function freeSocket(socket: string, uid: number): Promise<void> {
  if (Buffer.byteLength(socket) > MAX_SOCKET_BYTES)
    throw cannotListen({ socket }, "usage", `path is longer than ${MAX_SOCKET_BYTES} bytes`);

  const found = lstatSync(socket, { throwIfNoEntry: false });
  if (found === undefined) return;
  if (!found.isSocket()) throw cannotListen({ socket }, "io", "file exists and is not a socket");
  if (found.uid !== uid)
    throw cannotListen({ socket }, "permission", "socket is owned by another user");
  if (!(await isAbandoned(socket))) throw cannotListen({ socket }, "busy", IN_USE);

  rmSync(socket, { force: true });
}

/**
 * Whether nothing is listening on the socket. It uses `Bun.connect`, because the bytecode of
 * node:net would add a third of a megabyte to the executable.
 */
async function isAbandoned(unix: string): Promise<boolean> {
  try {
    (await Bun.connect({ unix, socket: { data: () => undefined } })).end();
    return false;
  } catch (error) {
    return ["ECONNREFUSED", "ENOENT"].includes(refusedCode(error));
  }
}

function cannotListen(
  endpoint: ListenEndpoint,
  kind: OutboxError["kind"],
  why: string,
): OutboxError {
  const [where, hint] =
    "port" in endpoint
      ? [
          endpoint.host === undefined
            ? `port ${endpoint.port}`
            : `${endpoint.host}:${endpoint.port}`,
          endpoint.hint ?? "choose another --port, or omit it to use a free port",
        ]
      : [endpoint.socket, "choose another --socket"];
  return new OutboxError(kind, `cannot listen on ${where}: ${why}`, hint);
}
