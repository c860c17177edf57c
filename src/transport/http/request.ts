/** Loads the secrets of an endpoint, and builds its requests as Standard Webhooks specifies. */
import { rawBody } from "../../core/envelope.ts";
import {
  type BodyFormat,
  type Endpoint,
  isExternal,
  type MessageField,
  parseHttpUrl,
  type Secret,
  secretsOf,
} from "../../core/http.ts";
import { type CommandFields, placeholderValue } from "../../core/template.ts";
import { validTraceparent } from "../../core/traceparent.ts";
import {
  readSecret,
  type Redact,
  redactor,
  SecretError,
  TOKEN_LENGTH,
  urlSecrets,
} from "./secrets.ts";
import { loadTls, type TlsFiles } from "./tls.ts";

export interface LoadedEndpoint {
  readonly settings: Endpoint;
  readonly url: URL | null;
  readonly headers: readonly (readonly [name: string, value: string | MessageField])[];
  readonly body: BodyFormat | readonly (string | MessageField)[];
  readonly keys: readonly Uint8Array[];
  readonly tls: TlsFiles;
  readonly redact: Redact;
}

/** Returns the first problem if a secret is missing or malformed. */
export function loadEndpoint(endpoint: Endpoint): LoadedEndpoint | SecretError {
  try {
    return load(endpoint);
  } catch (error) {
    if (error instanceof SecretError) return error;
    throw error;
  }
}

function load(endpoint: Endpoint): LoadedEndpoint {
  const secrets = secretsOf(endpoint).flatMap((secret) =>
    "variables" in secret ? secret.variables.map(({ value }) => value.trim()) : [],
  );
  const url = endpoint.url && loadUrl(endpoint.url);
  if (url && endpoint.url) secrets.push(...urlSecrets(url, isExternal(endpoint.url)));
  const headers = endpoint.headers.map(([name, value]) => {
    if ("placeholder" in value) return [name, value] as const;
    const text = readSecret(value);
    if (/(?!\t)\p{Cc}/u.test(text))
      throw new SecretError(value, "must be one line without control characters");
    const tokens = text.split(/[\s=;,"]/).filter((word) => word.length >= TOKEN_LENGTH);
    if (isExternal(value) || !/^(?:content-type|accept|user-agent)$/.test(name))
      secrets.push(text, text.replace(/^\w+ /, ""), ...tokens);
    return [name, headerValue(text)] as const;
  });
  const keys = endpoint.sign.map(loadKey);
  secrets.push(...keys.map((key) => key.toString("base64").replaceAll("=", "")));
  const body = fillBody(endpoint, readSecret);
  const tls = loadTls(endpoint.tls);
  return { settings: endpoint, url, headers, body, keys, tls, redact: redactor(secrets) };
}

function loadUrl(secret: Secret): URL {
  const url = parseHttpUrl(readSecret(secret));
  if (url === null) throw new SecretError(secret, "must be a single http:// or https:// URL");
  return url;
}

function loadKey(secret: Secret): Buffer {
  const [, base64 = ""] = /^(?:whsec_)?([A-Za-z\d+/]+)={0,2}$/.exec(readSecret(secret)) ?? [];
  const key = Buffer.from(base64, "base64");
  if (key.length >= 24 && key.length <= 64) return key;
  throw new SecretError(
    secret,
    "must be whsec_ and 24 to 64 bytes in base64; create a key with: echo whsec_$(openssl rand -base64 32)",
  );
}

/** Inserts the secrets into a JSON template, which leaves only its placeholders. */
export function fillBody(
  { body }: Endpoint,
  read: (secret: Secret) => string,
): LoadedEndpoint["body"] {
  if (typeof body === "string") return body;
  return body.map((part) =>
    typeof part === "object" && "name" in part ? JSON.stringify(read(part)) : part,
  );
}

export function renderBody(body: LoadedEndpoint["body"], message: CommandFields): string {
  if (body === "payload") return message.payload;
  if (body === "body") return rawBody(message.payload) ?? "{}";
  if (body === "text") return placeholderValue(message, "text");
  const parts = body.map((part) => {
    if (typeof part === "string") return part;
    return part.placeholder === "body" || part.placeholder === "payload"
      ? renderBody(part.placeholder, message)
      : JSON.stringify(placeholderValue(message, part.placeholder));
  });
  return parts.join("");
}

/** `fetch` sends one byte per character, so UTF-8 has to be passed as Latin-1. */
function headerValue(text: string): string {
  return Buffer.from(text.replace(/\p{Cc}+/gu, " ").trim()).toString("latin1");
}

export interface Content {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array<ArrayBuffer>;
}

/** @param now epoch seconds */
export function buildContent(
  endpoint: LoadedEndpoint,
  message: CommandFields,
  now: number,
  userAgent: string,
): Content {
  const body = Buffer.from(renderBody(endpoint.body, message));
  const timestamp = String(Math.floor(now));
  const headers: Record<string, string> = {
    "content-type": endpoint.body === "text" ? "text/plain; charset=utf-8" : "application/json",
    "user-agent": userAgent,
    "webhook-id": message.id,
    "webhook-timestamp": timestamp,
  };
  const traceparent = validTraceparent(message.traceparent);
  if (traceparent !== undefined) headers["traceparent"] = traceparent;
  for (const [name, value] of endpoint.headers) {
    const text =
      typeof value === "string" ? value : headerValue(placeholderValue(message, value.placeholder));
    if (text !== "") headers[name] = text;
  }
  const signatures = endpoint.keys.map((key) => {
    const hmac = new Bun.CryptoHasher("sha256", key).update(`${message.id}.${timestamp}.`);
    return `v1,${hmac.update(body).digest("base64")}`;
  });
  if (signatures.length > 0) headers["webhook-signature"] = signatures.join(" ");
  return { headers, body };
}
