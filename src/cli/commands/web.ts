/** `outbox web`: serves the dashboard until a signal stops it. */
import { defineCommand } from "citty";
import { resolve } from "node:path";
import type { Context } from "../../app/context.ts";
import { sourcesOf } from "../../app/database/databases.ts";
import {
  isDatabaseKnown,
  readAndWarn,
  warnOfInvalidSettings,
} from "../../app/database/settings.ts";
import { OutboxError } from "../../core/errors.ts";
import { shortened } from "../../core/format.ts";
import { escapeControls } from "../../core/text.ts";
import { openBrowser } from "../../transport/command/browser.ts";
import { isAllInterfaces, isLoopback } from "../../web/access.ts";
import { type ListenEndpoint, listen } from "../../web/listen.ts";
import { pageFiles } from "../../web/page_files.ts";
import { Routes } from "../../web/routes.ts";
import { answer } from "../../web/server.ts";
import type { Args } from "../args/args.ts";
import { contextOf } from "../args/context.ts";
import { parseHost } from "../args/endpoint.ts";
import { exactText, wholeNumber } from "../args/values.ts";
import { OK } from "../exit.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";
import { type Arguments, handler, valueFlag } from "../args/command.ts";
import { NETWORK_FS } from "../args/flags.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "web",
    group: "Monitoring",
    description: "Start the web dashboard",
    usage: "web [--host HOST] [--port N | --socket PATH] [--origin URL] [flags]",
    details: [
      "Serves the dashboard on 127.0.0.1 and prints its URL. Use it to browse, retry, cancel, hold, resume and purge messages. Delivery still requires a runner.",
      "The URL contains an access token that changes at every start. With --socket there is no token, and file permissions control access.",
      "With --host the token is still required, and travels unencrypted. To reach the dashboard under another DNS name, pass its URL with --origin.",
    ],
    excludes: [
      ["port", "socket"],
      ["host", "socket"],
    ],
    examples: [
      { line: "outbox web --open", description: "Open the dashboard in your browser" },
      {
        line: "outbox web --socket web.sock --origin https://ops.example/outbox",
        description: "Serve behind a reverse proxy that handles authentication",
      },
    ],
    exits: [65, 74, 75, 77, 78],
  },
  args: {
    host: valueFlag("HOST", "Address to listen on, such as 0.0.0.0 (default: 127.0.0.1)"),
    port: valueFlag("N", "Port to listen on (default: any free port)"),
    socket: valueFlag("PATH", "Listen on a Unix socket that only you can access"),
    origin: valueFlag("URL", "Public URL of the dashboard behind a reverse proxy"),
    open: { type: "boolean", description: "Open the dashboard in a browser" },
    "read-only": { type: "boolean", description: "Disable all changes" },
    ...NETWORK_FS,
  },
  run: handler(run),
});

async function run(args: Args, io: Io): Promise<number> {
  const endpoint = endpointOf(args, io);
  const origin = originOf(args);
  const context = contextOf(args, io);
  await checkSources(context);

  const { stop } = io.interrupts();
  const stopped = new Promise((done) => stop.addEventListener("abort", done));
  const token = "port" in endpoint ? io.entropy.token() : null;
  await using routes = new Routes(context, {
    readOnly: args.on("read-only"),
    stop,
  });
  const host = "port" in endpoint ? endpoint.host : undefined;
  const site = { access: { token, origin, host }, files: await pageFiles(), routes: routes.byName };
  const server = await listen(endpoint, io.uid, (request, self) => answer(site, request, self));

  using cleanUp = new DisposableStack();
  try {
    const shownHost = host === undefined || isAllInterfaces(host) ? "127.0.0.1" : host;
    const own = "port" in endpoint ? `http://${shownHost}:${server.port}/` : endpoint.socket;
    const address = `${origin?.href ?? own}${token === null ? "" : `#${token}`}`;
    await io.outAsync(`${escapeControls(address)}\n`);
    if (origin !== null) warn(io, `point the reverse proxy at ${own}`);
    if (host !== undefined && !isLoopback(host))
      warn(io, `listening on ${host} without TLS; use a trusted network or a TLS proxy`);
    if (io.terminal().stderr) io.err(greeting(token !== null, args.on("read-only")));

    const report = (why: string): void =>
      warn(io, `cannot open a browser: ${why}; open the URL manually`);
    if (args.on("open")) cleanUp.defer(openBrowser(address, io.env, report));

    await stopped;
    // If the dashboard is waiting for a change to finish, it must still be told how far that got.
    await routes.settled();
    await io.clock.sleep(0);
    return OK;
  } finally {
    await server.stop(true);
  }
}

/**
 * Refuses an unknown source. Invalid settings only cause a warning, because the dashboard explains
 * how to fix them.
 */
async function checkSources(context: Context): Promise<void> {
  const reading = await readAndWarn(context);
  if (reading.wrong !== null) warnOfInvalidSettings(reading.wrong, context);
  if (isDatabaseKnown(context, reading, null)) sourcesOf(context, reading.settings);
}

function greeting(hasToken: boolean, isReadOnly: boolean): string {
  const who = hasToken ? "this URL" : "socket access";
  return `Anyone with ${who} can ${isReadOnly ? "read" : "read and change"} messages. Press Ctrl-C to stop.`;
}

function endpointOf(args: Args, io: Io): ListenEndpoint {
  const socket = exactText(args, "socket", "use another path");
  if (socket === undefined) {
    const host = args.text("host");
    const port = wholeNumber(args, "port", 0, 65_535) ?? 0;
    if (host === undefined) return { port };
    const hint = "choose a free --port, and a --host that is an address of this machine";
    return { port, host: parseHost(host, "host"), hint };
  }

  if (args.on("open") && args.text("origin") === undefined)
    throw new OutboxError(
      "usage",
      "--open with --socket requires --origin",
      "pass the reverse proxy's URL",
    );
  return { socket: resolve(io.cwd, socket) };
}

function originOf(args: Args): URL | null {
  const text = args.text("origin");
  if (text === undefined) return null;
  const url = URL.parse(text.endsWith("/") ? text : `${text}/`);
  if (url !== null && /^https?:$/.test(url.protocol) && url.href === url.origin + url.pathname)
    return url;
  throw new OutboxError(
    "usage",
    `--origin "${shortened(text)}" is not a valid base URL`,
    "use the form https://example.org/outbox, without credentials, query or fragment",
  );
}
