/**
 * What each service requires and replies, with the source of each rule. A limit in characters is
 * counted in UTF-16 code units and a blank text counts as empty, which are the strictest readings.
 */
import * as v from "valibot";
import type { Call, Service } from "./receiver.ts";

const JSON_TYPE = "application/json";

function reply(status: number, body: string | object, retryAfter?: number): Response {
  const headers = retryAfter === undefined ? {} : { "retry-after": String(retryAfter) };
  return typeof body === "string"
    ? new Response(body, { status, headers })
    : Response.json(body, { status, headers });
}

/** Text that is not blank. */
function text(longest = Infinity): v.GenericSchema<string> {
  return v.pipe(v.string(), v.regex(/\S/), v.maxLength(longest));
}

function hasBearer({ headers }: Call): boolean {
  return headers.get("authorization") === "Bearer TOKEN";
}

function field({ fields }: Call, name: string): unknown {
  return v.is(v.record(v.string(), v.unknown()), fields) ? fields[name] : undefined;
}

/** Block Kit reference, "Text object": 1 to 3,000 characters. */
const SLACK_SECTION = v.object({
  type: v.literal("section"),
  text: v.object({ type: v.picklist(["plain_text", "mrkdwn"]), text: text(3_000) }),
});

const slack: Service = {
  endpoint: /^POST \/services\/T\w+\/B\w+\/\w+$/,
  contentType: JSON_TYPE,
  hasToken: ({ url }) => url.pathname.endsWith("/TOKEN"),
  // "Sending messages using incoming webhooks" names the error without a status. Users report 403.
  badToken: () => reply(403, "invalid_token"),
  // "Rate limits": Retry-After is in seconds.
  rateLimited: (seconds) => reply(429, "rate_limited", seconds),
  accept(call) {
    const [top, blocks] = [field(call, "text"), field(call, "blocks")];
    const ok = reply(200, "ok");
    if (blocks === undefined)
      return v.is(text(), top)
        ? { reply: ok, text: top, isInterpreted: true }
        : reply(400, "no_text");
    if (!v.is(v.strictTuple([SLACK_SECTION]), blocks)) return reply(400, "invalid_blocks");
    // "Formatting text": only plain_text is left unparsed. The top-level text is mrkdwn.
    const isInterpreted = blocks[0].text.type === "mrkdwn" || String(top).includes("<");
    return { reply: ok, text: blocks[0].text.text, isInterpreted };
  },
};

/** The reference of chat.postMessage. Only a rate limit has a status other than 200. */
const slackWebApi: Service = {
  endpoint: /^POST \/api\/chat\.postMessage$/,
  contentType: JSON_TYPE,
  hasToken: hasBearer,
  badToken: () => reply(200, { ok: false, error: "invalid_auth" }),
  rateLimited: (seconds) => reply(429, { ok: false, error: "ratelimited" }, seconds),
  accept(call) {
    const channel = field(call, "channel");
    if (!v.is(v.pipe(v.string(), v.regex(/^C\w+$/)), channel))
      return reply(200, { ok: false, error: "channel_not_found" });
    const post = slack.accept(call);
    if (post instanceof Response) return reply(200, { ok: false, error: "invalid_blocks" });
    // A success repeats the message, so it can be longer than limits.output.
    return { ...post, to: channel, reply: reply(200, { ok: true, channel, message: call.fields }) };
  },
};

