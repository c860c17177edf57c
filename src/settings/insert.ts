/** Adds a setting to the text of a settings file, and keeps its comments and layout. */
import { isMap, isScalar, parse, parseDocument, type ParsedNode } from "yaml";

/**
 * Returns the text with a setting that it lacked. The caller must validate the result, because an
 * alias or an unusual layout can make it wrong.
 * @param block the value, as a word, a quoted string or the lines of a YAML mapping
 */
export function withSetting(text: string, path: readonly string[], block: string): string {
  let node: ParsedNode | null = parseDocument(text).contents;
  let missing = path;
  let parent: { readonly keyAt: number; readonly isFlow: boolean } | undefined;
  while (isMap(node)) {
    const pair = node.items.find(({ key }) => isScalar(key) && key.value === missing[0]);
    if (pair === undefined) break;
    parent = { keyAt: pair.key.range[0], isFlow: node.flow === true };
    [node, missing] = [pair.value, missing.slice(1)];
  }
  const lines = missing.reduceRight(
    (inner, key) =>
      /^[^"]*:/.test(inner) ? `${key}:\n${inner.replace(/^/gm, "  ")}` : `${key}: ${inner}`,
    block,
  );
  // JSON is valid in a flow collection, and keeps a JSON file valid too.
  const flow = JSON.stringify(parse(lines), null, 1).replaceAll(/\n */g, " ");
  const [start, end] = node?.range ?? [0, 0];
  if (isMap(node) && node.flow === true) {
    const members = flow.slice(1, -2) + (node.items.length > 0 ? "," : " ");
    return text.slice(0, start + 1) + members + text.slice(start + 1);
  }
  if (isScalar(node) && (end > start || parent?.isFlow === true))
    return text.slice(0, start) + flow + text.slice(end);
  // The lines go directly below their parent key, or else to the end of the document.
  const indentAt = (at: number): string =>
    /^ */.exec(text.slice(text.lastIndexOf("\n", at) + 1))?.[0] ?? "";
  const indent = isMap(node) ? indentAt(start) : parent ? `${indentAt(parent.keyAt)}  ` : "";
  const place = parent ? /\r?\n|$/g : /\r?\n(?:\.\.\.\s|$)|$/g;
  place.lastIndex = parent?.keyAt ?? 0;
  const at = place.exec(text)?.index ?? 0;
  const inserted = `\n${lines}`.replaceAll("\n", (text.includes("\r\n") ? "\r\n" : "\n") + indent);
  return text.slice(0, at) + inserted + (text.slice(at) || "\n");
}
