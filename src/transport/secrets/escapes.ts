/** Reads the escapes of JSON, HTML and URLs in a text that may use any of them, or none. */

/**
 * What a named entity such as `&plus;` is read as. HTML has 2,000 of them, so instead of looking
 * one up, we let it match any symbol.
 */
export const ANY_SYMBOL = "&name;";

/** The rest of a text that was cut off within a character or an escape, or just before one. */
export const UNFINISHED_ESCAPE: RegExp = /^(?:\ufffd|[\\%&][\\%&#;\w]{0,40})?$/;

/** What follows the first character of an escape. */
const ESCAPES: Readonly<Record<string, RegExp>> = {
  "\\": /u[\da-fA-F]{4}|[bfnrt"/]/y,
  "&": /(?:#x[\da-f]{1,8}|#\d{1,8}|[a-z\d]{2,32});/iy,
  // One character in UTF-8, or a single byte.
  "%": /[cd][\da-f]%[89ab][\da-f]|e[\da-f](?:%[89ab][\da-f]){2}|f[0-4](?:%[89ab][\da-f]){3}|[\da-f]{2}/iy,
};

/** The first character of an escape may be escaped in turn, as in `%252B` or `\u0026#43;`. */
const MOST_LAYERS = 3;

/** Returns each character that the text can mean at a position, and where that reading ends. */
export function readingsAt(text: string, at: number): [char: string, end: number][] {
  const readings: [string, number][] = [];
  for (let char = text.charAt(at), end = at + 1, layer = 0; char !== ""; layer += 1) {
    readings.push([char, end]);
    if (char === "+") readings.push([" ", end]);
    // Each level of quoting adds backslashes, which mean nothing themselves.
    if (char === "\\") readings.push(["", end]);

    const pattern = "\\&%".includes(char) && layer < MOST_LAYERS ? ESCAPES[char] : undefined;
    if (pattern === undefined) break;
    pattern.lastIndex = end;
    const rest = pattern.exec(text)?.[0];
    if (rest === undefined) break;
    char = unescaped(char, rest);
    end += rest.length;
  }
  return readings;
}

function unescaped(first: string, rest: string): string {
  if (first === "\\") return JSON.parse(`"\\${rest}"`) as string;
  if (first === "%" && rest.length > 2)
    return Buffer.from(rest.replaceAll("%", ""), "hex").toString();
  if (first === "%") return String.fromCharCode(Number(`0x${rest}`));
  if (!rest.startsWith("#")) return rest.toLowerCase() === "amp;" ? "&" : ANY_SYMBOL;
  const code = Number(`0${rest.slice(1, -1)}`);
  return code > 0x10ffff ? "" : String.fromCodePoint(code);
}
