/** Adds or removes a setting in the text of a settings file, and keeps its comments and layout. */
import {
  isMap,
  isScalar,
  type Pair,
  parse,
  parseDocument,
  type ParsedNode,
  type YAMLMap,
} from "yaml";

/**
 * Returns the text with a setting that it lacked. The caller must validate the result, because an
 * alias or an unusual layout can make it wrong.
 * @param block the value, as a word, a quoted string or the lines of a YAML mapping
 */
export function withSetting(text: string, path: readonly string[], block: string): string {
  // Follow the path as far as the file has it.
  let node: ParsedNode | null = parseDocument(text).contents;
  let missing = path;
  let parent: { readonly keyAt: number; readonly isFlow: boolean } | undefined;
  while (isMap(node)) {
    const pair = pairOf(node, missing[0]);
    if (pair === undefined) break;
    parent = { keyAt: pair.key.range[0], isFlow: node.flow === true };
    [node, missing] = [pair.value, missing.slice(1)];
  }

  const lines = missing
    .map(asKey)
    .reduceRight(
      (inner, key) =>
        /^(?!"[^"]*"$).*:/s.test(inner)
          ? `${key}:\n${inner.replace(/^/gm, "  ")}`
          : `${key}: ${inner}`,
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
  const lineEnd = text.includes("\r\n") ? "\r\n" : "\n";
  const inserted = `\n${lines}`.replaceAll("\n", lineEnd + indent);
  return text.slice(0, at) + inserted + (text.slice(at) || lineEnd);
}

/**
 * Returns the text without a setting. Its lines become comments, except in a flow mapping. The
 * caller must validate the result here too.
 */
export function withoutSetting(text: string, path: readonly string[]): string {
  const parent = path
    .slice(0, -1)
    .reduce<ParsedNode | null | undefined>(
      (node, name) => (isMap(node) ? pairOf(node, name)?.value : null),
      parseDocument(text).contents,
    );
  const pair = isMap(parent) ? pairOf(parent, path.at(-1)) : undefined;
  if (!isMap(parent) || pair === undefined) return text;

  const start = pair.key.range[0];
  const end = endOf(pair.value ?? pair.key);
  const before = text.slice(0, start);
  const after = text.slice(end);
  if (parent.flow === true)
    return /^\s*,/.test(after)
      ? before + after.replace(/^\s*, */, "")
      : before.replace(/,(\s*)$/, "$1") + after;

  const column = start - before.lastIndexOf("\n") - 1;
  const indent = RegExp(`\\n {0,${column}}(?=[^\\r\\n])`, "g");
  return `${before}# ${text.slice(start, end).replace(indent, "$&# ")}${after}`;
}

/** Returns where a node's last value ends. A block mapping's range also covers later comments. */
function endOf(node: ParsedNode): number {
  const last = isMap(node) && node.flow !== true ? node.items.at(-1) : undefined;
  return last === undefined ? node.range[1] : endOf(last.value ?? last.key);
}

function pairOf(
  map: YAMLMap.Parsed,
  name: string | undefined,
): Pair<ParsedNode, ParsedNode | null> | undefined {
  return map.items.find(({ key }) => isScalar(key) && String(key.value) === name);
}

/** Quotes a key if YAML requires it. The key of a route is a kind, which can be any text. */
function asKey(name: string): string {
  return /^[a-z][\w.-]*$/i.test(name) && parse(name) === name ? name : JSON.stringify(name);
}