const discord: Service = {
  endpoint: /^POST \/api(?:\/v\d+)?\/webhooks\/\w+\/\w+$/,
  contentType: JSON_TYPE,
  hasToken: ({ url }) => url.pathname.endsWith("/TOKEN"),
  // "Opcodes and Status Codes" has this and the other error codes.
  badToken: () => reply(401, { code: 50_027, message: "Invalid Webhook Token" }),
  // "API Reference": the default version is 6. "Change Log": waits are in milliseconds before v8.
  rateLimited(seconds, { url }) {
    const version = Number(/^\/api\/v(\d+)/.exec(url.pathname)?.[1] ?? 6);
    const wait = version < 8 ? seconds * 1_000 : seconds;
    return reply(429, { message: "You are being rate limited.", retry_after: wait }, wait);
  },
  // "Execute Webhook": content has up to 2,000 characters, and only wait=true confirms it.
  accept(call) {
    const content = field(call, "content");
    if (!v.is(text(), content)) return reply(400, { code: 50_006, message: "Empty message" });
    if (content.length > 2_000) return reply(400, { code: 50_035, message: "Invalid Form Body" });
    const waits = call.url.searchParams.get("wait") === "true";
    return {
      reply: waits ? reply(200, { id: "1", content }) : new Response(null, { status: 204 }),
      text: content,
      isInterpreted: !Bun.deepEquals(field(call, "allowed_mentions"), { parse: [] }),
    };
  },
};

/** The statuses and the Retry-After header are those of Telegram's server, telegram-bot-api. */
const telegram: Service = {
  endpoint: /^POST \/bot[^/]+\/sendMessage$/,
  contentType: JSON_TYPE,
  hasToken: ({ url }) => url.pathname.startsWith("/botTOKEN/"),
  badToken: () => reply(401, { ok: false, error_code: 401, description: "Unauthorized" }),
  rateLimited: (seconds) =>
    reply(429, { ok: false, error_code: 429, parameters: { retry_after: seconds } }, seconds),
  accept(call) {
    // Bot API, "sendMessage": 1 to 4,096 characters.
    const chat = v.pipe(v.string(), v.regex(/^(?:-?\d+|@\w+)$/));
    if (!v.is(v.object({ chat_id: chat, text: text(4_096) }), call.fields))
      return reply(400, { ok: false, error_code: 400, description: "Bad Request" });
    return {
      reply: reply(200, { ok: true, result: { message_id: 1 } }),
      text: call.fields.text,
      to: call.fields.chat_id,
      isInterpreted: field(call, "parse_mode") !== undefined,
    };
  },
};

/** A server without an attachment cache. test/system/ntfy.test.ts checks a real one. */
const ntfy: Service = {
  endpoint: /^POST \/[\w-]{1,64}$/,
  contentType: "text/plain",
  // The name of a public topic is its only secret.
  hasToken: ({ url }) => ["/TOPIC", SAMPLES["ntfy"]?.path].includes(url.pathname),
  badToken: () => reply(403, { code: 40_301, error: "forbidden" }),
  rateLimited: () => reply(429, { code: 42_901, error: "limit reached: too many requests" }),
  namesNoWait: true,
  accept({ body, headers }) {
    if (Buffer.byteLength(body) >= 4_096)
      return reply(400, { code: 40_014, error: "invalid request: attachments not allowed" });
    const title = Buffer.from(headers.get("title") ?? "", "latin1");
    // Newer servers limit a title to 1,024 bytes.
    if (title.length > 1_024) return reply(400, { error: "invalid request" });
    const accepted = reply(200, { event: "message" });
    return { reply: accepted, title: title.toString(), text: body.trim() || "triggered" };
  },
};

/** Adaptive Cards schema 1.2: a TextBlock is Markdown, and a TextRun is not. */
const CARD_ELEMENT = v.variant("type", [
  v.object({ type: v.literal("TextBlock"), text: text() }),
  v.object({
    type: v.literal("RichTextBlock"),
    inlines: v.strictTuple([v.object({ type: v.literal("TextRun"), text: text() })]),
  }),
]);

/** Teams, "Create and send messages". */
const TEAMS_MESSAGE = v.object({
  type: v.literal("message"),
  attachments: v.strictTuple([
    v.object({
      contentType: v.literal("application/vnd.microsoft.card.adaptive"),
      content: v.object({
        type: v.literal("AdaptiveCard"),
        version: v.pipe(v.string(), v.regex(/^1\.[2-5]$/)),
        body: v.strictTuple([CARD_ELEMENT]),
      }),
    }),
  ]),
});

