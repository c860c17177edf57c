/** Fills the placeholders in a value of an HTTP request, and shortens the text and the title. */
import { CUT_MARK, cutEnd, cutMiddle, sizeOf, startOf, type TextLimit } from "./cut.ts";
import { rawBody, textOf } from "./envelope.ts";
import { compactJson, valueAt } from "./json.ts";
import {
  type CommandFields,
  type Placeholder,
  placeholderOf,
  placeholderValue,
} from "./template.ts";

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

function isTitle(part: TextTemplatePart): boolean {
  return "placeholder" in part && ["{title}", "{body.title}"].includes(fieldName(part));
}

/** @param hasTitle whether the value has the title too, which a blank text must then not repeat */
function partText(part: TextTemplatePart, message: CommandFields, hasTitle: boolean): string {
  if ("text" in part) return part.text;
  if (hasTitle && isText(part)) return textOf(rawBody(message.payload) ?? "");

  if (part.keys === undefined) {
    const value = placeholderValue(message, part.placeholder);
    return part.limit === undefined ? value : cutEnd(value, part.limit);
  }
  const json = bodyField(message, part.keys) ?? "";
  return json.startsWith('"') ? (JSON.parse(json) as string) : compactJson(json);
}

/**
 * Returns the text of each part. If one is `{text}`, its middle is cut until all fit in the limit
 * together. If the other parts leave no room for it, the whole value is cut at its end.
 */
export function fill(
  parts: readonly TextTemplatePart[],
  message: CommandFields,
  limit: TextLimit | null,
): string[] {
  const hasTitle = parts.some(isTitle);
  const texts = parts.map((part) => partText(part, message, hasTitle));
  if (limit === null || !parts.some(isText)) return texts;

  const { unit } = limit;
  const sizes = texts.map((text) => sizeOf(text, unit));
  const excess = sizes.reduce((sum, size) => sum + size, 0) - limit.size;
  if (excess <= 0) return texts;

  const size = sizes[parts.findIndex(isText)] ?? 0;
  const room = size - Math.ceil(excess / parts.filter(isText).length);
  if (room >= sizeOf(CUT_MARK, unit))
    return parts.map((part, at) => {
      const text = texts[at] ?? "";
      return isText(part) ? cutMiddle(text, { size: room, unit }) : text;
    });

  let left = limit.size - sizeOf(CUT_MARK, unit);
  return parts.map((part, at) => {
    const text = texts[at] ?? "";
    const available = left;
    left -= sizes[at] ?? 0;
    if (left >= 0) return text;
    if (available < 0) return "";
    // A secret is dropped whole: if a response echoed half of it, redaction would miss that half.
    return "text" in part && part.shown !== undefined
      ? CUT_MARK
      : startOf(text, available, unit) + CUT_MARK;
  });
}

/** Encodes a name or a value as application/x-www-form-urlencoded. */
export function formEncoded(text: string): string {
  return new URLSearchParams([["", text.toWellFormed()]]).toString().slice(1);
}
