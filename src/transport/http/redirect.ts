/** Says how the target of a redirect differs from the request's URL. Both may contain secrets. */
import { type Redact, TOKEN_LENGTH } from "../secrets/redact.ts";

export function redirectText(from: URL, location: string, redact: Redact): string {
  const to = URL.canParse(location, from.href) ? new URL(location, from) : null;
  const target = to === null || to.origin === "null" ? "an invalid URL" : change(from, to, redact);
  return `redirect to ${target} was not followed; update the URL`;
}

/** Continues `redirectText`, for the statuses with which a receiver may confirm a request. */
export function acceptAdvice(status: number): string {
  if (status !== 302 && status !== 303) return "";
  return `, or list ${status} in success_statuses if the message arrived`;
}

function change(from: URL, to: URL, redact: Redact): string {
  const origin = to.origin === from.origin ? "the same host" : redact(to.origin);
  const query =
    to.search === from.search ? "" : ` and ${to.search === "" ? "no" : "another"} query`;
  return `${origin} with ${pathChange(from, to, redact)}${query}`;
}

function pathChange(from: URL, { pathname }: URL, redact: Redact): string {
  if (pathname === from.pathname) return "the same path";
  if (pathname === `${from.pathname}/`) return "a trailing slash added";
  if (`${pathname}/` === from.pathname) return "the trailing slash removed";
  if (pathname.toLowerCase() === from.pathname.toLowerCase()) return "the path in another case";

  // Only short words that the request did not contain are safe to show.
  const sent = from.href.slice(from.origin.length).toLowerCase();
  const segments = pathname.split("/").map((segment) => {
    const isWord = segment.length < TOKEN_LENGTH && /^[a-z._-]*\d?$/.test(segment);
    return segment === "" || (isWord && !sent.includes(segment)) ? segment : "…";
  });
  return `another path (${redact(segments.slice(0, 9).join("/"))})`;
}