const teams: Service = {
  endpoint: /^POST \/(?:.+\/)?workflows\/\w+\/triggers\/manual\/paths\/invoke$/,
  contentType: JSON_TYPE,
  hasToken: ({ url }) => url.searchParams.get("sig") === "TOKEN",
  // Assumed: the documentation names no status for a wrong signature.
  badToken: () => reply(401, { error: { code: "AuthorizationFailed" } }),
  // "Create Incoming Webhooks": four requests a second. It promises no Retry-After.
  rateLimited: () => reply(429, { error: { code: "TooManyRequests" } }),
  namesNoWait: true,
  // The same page: 28 KB for the whole message. The workflow runs, and fails, after the reply.
  accept({ body, fields }) {
    const accepted = reply(202, "");
    if (Buffer.byteLength(body) > 28_000 || !v.is(TEAMS_MESSAGE, fields))
      return { reply: accepted, text: null };
    const [element] = fields.attachments[0].content.body;
    return element.type === "TextBlock"
      ? { reply: accepted, text: element.text, isInterpreted: true }
      : { reply: accepted, text: element.inlines[0].text };
  },
};

/** An allowance for the IDs, hashes and signatures that a homeserver adds to the content. */
const MATRIX_EVENT_BYTES = 4_096;

/** Client-Server API: "Rate limiting", "Transaction identifiers", "Size limits" and "Mentions". */
const matrix: Service = {
  endpoint: /^PUT \/_matrix\/client\/v3\/rooms\/[^/]+\/send\/m\.room\.message\/[^/]+$/,
  contentType: JSON_TYPE,
  hasToken: hasBearer,
  badToken: () => reply(401, { errcode: "M_UNKNOWN_TOKEN" }),
  rateLimited: (seconds) =>
    reply(429, { errcode: "M_LIMIT_EXCEEDED", retry_after_ms: seconds * 1_000 }, seconds),
  accept(call) {
    if (!v.is(v.object({ msgtype: v.literal("m.text"), body: v.string() }), call.fields))
      return reply(400, { errcode: "M_BAD_JSON" });
    if (Buffer.byteLength(call.body) + MATRIX_EVENT_BYTES > 65_536)
      return reply(413, { errcode: "M_TOO_LARGE" });
    return {
      reply: reply(200, { event_id: "$1" }),
      text: call.fields.body,
      to: decodeURIComponent(call.url.pathname.split("/")[5] ?? ""),
      isInterpreted: !Bun.deepEquals(field(call, "m.mentions"), {}),
      key: call.url.pathname,
    };
  },
};

/** Message API: "Response Format" and "Limitations". Any invalid input, even a token, is a 4xx. */
const pushover: Service = {
  endpoint: /^POST \/1\/messages\.json$/,
  contentType: "application/x-www-form-urlencoded",
  hasToken: (call) => field(call, "token") === "TOKEN",
  badToken: () => reply(400, { status: 0, token: "invalid", errors: ["token is invalid"] }),
  rateLimited: () => reply(429, { status: 0, errors: ["message limit reached"] }),
  namesNoWait: true,
  accept(call) {
    const form = { user: v.literal("USER"), message: text(1_024), title: v.optional(text(250)) };
    if (!v.is(v.object(form), call.fields)) return reply(400, { status: 0, errors: ["invalid"] });
    const isInterpreted = field(call, "html") === "1";
    const { title, message } = call.fields;
    return { reply: reply(200, { status: 1 }), title, text: message, isInterpreted };
  },
};

/** Events API v2, "Send an Alert Event". */
const PAGERDUTY_EVENT = v.object({
  event_action: v.literal("trigger"),
  dedup_key: v.optional(text(255)),
  payload: v.object({
    summary: text(1_024),
    source: text(),
    severity: v.picklist(["critical", "error", "warning", "info"]),
  }),
});

