/** Replaces the parts of a text in which a search has found secrets. */
import { HIDDEN } from "../../core/text.ts";

export interface Span {
  readonly start: number;
  readonly end: number;
}

/** The span is what must be hidden in this place. */
export interface LabelledSecret extends Span {
  /** What the secret itself may be. The span can include quotes, a user name or more words. */
  readonly values: readonly string[];
}

export interface SecretSpan extends Span {
  /** What replaces the span; `HIDDEN` by default. */
  readonly mark?: string;
}

/** Spans that overlap get one mark, that of the first. Spans that only touch get one each. */
export function withoutSpans(text: string, spans: readonly SecretSpan[]): string {
  let result = "";
  let copied = 0;
  for (const { start, end, mark = HIDDEN } of spans.toSorted((a, b) => a.start - b.start)) {
    if (start >= copied) result += text.slice(copied, start) + mark;
    copied = Math.max(copied, end);
  }
  return result + text.slice(copied);
}
