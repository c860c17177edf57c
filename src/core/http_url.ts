/** Placeholders in a URL. A message can change only the path segment or query value they are in. */
import type { TextLimit } from "./cut.ts";
import {
  fieldName,
  fill,
  type Literal,
  type MessageField,
  type TextTemplatePart,
} from "./http_text.ts";
import type { CommandFields } from "./template.ts";
import { percentDecoded } from "./text.ts";

/**
 * Returns why the placeholders cannot stand where they do, or null. The result is printed after the
 * setting's name.
 */
export function placementProblem(parts: readonly TextTemplatePart[]): string | null {
  const last = parts.findLastIndex((part) => "placeholder" in part);
  const before = parts.slice(0, last).map((part) => ("text" in part ? part.text : ""));
  if (!/^\s*https?:\/\/[^/\\?#]+[/?]/i.test(before[0] ?? "") || before.join("").includes("#"))
    return "can have placeholders only in its path and query, as in https://host/{id}";
  return before.some((text) => /%[\da-f]?$/i.test(text))
    ? "has a % before a placeholder; write it as %25"
    : null;
}

/** A path segment, a name or value in the query, or a separator. */
export interface Component {
  readonly isPath: boolean;
  /**
   * A literal's `text` is percent-decoded, because a receiver's length limit applies to the decoded
   * text. `source` is the literal as it was written.
   */
  readonly parts: (MessageField | (Literal & { readonly source: string }))[];
}

export function componentsOf(parts: readonly TextTemplatePart[]): Component[] {
  const components: Component[] = [{ isPath: true, parts: [] }];
  let separators = "/\\?#";
  for (const part of parts) {
    if ("placeholder" in part) components.at(-1)?.parts.push(part);
    else
      for (const source of part.text.split(/([/\\?#&=])/)) {
        const literal = { text: percentDecoded(source), shown: part.shown, source };
        if (source === "" || !separators.includes(source)) components.at(-1)?.parts.push(literal);
        else {
          const isPath = "/\\".includes(source);
          if (!isPath) separators = source === "=" ? "&#" : "=&#";
          components.push({ isPath, parts: [literal] }, { isPath, parts: [] });
        }
      }
  }
  return components;
}

/** `.` or `..`, also between encoded slashes, which proxies such as nginx decode and resolve. */
const DOTS = /(?:^|%2f|%5c)(?:\.|%2e){1,2}(?:$|%2f|%5c)/i;

export interface FilledUrl {
  readonly href: string;
  /** The values that the message put into the URL, each before and after encoding. */
  readonly inserted: readonly string[];
}

/** Returns the URL for a message, or a string that says why it cannot be built. */
export function fillUrl(
  components: readonly Component[],
  message: CommandFields,
  limit: TextLimit | null,
): FilledUrl | string {
  let href = "";
  const inserted: string[] = [];
  for (const { isPath, parts } of components) {
    const texts = fill(parts, message, limit);
    let encoded = "";
    for (const [at, part] of parts.entries()) {
      const text = texts[at] ?? "";
      const isKept = "source" in part && text === part.text;
      const source = isKept ? part.source : encodeURIComponent(text.toWellFormed());
      encoded += source;
      if ("source" in part) continue;
      if (isPath && text === "")
        return `${fieldName(part)} is empty or missing, but the URL's path needs it`;
      inserted.push(text, source);
    }

    const field = parts.find((part) => "placeholder" in part);
    if (isPath && field !== undefined && DOTS.test(encoded))
      return `${fieldName(field)} would put "." or ".." into the URL's path`;
    href += encoded;
  }
  return { href, inserted };
}
