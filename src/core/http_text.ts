/** Fills the placeholders in a value of an HTTP request, and shortens the text and the title. */
import { rawBody } from "./envelope.ts";
import { compactJson, valueAt } from "./json.ts";
import {
  type CommandFields,
  type Placeholder,
  placeholderOf,
  placeholderValue,
} from "./template.ts";
import { bytesOf } from "./text.ts";

export interface MessageField {
  readonly placeholder: Placeholder;
  /** The keys after `body` in a placeholder such as `{body.items.0}`. */
  readonly keys?: readonly string[];
  /** The limit of this field alone. */
  readonly limit?: TextLimit;
}

/** Text from the settings, with its variables expanded. */
export interface Literal {
  readonly text: string;
  /** What to show instead, if the text contains a variable or comes from a file. */
  readonly shown?: string | undefined;
  /** The same text, split so that each variable is a piece of its own. */
  readonly pieces?: readonly Piece[] | undefined;
}

export interface Piece extends Pick<Literal, "text" | "shown"> {
  /** Whether the text comes from a message or the environment, rather than from the settings. */
  readonly isValue?: boolean;
}

export type TextTemplatePart = Literal | MessageField;

export interface TextLimit {
  readonly size: number;
  /** Characters are counted in UTF-16 units, so a text that fits also fits in code points. */
  readonly unit: "characters" | "bytes";
}

/** Returns the field if the whole text is a placeholder of an HTTP route, else null. */
export function fieldOf(text: string): MessageField | null {
  const placeholder = placeholderOf(text);
  if (placeholder !== null) return { placeholder };
  if (!text.startsWith("{body.") || !text.endsWith("}")) return null;
  const keys = text.slice(1, -1).split(".").slice(1);
  const isPath = keys.every((key) => /^[\p{L}\p{M}\p{N}_@-]+$/u.test(key));
  return isPath ? { placeholder: "body", keys } : null;
}

export function fieldName({ placeholder, keys = [] }: MessageField): string {
  return `{${[placeholder, ...keys].join(".")}}`;
}

export function isText(part: TextTemplatePart): boolean {
  return "placeholder" in part && part.placeholder === "text";
}

/** Returns the JSON source of a field of the body, or null if it is missing. */
export function bodyField({ payload }: CommandFields, keys: readonly string[]): string | null {
  return valueAt(rawBody(payload) ?? "{}", keys);
}

function partText(part: TextTemplatePart, message: CommandFields): string {
  if ("text" in part) return part.text;
  if (part.keys === undefined) return cut(placeholderValue(message, part.placeholder), part.limit);
  const json = bodyField(message, part.keys) ?? "";
  return json.startsWith('"') ? (JSON.parse(json) as string) : compactJson(json);
}

const MARK = "…";

function cut(text: string, limit: TextLimit | undefined): string {
  if (limit === undefined || sizeOf(text, limit.unit) <= limit.size) return text;
  return startOf(text, limit.size - sizeOf(MARK, limit.unit), limit.unit) + MARK;
}

/**
 * Returns the text of each part. If one is `{text}`, it is shortened until all fit in the limit
 * together. If the other parts leave no room for it, the whole value is cut at its end.
 */
export function fill(
  parts: readonly TextTemplatePart[],
  message: CommandFields,
  limit: TextLimit | null,
): string[] {
  const texts = parts.map((part) => partText(part, message));
  if (limit === null || !parts.some(isText)) return texts;

  const { unit } = limit;
  const sizes = texts.map((text) => sizeOf(text, unit));
  const excess = sizes.reduce((sum, size) => sum + size, 0) - limit.size;
  if (excess <= 0) return texts;

  const size = sizes[parts.findIndex(isText)] ?? 0;
  const room = size - Math.ceil(excess / parts.filter(isText).length) - sizeOf(MARK, unit);
  if (room >= 0)
    return parts.map((part, at) => {
      const text = texts[at] ?? "";
      return isText(part) ? startOf(text, room, unit) + MARK : text;
    });

  let left = limit.size - sizeOf(MARK, unit);
  return parts.map((part, at) => {
    const text = texts[at] ?? "";
    const available = left;
    left -= sizes[at] ?? 0;
    if (left >= 0) return text;
    if (available < 0) return "";
    // A secret is dropped whole: if a response echoed half of it, redaction would miss that half.
    return "text" in part && part.shown !== undefined
      ? MARK
      : startOf(text, available, unit) + MARK;
  });
}

export function sizeOf(text: string, unit: TextLimit["unit"]): number {
  return unit === "bytes" ? bytesOf(text) : text.length;
}

/** In UTF-16 units. A longer grapheme cluster is split, so that it cannot displace the text. */
const LONGEST_CLUSTER = 64;

let segmenter: Intl.Segmenter | undefined;

/** Cuts a text that exceeds `size` to the longest prefix that fits, between grapheme clusters. */
function startOf(text: string, size: number, unit: TextLimit["unit"]): string {
  // Whether a cluster ends at a position depends only on the code points up to the next one.
  const head = text.slice(0, size + 2);
  let end = size;
  if (unit === "bytes") end = new TextEncoder().encodeInto(head, new Uint8Array(size)).read;
  else if ((head.codePointAt(end - 1) ?? 0) > 0xffff) end -= 1;
  segmenter ??= new Intl.Segmenter();
  const start = segmenter.segment(head).containing(end)?.index ?? end;
  return head.slice(0, end - start > LONGEST_CLUSTER ? end : start);
}

/** Encodes a name or a value as application/x-www-form-urlencoded. */
export function formEncoded(text: string): string {
  return new URLSearchParams([["", text.toWellFormed()]]).toString().slice(1);
}
