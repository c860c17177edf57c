/**
 * Turns what a user copies from a service into the content of a recipe's file. Each reader
 * returns null if the text cannot be such a value. Any host will do, such as that of a proxy.
 */
import type { Entropy } from "../core/clock.ts";
import { parseHttpUrl } from "../core/http.ts";

/** `https://` is optional if the host has a dot, as in ntfy.sh/TOPIC. */
export function withScheme(text: string): string {
  return text.replace(/^(?=(?:[^/@]*@)?[\w-]+\.)/, "https://");
}

/** Parses a URL whose path must match. */
function urlWith(path: RegExp, text: string): URL | null {
  const url = /\s/.test(text) ? null : parseHttpUrl(withScheme(text));
  if (url === null) return null;
  if (url.pathname.endsWith("/")) url.pathname = url.pathname.slice(0, -1);
  return path.test(url.pathname) ? url : null;
}

export function webhookUrl(text: string): string | null {
  return urlWith(/^\/./, text)?.href ?? null;
}

export function ntfyUrl(text: string): string | null {
  return urlWith(/\/[\w-]{1,64}$/, text)?.href ?? null;
}

/** Returns why messages to this URL would reach strangers, or null. It does not quote the URL. */
export function ntfyProblem(text: string, entropy: Entropy): string | null {
  if (hasHostAfterPassword(text))
    return (
      "has a password that would be read as the host and the path; in the password, write / as " +
      "%2F, \\ as %5C, ? as %3F and # as %23, and after the host, write @ as %40"
    );
  if (urlWith(/\/TOPIC$/i, text) === null) return null;
  return (
    "has the manual's placeholder TOPIC, so anyone could read your messages; " +
    `replace it with a random topic, such as ${entropy.token()}`
  );
}

/** Whether `@HOST/` follows a password that has ended early, as in `ann:p@ss/word@HOST/TOPIC`. */
function hasHostAfterPassword(text: string): boolean {
  const [, authority = "", path = "", rest = ""] =
    /^(?:https?:\/\/)?([^/\\?#]*)([^?#]*)(.*)/is.exec(text) ?? [];
  // A query may well have `email=ann@mail.example` or `click=https://social.example/@ann/1`.
  const hasHost = /@[^/@]*\//.test(path) || /[^/]@[^/@?#&=]+\//.test(rest);
  return authority.includes(":") && hasHost;
}

/**
 * Selects version 10 of the API, which gives Retry-After in seconds, and adds `wait=true`, without
 * which Discord does not confirm that the message is saved.
 */
export function discordUrl(text: string): string | null {
  const api = /\/api(?:\/v\d+)?(?=\/webhooks\/\w+\/[\w-]+$)/;
  const url = urlWith(api, text);
  if (url === null) return null;
  url.pathname = url.pathname.replace(api, "/api/v10");
  url.searchParams.set("wait", "true");
  return url.href;
}

/** Refuses a workflow URL without `sig`, as when a shell has cut an unquoted URL at its `&`. */
export function teamsUrl(text: string): string | null {
  const url = urlWith(/^\/./, text);
  const isUnsigned = url?.pathname.includes("/workflows/") && !url.searchParams.get("sig");
  return url === null || isUnsigned === true ? null : url.href;
}

/** Takes a bot's token, or the URL of the bot or of any of its methods. */
export function telegramUrl(text: string): string | null {
  const token = /^(?:bot)?(\d+:[\w-]+)$/.exec(text)?.[1];
  const bot = /(\/bot[^/]+)(?:\/\w+)?$/;
  const url = urlWith(bot, token === undefined ? text : `https://api.telegram.org/bot${token}`);
  if (url === null) return null;
  url.pathname = url.pathname.replace(bot, "$1/sendMessage");
  return url.href;
}

export function telegramChat(text: string): string | null {
  return /^(?:-?\d+|@\w+)$/.test(text) ? text : null;
}

export function pushoverUrl(text: string): string | null {
  return urlWith(/\/messages\.json$/, text)?.href ?? null;
}

export function pushoverKey(text: string): string | null {
  return /^[a-z\d]+$/i.test(text) ? text : null;
}

export function withoutParameters(href: string, names: readonly string[] = []): string {
  const url = new URL(href);
  // Any deletion encodes the whole query anew.
  for (const name of names) if (url.searchParams.has(name)) url.searchParams.delete(name);
  return url.href;
}

export function ntfyWarning({ username, password }: URL): string | null {
  const isTokenAsUser = username.startsWith("tk_") && password === "";
  if (!isTokenAsUser) return null;
  return (
    "the access token would be sent as a user name, so ntfy would not accept it; " +
    "repeat this command with --force and a colon before the token, as in https://:TOKEN@HOST/TOPIC"
  );
}

export function telegramWarning({ searchParams }: URL): string | null {
  if (!searchParams.has("parse_mode")) return null;
  return (
    "Telegram will reject any text that is not valid markup; " +
    "to send plain text, repeat this command with --force and without parse_mode"
  );
}

export function slackWarning({ pathname }: URL): string | null {
  if (pathname.includes("/services/")) return null;
  const fix =
    "which ignores the recipe's blocks, so the text would be lost; " +
    'in the settings, set the route\'s body: { text: "[{title}] {text}" }';
  if (/\/(?:triggers|workflows)\//.test(pathname))
    return `this URL starts a workflow, ${fix}, and give the workflow a variable named text`;
  return pathname.includes("/hooks/") ? `this looks like a URL of Mattermost, ${fix}` : null;
}
