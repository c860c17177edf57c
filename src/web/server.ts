/** Handles the requests of a browser: checks the caller, and finds the file or the route. */
import { errorText } from "../core/format.ts";
import { OutboxError } from "../core/errors.ts";
import { escapeControls } from "../core/text.ts";
import { type Access, checkCaller, checkSite, Refusal, SAFE_HEADERS } from "./access.ts";

/** Returns a response, or a value to be sent as JSON. */
export type ApiHandler = (query: URLSearchParams, request: Request) => Promise<unknown>;

export interface WebSite {
  readonly access: Access;
  /** The static files, by name. They contain no data, so they need no token. */
  readonly files: ReadonlyMap<string, Blob>;
  /** By method and path: `GET api/overview`. Each path begins with `api/`. */
  readonly routes: ReadonlyMap<string, ApiHandler>;
}

/** Never rejects. */
export async function answer(
  site: WebSite,
  request: Request,
  server: Bun.Server<undefined>,
): Promise<Response> {
  const response = await find(site, request, server).catch(failure);
  for (const [name, value] of Object.entries(SAFE_HEADERS)) response.headers.set(name, value);
  return response;
}

async function find(
  { access, files, routes }: WebSite,
  request: Request,
  server: Bun.Server<undefined>,
): Promise<Response> {
  checkSite(request, access);

  const url = URL.parse(request.url, "http://localhost");
  if (url === null) throw new Refusal(400, "invalid URL");
  const { pathname, search, searchParams } = url;
  const base = access.origin?.pathname ?? "/";
  // The links of the page are relative, so its address must end with a slash.
  if (`${pathname}/` === base)
    return new Response(null, { status: 308, headers: { location: base + search } });

  // Some proxies remove their part of the path, and others pass it on.
  const path = pathname.slice(pathname.startsWith(base) ? base.length : 1);
  const file = files.get(path);
  if (file !== undefined && ["GET", "HEAD"].includes(request.method))
    return new Response(file, { headers: { "content-type": file.type } });

  if (path.startsWith("api/")) checkCaller(request, access);
  const route = routes.get(`${request.method} ${path}`);
  if (route === undefined) throw new Refusal(404, "not found");

  // Disable Bun's idle timeout of ten seconds, which event streams and bulk changes can exceed.
  server.timeout(request, 0);
  const result = await route(searchParams, request);
  return result instanceof Response ? result : Response.json(result);
}

const STATUS: Readonly<Record<OutboxError["kind"], number>> = {
  no: 404,
  usage: 400,
  data: 400,
  bug: 500,
  io: 503,
  busy: 503,
  permission: 503,
  settings: 503,
};

function failure(error: unknown): Response {
  const kind = error instanceof OutboxError ? error.kind : "bug";
  const status = error instanceof Refusal ? error.status : STATUS[kind];
  return Response.json({ error: escapeControls(errorText(error)) }, { status });
}
