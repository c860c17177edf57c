/** The HTTP counterpart of a site's command: a loopback receiver that writes the same log. */
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** The answer for each exit code in the file `how`. */
const STATUSES: Readonly<Record<string, number>> = { 0: 200, 75: 429, 78: 410 };

let server: Bun.Server<undefined> | undefined;
let requests = 0;

/** Returns the `http` settings of a site. All sites share one receiver. */
export function httpRoute(): object {
  server ??= Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: receive });
  server.unref();
  return { url: server.url.href, headers: { "x-site": "${HOME}" }, body: { attempt: "{attempt}" } };
}

async function receive(request: Request): Promise<Response> {
  const home = request.headers.get("x-site") ?? "";
  // The sender may be killed in the middle of its request.
  const body = (await request.json().catch(() => null)) as { attempt: string } | null;
  if (body === null || !existsSync(home)) return new Response(null, { status: 500 });
  const how = readFileSync(join(home, "how"), "utf8").trim();
  const attempt = `${request.headers.get("webhook-id")} ${body.attempt} ${requests++}`;
  appendFileSync(join(home, "log"), `start ${attempt}\nend ${attempt} ${how}\n`);
  return new Response(null, { status: STATUSES[how] ?? 500 });
}
