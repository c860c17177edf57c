/**
 * Finds many strings in one pass over a text (Aho-Corasick). A job's output can name thousands of
 * secrets, and a search for each one would take quadratic time.
 */

export interface Span {
  readonly start: number;
  readonly end: number;
}

/** The start of one or more of the strings. */
interface Prefix {
  readonly longer: Map<string, Prefix>;
  /** The longest other prefix with which this one ends; null for the empty one. */
  readonly fallback: Prefix | null;
  /** The length of the longest string with which this prefix ends; 0 if there is none. */
  matchLength: number;
}

/** The function returns the longest occurrence that ends at each position. They can overlap. */
export function occurrenceFinder(strings: readonly string[]): (text: string) => Span[] {
  const empty: Prefix = { longer: new Map(), fallback: null, matchLength: 0 };
  const after = (prefix: Prefix | null, char: string): Prefix => {
    let shorter = prefix;
    while (shorter !== null && !shorter.longer.has(char)) shorter = shorter.fallback;
    return shorter?.longer.get(char) ?? empty;
  };

  // All strings grow together, because a fallback needs the shorter prefixes to be complete.
  let growing = [...new Set(strings)].map((whole) => ({ whole, prefix: empty }));
  for (let length = 1; growing.length > 0; length += 1) {
    growing = growing.filter(({ whole }) => whole.length >= length);
    for (const each of growing) {
      const char = each.whole.charAt(length - 1);
      let next = each.prefix.longer.get(char);
      if (next === undefined) {
        const fallback = after(each.prefix.fallback, char);
        next = { longer: new Map(), fallback, matchLength: fallback.matchLength };
        each.prefix.longer.set(char, next);
      }
      if (each.whole.length === length) next.matchLength = length;
      each.prefix = next;
    }
  }

  return (text) => {
    const spans: Span[] = [];
    let prefix = empty;
    for (let end = 1; end <= text.length; end += 1) {
      prefix = after(prefix, text.charAt(end - 1));
      if (prefix.matchLength > 0) spans.push({ start: end - prefix.matchLength, end });
    }
    return spans;
  };
}
