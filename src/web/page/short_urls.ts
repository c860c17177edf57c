/** Shortens the URLs of a table so that no two of them look alike. */
import { hidePasswords } from "../../core/text.ts";

const URL_PARTS = /^(https?:\/\/(?:[^/?#]*@)?)([^/?#]*)([^?#]*)/i;
/** A host and path of this length are shown in full. */
const SHORT_LENGTH = 36;
/** Longer words in a path are often tokens, so only their start is shown. */
const WORD_LENGTH = 16;
/** The number of characters shown on each side of a difference. */
const CONTEXT = 5;

interface Label {
  readonly url: string;
  /** The URL without its credentials. */
  readonly text: string;
  readonly ranges: [start: number, end: number][];
}

/** Returns the label of each HTTP URL. Other destinations have no entry. */
export function shortUrls(destinations: readonly string[]): ReadonlyMap<string, string> {
  const urls = [...new Set(destinations)].filter((each) => URL_PARTS.test(each));
  const labels = urls.toSorted().map(labelOf);
  for (const alike of groups(labels, render)) distinguish(alike);
  // URLs that differ only in their credentials are numbered.
  return new Map(
    groups(labels, render).flatMap((alike) =>
      alike.map((label, at) => [label.url, render(label) + (at === 0 ? "" : ` (${at + 1})`)]),
    ),
  );
}

function labelOf(url: string): Label {
  const text = hidePasswords(url.replace(/^(\w+:\/\/)[^/?#]*@/, "$1"));
  const [{ length: end } = "", { length: start } = "", host = ""] = URL_PARTS.exec(text) ?? [];
  if (end - start <= SHORT_LENGTH) return { url, text, ranges: [[start, end]] };

  const last = Math.max(start, text.lastIndexOf("/", end - 2));
  const ranges: Label["ranges"] = [
    [start, start + Math.min(host.length + 1, SHORT_LENGTH)],
    [last, end - last > WORD_LENGTH ? last + CONTEXT : end],
  ];
  return { url, text, ranges };
}

/** Reveals the first difference, and repeats that for the labels that still look alike. */
function distinguish(alike: readonly Label[]): void {
  const first = alike[0]?.text ?? "";
  if (alike.every(({ text }) => text === first)) return;

  let at = 0;
  while (alike.every(({ text }) => text[at] === first[at])) at += 1;
  for (const { text, ranges } of alike) ranges.push(rangeAround(text, at));
  for (const rest of groups(alike, ({ text }) => text.slice(at, rangeAround(text, at)[1])))
    distinguish(rest);
}

/** Covers the path segment or query parameter at an index, or a part of it if it is long. */
function rangeAround(text: string, at: number): [number, number] {
  const start = Math.max(0, text.slice(0, at).search(/[/?&][^/?&]*$/));
  const end = at + 1 + text.slice(at + 1).search(/[/?&]|$/);
  if (end - start <= WORD_LENGTH) return [start, end + 1];
  return [Math.max(start, at - CONTEXT), at + CONTEXT];
}

function render({ text, ranges }: Label): string {
  let label = "";
  let shown = 0;
  for (const [start, end] of ranges.toSorted(([one], [other]) => one - other)) {
    if (label !== "" && start > shown) label += "…";
    label += text.slice(Math.max(start, shown), end);
    shown = Math.max(shown, end);
  }
  return label.replace(/\p{Surrogate}/gu, "") + (shown < text.length ? "…" : "");
}

function groups(labels: readonly Label[], keyOf: (label: Label) => string): Label[][] {
  return [...Map.groupBy(labels, keyOf).values()];
}
