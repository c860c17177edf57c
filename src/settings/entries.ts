/**
 * Finds keys and values in the text of a settings file without parsing it, so that it also works if
 * the YAML is broken.
 */
import { parseOrText } from "../core/json.ts";
import { nearest } from "../core/text.ts";
import type { Path } from "./settings.ts";

export interface Entry {
  readonly key: string;
  readonly value: string;
}

/** A word where a key can stand: at the start of a line, or after `{` or a comma. */
const KEY = /(?:^[^\w\n]*|[{,] *["']?(?=[\w.-]+["']? *:))(?:\w+\.)*([\w-]+)/gm;
/** What follows a key. The colon may be missing, and the value may stand on the next line. */
const SEPARATOR = /^["']?[ :=\t]*(?:(?:[>|]-?)?\n +(?!.*:\s))?/;
/** A value in quotes, or else all up to the end of the line or of an item in braces. */
const VALUE = /^(?:("(?:[^"\\\n]|\\.)*")|'(.*?)'|["']?((?:\$\{[^{}\n]*\}|,(?![\s"'])|[^\n,}])*))/;
const LONGEST_VALUE = 4_096;

export function entriesIn(text: string): Entry[] {
  const uncommented = withoutComments(text);
  return Array.from(uncommented.matchAll(KEY), ({ 0: all, 1: key = "", index }) => {
    const end = index + all.length;
    const rest = uncommented.slice(end, end + LONGEST_VALUE).replace(SEPARATOR, "");
    const [, double, single, plain = ""] = VALUE.exec(rest) ?? [];
    const unquoted = single ?? plain.trim().replace(/["']$/, "");
    return { key, value: double === undefined ? unquoted : String(parseOrText(double)) };
  });
}

/** The line `routes:`, and the lines below it that are blank or indented further. */
const ROUTES = /^( *)routes: *\n((?:\1 .*\n?| *\n)*)/gm;

/** Returns the keys that stand directly below `routes`, going by their indentation. */
export function routeNamesIn(text: string): string[] {
  return Array.from(withoutComments(text).matchAll(ROUTES)).flatMap(({ 2: block = "" }) => {
    const keys = Array.from(block.matchAll(/^( +)["']?([^\s"':]+)["']? *:/gm));
    const indent = keys[0]?.[1];
    return keys.flatMap(([, spaces, name = ""]) => (spaces === indent ? name : []));
  });
}

function withoutComments(text: string): string {
  return text.replace(/(?:^|\s)#.*/gm, "");
}

/** Whether the key or the value looks like that of a database. */
export function mayNameDatabase({ key, value }: Entry): boolean {
  if (/^(?:postgres(?:ql)?:|\S+\.(?:db|sqlite3?)$)/i.test(value)) return true;
  // `data` and `source` resemble `database` and `sources`, but are common keys in a body.
  return mayMean([key]) !== null && key !== "data" && key !== "source";
}

/** Returns `database` or `sources` if an invalid key, at any depth, may have been meant as that. */
export function mayMean(path: Path): string | null {
  const key = String(path.at(-1));
  if (path[0] === "sources") return key === "default" ? "database" : null;
  if (path.at(-2) === "env") return null;
  return /^(?:db|database|dsn)(?:[_-]?(?:url|path|file))?$/i.test(key)
    ? "database"
    : nearest(key, ["database", "sources"]);
}