const pagerduty: Service = {
  endpoint: /^POST \/v2\/enqueue$/,
  contentType: JSON_TYPE,
  hasToken: (call) => field(call, "routing_key") === "TOKEN",
  // "Events API v2 Overview" lists 202, 400 and 429, and limits a payload to 512 KB.
  badToken: () => reply(400, "Invalid routing key"),
  rateLimited: () => reply(429, "Request Limit Exceeded"),
  namesNoWait: true,
  accept({ body, fields }) {
    if (Buffer.byteLength(body) > 512_000 || !v.is(PAGERDUTY_EVENT, fields))
      return reply(400, { status: "invalid event", message: "Event object is invalid" });
    const key = fields.dedup_key;
    const accepted = reply(202, { status: "success", dedup_key: key });
    return { reply: accepted, text: fields.payload.summary, key };
  },
};

/** The OpenAPI description, and the pages "Errors", "Usage Limits" and "Idempotency Keys". */
const resend: Service = {
  endpoint: /^POST \/emails$/,
  contentType: JSON_TYPE,
  hasToken: hasBearer,
  // A bad key is answered with 400, 401 or 403.
  badToken: () => reply(400, { name: "validation_error", message: "API key is invalid" }),
  rateLimited: (seconds) => reply(429, { name: "rate_limit_exceeded" }, seconds),
  accept({ headers, fields }) {
    const key = headers.get("idempotency-key");
    if (!v.is(v.nullable(text(256)), key)) return reply(400, { name: "invalid_idempotency_key" });
    const address = v.pipe(v.string(), v.email());
    if (!v.is(v.object({ from: address, to: address, subject: text(), text: text() }), fields))
      return reply(422, { name: "missing_required_field" });
    return {
      reply: reply(200, { id: "1" }),
      title: fields.subject,
      text: fields.text,
      to: fields.to,
      key,
    };
  },
};

/** The keys are the headings of the recipes, in any order. */
export const SERVICES = {
  Slack: slack,
  "Slack Web API": slackWebApi,
  Discord: discord,
  Telegram: telegram,
  ntfy,
  "Microsoft Teams": teams,
  Matrix: matrix,
  Pushover: pushover,
  PagerDuty: pagerduty,
  "Email with Resend": resend,
} as const;

export type ServiceName = keyof typeof SERVICES;

/** What the tests give to `config route` for one service, and what they expect of the route. */
interface Sample {
  /** The path of the URL, as the service's page gives it. */
  readonly path: string;
  /** The further values, one per line. */
  readonly stdin?: string;
  /** The chat that the service must see, if the values name one. */
  readonly to?: string;
  /** The route's `pace`, or 0 if it has none. */
  readonly paceMs: number;
}

/** The keys are the names that `config route` takes, in any order. */
export const SAMPLES: Readonly<Record<string, Sample>> = {
  discord: { path: "/api/webhooks/1/TOKEN", paceMs: 0 },
  ntfy: { path: "/builds", paceMs: 5_000 },
  pushover: { path: "/1/messages.json", stdin: "TOKEN\nUSER", paceMs: 0 },
  slack: { path: "/services/T0/B0/TOKEN", paceMs: 1_000 },
  teams: {
    path: "/workflows/1/triggers/manual/paths/invoke?api-version=1&sp=%2Ftriggers&sig=TOKEN",
    paceMs: 12_000,
  },
  telegram: { path: "/botTOKEN", stdin: "-100123", to: "-100123", paceMs: 1_000 },
};

export function standInOf(title: string): Service {
  if (title in SERVICES) return SERVICES[title as ServiceName];
  throw new Error(`add a stand-in for "${title}" to SERVICES in test/recipes/services.ts`);
}

export function sampleOf(name: string): Sample {
  const sample = SAMPLES[name];
  if (sample !== undefined) return sample;
  throw new Error(`add an entry for "${name}" to SAMPLES in test/recipes/services.ts`);
}
