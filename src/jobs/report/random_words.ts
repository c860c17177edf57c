/**
 * Shortens the long random-looking words in a job's output. Any of them may be a token that nothing
 * marks as one, and the start of a hash or an ID is enough to look it up. File names stay whole.
 */
import { tryStats } from "../../platform/files.ts";

const KEPT_LENGTH = 8;
const SHORTEST_RANDOM = 20;

const UUID_OR_HEX = /([\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|[\da-f]{32,})/i;
/** A slash counts as a letter only in a word that does not continue a path or a URL. */
const BASE64 = /(?<![\w/.%+-])(?<!\w:(?=\d{1,5}\/))[a-z\d+][a-z\d+/]{39,}/gi;
/** A URL escapes the `+` and the `/` of base64. */
const WORD = /(?:[\w+-]|%2[BF]){20,}/g;

/** A URL, or the path of one where an HTTP client or a log prints it, is never a file's name. */
const URL_OR_PATH = /((?:https?:|(?:url:|GET|POST|PUT) \/)\S*)|[\p{L}\w./+%-]+/gu;
const EXTENSION =
  /\w\.(?!(?:com|net|org|io|app|dev)\.?$)(?:[a-z][a-z\d]{0,6}|[A-Z][A-Z\d]{1,3}|7z)(?:\.\d{1,3})?\.?$/;

/** @param cwd the directory to which the job's paths are relative */
export function withShortRandomWords(text: string, cwd: string): string {
  return text.replace(URL_OR_PATH, (word, url?: string) => {
    const short = word.length < SHORTEST_RANDOM ? word : withShortParts(word);
    return short !== word && url === undefined && isFileName(word, cwd) ? word : short;
  });
}

/** Without an extension, only a directory that exists tells a path from a token with slashes. */
function isFileName(word: string, cwd: string): boolean {
  const directory = /^\/?[^/]+\//.exec(word)?.[0];
  if (EXTENSION.test(word)) return true;
  if (directory === undefined) return false;
  return tryStats(directory.startsWith("/") ? directory : `${cwd}/${directory}`) !== null;
}

function withShortParts(text: string): string {
  // The split puts each UUID and hash at an odd index, so a name such as `snapshot-…` stays.
  const parts = text.split(UUID_OR_HEX).map((part, at) => {
    if (at % 2 === 1) return shortened(part);
    return part
      .replace(BASE64, (word) => (isRandom(word) ? shortened(word) : word))
      .replace(WORD, (word) => (hasRandomPart(word) ? shortened(word) : word));
  });
  return parts.join("");
}

function shortened(word: string): string {
  return `${word.slice(0, KEPT_LENGTH)}…`;
}

/** A prefix such as `sk_live_` or `xoxb-1234-` must not make the token behind it look plain. */
function hasRandomPart(escaped: string): boolean {
  const word = escaped.replace(/%2[BF]/g, "+");
  const afterPrefix = word.replace(/^(?:[a-z]{2,}[_-])+/, "");
  return [afterPrefix, ...word.split(/[_-]/)].some(isRandom);
}

const DIGIT_CHANGE = /[A-Za-z](?=\d)|\d(?=[A-Za-z])/g;
/** A capital that begins a syllable, as in `camelCase`, counts once and not twice. */
const CASE_CHANGE = /[a-z](?=[A-Z])|[A-Z](?=[a-z](?![a-z]{2}))/g;
const SEPARATOR = /[_/-]/g;
const LONG_RUN = /[A-Z][a-z]{2,}|[a-z]{4,}|[A-Z]{5,}|\d{4,}/g;

/**
 * A random word keeps changing between cases and digits. A name can change often too, but it has
 * separators, syllables and dates. With these weights, about 99% of random words of 20 letters and
 * digits are recognized, and about 1% of equally long file names and identifiers.
 */
function isRandom(word: string): boolean {
  if (word.length < SHORTEST_RANDOM) return false;

  const count = (pattern: RegExp): number => word.match(pattern)?.length ?? 0;
  const changes = count(CASE_CHANGE) + 1.5 * (count(DIGIT_CHANGE) - count(SEPARATOR));
  const readableLength = (word.match(LONG_RUN) ?? []).filter(isReadable).join("").length;
  return changes >= 0.1 * word.length + 0.45 * readableLength;
}

/** Whether it is a number, or can be pronounced. */
function isReadable(run: string): boolean {
  return /^\d/.test(run) || (/[aeiouy]/i.test(run) && !/[^aeiouy]{4}/i.test(run));
}
