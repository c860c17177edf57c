/** A loopback server that behaves like a service of services.ts. */

export interface Call {
  readonly url: URL;
  readonly headers: Headers;
  readonly body: string;
  /** The fields of a JSON body or a form. */
  readonly fields: unknown;
}

/** A request that the service accepts. */
export interface Post {
  readonly reply: Response;
  /** What people see. Null if the service drops the message after its reply. */
  readonly text: string | null;
  /** The heading, if the service has a field for it. */
  readonly title?: string | null | undefined;
  /** The chat, room or address, if the request names it. */
  readonly to?: string | undefined;
  /** Whether the service would act on mentions or markup in the text. */
  readonly isInterpreted?: boolean;
  /** A second request with this key shows nothing new. */
  readonly key?: string | null | undefined;
}

export interface Service {
  /** Matches the method and path, such as `POST /emails`. */
  readonly endpoint: RegExp;
  readonly contentType: string;
  /** The manual writes the valid token as TOKEN. */
  hasToken(call: Call): boolean;
  badToken(): Response;
  rateLimited(seconds: number, call: Call): Response;
  /** Set if the reply of `rateLimited` does not say how long to wait. */
  readonly namesNoWait?: true;
  /** Returns a response if the service refuses the request. */
  accept(call: Call): Post | Response;
}

export class Receiver implements Disposable {
  isRevoked = false;
  /** The answer to every request while the channel or workflow is turned off. */
  closed: (() => Response) | null = null;
  /** The next request is rate limited for this many seconds. */
  limitNextFor: number | null = null;
  /** The next request takes effect, but a gateway replaces its response with a 504. */
  losesNextReply = false;
  /** Further requests within a second are rate limited. */
  perSecond = Infinity;
  refusals = 0;
  #acceptedAtMs: number[] = [];
  readonly calls: Call[] = [];
  readonly posts: Post[] = [];
  readonly #server: Bun.Server<undefined>;

  constructor(service: Service) {
    this.#server = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      fetch: async (request) => this.#answer(service, request, await request.text()),
    });
  }

  get origin(): string {
    return this.#server.url.origin;
  }

  #answer(service: Service, request: Request, body: string): Response {
    const { method, headers } = request;
    const url = new URL(request.url);
    if (!service.endpoint.test(`${method} ${url.pathname}`))
      return new Response("no such endpoint", { status: 404 });
    if (headers.get("content-type")?.split(";")[0] !== service.contentType)
      return new Response("wrong content type", { status: 400 });
    const call = { url, headers, body, fields: fieldsOf(service.contentType, body) };
    this.calls.push(call);
    if (this.isRevoked || !service.hasToken(call)) return service.badToken();
    if (this.closed !== null) return this.closed();
    const seconds = this.limitNextFor;
    this.limitNextFor = null;
    if (seconds !== null) return service.rateLimited(seconds, call);
    this.#acceptedAtMs = this.#acceptedAtMs.filter((ms) => ms > performance.now() - 1_000);
    if (this.#acceptedAtMs.length >= this.perSecond) {
      this.refusals += 1;
      return service.rateLimited(1, call);
    }
    this.#acceptedAtMs.push(performance.now());
    const post = service.accept(call);
    if (post instanceof Response) return post;
    const isRepeat = Boolean(post.key) && this.posts.some(({ key }) => key === post.key);
    if (post.text !== null && !isRepeat) this.posts.push(post);
    const isLost = this.losesNextReply;
    this.losesNextReply = false;
    return isLost ? new Response("gateway timeout", { status: 504 }) : post.reply;
  }

  [Symbol.dispose](): void {
    void this.#server.stop(true);
  }
}

function fieldsOf(contentType: string, body: string): unknown {
  if (contentType === "application/json") return JSON.parse(body);
  return contentType === "text/plain" ? null : Object.fromEntries(new URLSearchParams(body));
}
