/**
 * Finds many strings in one pass over a text (Aho-Corasick). Output can name thousands of
 * secrets, and a search for each one would take quadratic time.
 *
 * It finds only exact copies. `redact.ts` also sees through escapes, but suits only a few secrets.
 */
import type { Span } from "./spans.ts";

/** The start of one or more of the strings. Each has a number, which takes less than an object. */
type Prefix = number;
const EMPTY: Prefix = 0;

/** The function returns the longest occurrence that ends at each position. They can overlap. */
export function occurrenceFinder(strings: readonly string[]): (text: string) => Span[] {
  if (strings.length === 0) return () => [];

  // For each character, the prefixes that it continues, and the results.
  const extensions = new Map<string, Map<Prefix, Prefix>>();
  // For each prefix, the longest other one with which it ends.
  const suffixes = [EMPTY];
  // For each prefix, the length of the longest string with which it ends, or 0.
  const matchLengths = [0];

  const after = (prefix: Prefix, char: string): Prefix => {
    const longer = extensions.get(char);
    if (longer === undefined) return EMPTY;
    let shorter = prefix;
    while (shorter !== EMPTY && !longer.has(shorter)) shorter = suffixes[shorter] ?? EMPTY;
    return longer.get(shorter) ?? EMPTY;
  };

  const extend = (prefix: Prefix, char: string): Prefix => {
    const longer = extensions.get(char) ?? new Map<Prefix, Prefix>();
    const known = longer.get(prefix);
    if (known !== undefined) return known;

    const added = suffixes.length;
    const suffix = prefix === EMPTY ? EMPTY : after(suffixes[prefix] ?? EMPTY, char);
    suffixes.push(suffix);
    matchLengths.push(matchLengths[suffix] ?? 0);
    extensions.set(char, longer.set(prefix, added));
    return added;
  };

  // All strings grow together, because a suffix needs the shorter prefixes to be complete.
  let growing = [...new Set(strings)].map((whole) => ({ whole, prefix: EMPTY }));
  for (let length = 1; growing.length > 0; length += 1) {
    growing = growing.filter(({ whole }) => whole.length >= length);
    for (const each of growing) {
      each.prefix = extend(each.prefix, each.whole.charAt(length - 1));
      if (each.whole.length === length) matchLengths[each.prefix] = length;
    }
  }

  return (text) => {
    const spans: Span[] = [];
    let prefix = EMPTY;
    for (let end = 1; end <= text.length; end += 1) {
      prefix = after(prefix, text.charAt(end - 1));
      const length = matchLengths[prefix] ?? 0;
      if (length > 0) spans.push({ start: end - length, end });
    }
    return spans;
  };
}
