/** The settings of an HTTP route, as the settings layer passes them to the transport. */
import { shownDestination } from "./destination.ts";
import type { Placeholder } from "./template.ts";

/** A value from the settings that must never be stored or shown. */
export type Secret = { readonly path: readonly (string | number)[]; readonly name: string } & (
  | { readonly file: string }
  | {
      /** The value after variable expansion. */
      readonly text: string;
      readonly variables: readonly SecretVariable[];
      /** Why `text` is unusable in this process, or null. Continues `name`. */
      readonly problem: string | null;
    }
);

interface SecretVariable {
  readonly name: string;
  readonly hasDefault: boolean;
  readonly value: string;
}

export interface MessageField {
  readonly placeholder: Placeholder;
}

export type BodyFormat = "body" | "text" | "payload";

/** Where and how to send a request. */
export interface Endpoint {
  /** Null if the message's destination is the URL. */
  readonly url: Secret | null;
  readonly headers: readonly (readonly [name: string, value: Secret | MessageField])[];
  /** A list is a JSON template: its strings are JSON source, and the rest are values to encode. */
  readonly body: BodyFormat | readonly (string | Secret | MessageField)[];
  readonly sign: readonly Secret[];
  readonly tls: Readonly<Partial<Record<"ca" | "cert" | "key", Secret>>>;
  readonly permanentStatuses: readonly number[];
  readonly allowPrivate: boolean;
}

/** Endpoints by destination. The only key is null if one endpoint serves every destination. */
export type HttpRoute = ReadonlyMap<string | null, Endpoint>;

export function endpointFor(route: HttpRoute, deliverTo: string): Endpoint | undefined {
  return route.get(null) ?? route.get(deliverTo);
}

export const NOT_A_URL = "the destination is not an http:// or https:// URL";

export function notListed(deliverTo: string): string {
  return `destination "${shownDestination(deliverTo)}" is not listed in the route's http.to`;
}

/** Returns why a route cannot send to a destination, whatever its secrets are, or null. */
export function undeliverable(route: HttpRoute, deliverTo: string): string | null {
  const endpoint = endpointFor(route, deliverTo);
  if (endpoint === undefined) return notListed(deliverTo);
  return endpoint.url === null && parseHttpUrl(deliverTo) === null ? NOT_A_URL : null;
}

export function secretsOf({ url, headers, body, sign, tls }: Endpoint): Secret[] {
  return [url, headers.map(([, value]) => value), body, sign, Object.values(tls)]
    .flat()
    .filter((value) => typeof value === "object" && value !== null && "name" in value);
}

/** Whether the value comes from a file or the environment. */
export function isExternal(secret: Secret): boolean {
  return "file" in secret || secret.variables.length > 0;
}

/** Names the source of a value without revealing it. */
export function describeValue(value: Secret | MessageField): string {
  if ("placeholder" in value) return `{${value.placeholder}}`;
  if ("file" in value) return `file ${value.file}`;
  return value.variables.map(({ name }) => `\${${name}}`).join(" ") || "[hidden]";
}

export function describeUrl({ url }: Endpoint): string {
  if (url === null) return "{deliver_to}";
  const literal = "text" in url && !isExternal(url) ? parseHttpUrl(url.text) : null;
  return literal === null ? describeValue(url) : `${literal.origin}/…`;
}

/** Returns null for other schemes, and for text that the URL parser would silently repair. */
export function parseHttpUrl(text: string): URL | null {
  return /^https?:\/\/[^\s/\\]\P{Cc}*$/iu.test(text) && URL.canParse(text) ? new URL(text) : null;
}
