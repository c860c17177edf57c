/** Serves `/metrics` and `/healthz` for a runner. */
import type { Context } from "../app/context.ts";
import { createScraper } from "./thread.ts";
import type { ReloadableRunner } from "../app/delivery/worker.ts";
import { isLoopback, SAFE_HEADERS } from "./access.ts";
import { listen, type TcpEndpoint } from "./listen.ts";

interface MonitoringOptions {
  readonly endpoint: TcpEndpoint;
  readonly onError: (error: unknown) => void;
}

const PROMETHEUS_TEXT = "text/plain; version=0.0.4; charset=utf-8";

export function serveMonitoring(
  context: Context,
  worker: ReloadableRunner,
  { endpoint, onError }: MonitoringOptions,
): Promise<Bun.Server<undefined>> {
  const scrape = createScraper(context);
  return listen(endpoint, context.uid, async (request, server) => {
    // Prevents DNS rebinding: any website can make its own name resolve to the loopback.
    if (endpoint.host === undefined && !isLoopback(request.headers.get("host") ?? "localhost"))
      return respond(421, "host not allowed; use --listen HOST:PORT\n");

    const path = URL.parse(request.url, "http://localhost")?.pathname;
    if (path !== "/metrics" && path !== "/healthz")
      return respond(404, "not found; use /metrics or /healthz\n");
    if (!["GET", "HEAD"].includes(request.method))
      return respond(405, "method not allowed\n", { allow: "GET, HEAD" });

    if (path === "/healthz") {
      const health = worker.health();
      return Response.json(health, { status: health.healthy ? 200 : 503, headers: SAFE_HEADERS });
    }

    server.timeout(request, 60);
    try {
      const page = await scrape({ sources: worker.sources() });
      return respond(200, page, { "content-type": PROMETHEUS_TEXT });
    } catch (error) {
      onError(error);
      return respond(500, "cannot read the metrics; see the runner's log\n");
    }
  });
}

function respond(status: number, text: string, headers: Record<string, string> = {}): Response {
  return new Response(text, { status, headers: { ...SAFE_HEADERS, ...headers } });
}
