/** Inserts values into XML or HTML, so that none can change or break its structure. */
import type { Piece } from "../../core/http_text.ts";
import { withoutColours } from "../../core/text.ts";

/** XML 1.0 cannot hold these characters, even as references. */
const FORBIDDEN = /[\u0000-\u0008\u000b\u000c\u000e-\u001f\ufffe\uffff]/g;

/** A forbidden character marks the place of each value. */
const SLOT = "\uffff";
const CONTEXTS = /<!\[CDATA\[(.*?)\]\]>|<!--(.*?)-->|\uffff/gs;

export function asHtml(pieces: readonly Piece[]): string {
  return pieces.map(({ text, isValue }) => (isValue ? Bun.escapeHTML(text) : text)).join("");
}

export function asXml(pieces: readonly Piece[]): string {
  const legal = ({ text }: Piece): string => withoutColours(text).replace(FORBIDDEN, "\ufffd");
  const values = pieces.filter(({ isValue }) => isValue).map(legal);
  const next = (): string => values.shift() ?? "";
  const escaped = (text: string): string => text.replaceAll(SLOT, () => Bun.escapeHTML(next()));

  const template = pieces.map((piece) => (piece.isValue ? SLOT : legal(piece))).join("");
  return template.replace(CONTEXTS, (slot, data?: string, comment?: string) => {
    if (comment !== undefined) return `<!--${escaped(comment).replace(/-(?=-|$)/g, "- ")}-->`;
    if (data === undefined) return escaped(slot);
    return `<![CDATA[${data.replaceAll(SLOT, next).replaceAll("]]>", "]]]]><![CDATA[>")}]]>`;
  });
}
