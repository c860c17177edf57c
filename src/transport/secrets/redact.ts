/**
 * Hides known secrets in a text, however it escapes each character, as in a response that echoes
 * the request. The time grows with the number of secrets, so `occurrences.ts` searches for the many
 * that output itself can name.
 */
import { percentDecoded } from "../../core/text.ts";
import { ANY_SYMBOL, readingsAt, UNFINISHED_ESCAPE } from "./escapes.ts";
import { type SecretSpan, withoutSpans } from "./spans.ts";

/** @param isPartial whether the text was cut off, possibly in the middle of a secret */
export type Redact = (text: string, isPartial?: boolean) => string;

/** The least length of a likely token. A shorter text also occurs by chance. */
export const TOKEN_LENGTH = 8;
const MIN_SECRET_LENGTH = 4;
/**
 * A budget that keeps the time linear. If it runs out, as with a secret like `aaaa…`, the whole
 * text is hidden.
 */
const STEPS_PER_CHARACTER = 8;
const SPARE_STEPS = 100_000;
/** How many steps run between two yields: a few milliseconds of work. */
const STEPS_AT_ONCE = 20_000;
/** ASCII characters that begin no escape, so that each stands only for itself. */
const TWO_PLAIN_CHARACTERS = /^[^\\%&+\x80-\uffff]{2}/;

/** Redacts without pausing for other work, so use it only for short texts. */
export function redactor(secrets: readonly string[]): Redact {
  return (text, isPartial = false) => [...redacting(secrets, text, isPartial)].join("");
}

/** Yields the redacted text last. Before that, it yields "" whenever other work should run. */
export function* redacting(
  secrets: readonly string[],
  text: string,
  isPartial: boolean,
): Generator<string> {
  if (text === "") return;

  const spellings = secrets.flatMap((secret) => {
    if (secret.length < MIN_SECRET_LENGTH || secret === "true" || secret === "false") return [];
    // Most secrets have only one spelling, and this runs for every response.
    if (!/[%\x80-\uffff]/.test(secret)) return [secret];
    const texts = [secret, percentDecoded(secret)];
    // Many servers read the UTF-8 of a header as Latin-1.
    return texts.concat(texts.map((text) => Buffer.from(text).toString("latin1")));
  });

  const roots = [...new Set(spellings)].map((secret): Prefix => ({ secret, length: 0 }));
  const spans = roots.length === 0 ? [] : yield* spansOf(roots, text, isPartial);
  yield withoutSpans(text, spans);
}

/** The start of a secret. There is one object for each length, so that it can be a key. */
interface Prefix {
  readonly secret: string;
  readonly length: number;
  next?: Prefix;
}

/**
 * Finds the spans to hide. It matches all secrets against every way of unescaping the text in a
 * single scan, so it never backtracks.
 */
function* spansOf(
  roots: readonly Prefix[],
  text: string,
  isPartial: boolean,
): Generator<string, SecretSpan[]> {
  const spans: SecretSpan[] = [];
  // For each position ahead, the prefixes that end there, and where each begins.
  const ahead = new Map<number, Map<Prefix, number>>();
  const advance = (prefix: Prefix, start: number, read: string, end: number): void => {
    const longer = extended(prefix, read);
    if (longer === null || longer.length === 0) return;
    if (longer.length < longer.secret.length) {
      const later = ahead.get(end) ?? new Map<Prefix, number>();
      ahead.set(end, later.set(longer, Math.min(start, later.get(longer) ?? start)));
    } else {
      const endsAtCut = isPartial && end === text.length;
      if (endsAtCut || !isInWord(longer.secret, text, start, end)) spans.push({ start, end });
    }
  };

  const heads = new Set(roots.map(({ secret }) => secret.slice(0, 2)));
  let steps = SPARE_STEPS + STEPS_PER_CHARACTER * text.length;
  for (let at = 0, work = 0; at <= text.length; at += 1) {
    const open = ahead.get(at);
    work += 1 + (open?.size ?? 0);
    if (work >= STEPS_AT_ONCE) yield "";
    work %= STEPS_AT_ONCE;

    // Most positions show two plain characters with which no secret begins.
    const head = text.slice(at, at + 2);
    const cannotMatch = open === undefined && TWO_PLAIN_CHARACTERS.test(head) && !heads.has(head);
    if (cannotMatch) continue;

    for (const [read, end] of readingsAt(text, at)) {
      for (const root of roots) advance(root, at, read, end);
      open?.forEach((start, prefix) => advance(prefix, start, read, end));
    }
    if (open === undefined) continue;

    ahead.delete(at);
    const isCutInsideSecret = isPartial && UNFINISHED_ESCAPE.test(text.slice(at));
    if (isCutInsideSecret)
      spans.push({ start: Math.min(...open.values()), end: text.length, mark: "" });
    steps -= open.size;
    if (steps < 0) return [{ start: 0, end: text.length }];
  }
  return spans;
}

/** Returns the prefix with a character added, or null if its secret continues otherwise. */
function extended(prefix: Prefix, read: string): Prefix | null {
  const { secret, length } = prefix;
  const char = read === ANY_SYMBOL ? /[^a-z\d]/i.exec(secret.charAt(length))?.[0] : read;
  if (char === undefined || !secret.startsWith(char, length)) return null;
  let longer = prefix;
  while (longer.length < length + char.length)
    longer = longer.next ??= { secret, length: longer.length + 1 };
  return longer;
}

/** Whether a short secret is only a part of a longer word. */
function isInWord(secret: string, text: string, start: number, end: number): boolean {
  const isShort = secret.length < TOKEN_LENGTH && end - start === secret.length;
  return isShort && /[a-z]/.test(text.charAt(start - 1) + text.charAt(end));
}
