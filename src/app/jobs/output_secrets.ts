/**
 * Hides secrets in the output of a job, before a report quotes it.
 *
 * The values of the job's secret variables are known, so they are hidden wherever they stand. Other
 * secrets are recognized by the text before them: the scheme of a URL, the name of a header, or the
 * name in an assignment. A report exists to show an error, so each rule ends where its value ends,
 * and leaves sentences such as `Unexpected token: }` alone.
 */
import { tryStats } from "../../platform/files.ts";
import { redactor } from "../../transport/http/redact.ts";
import { TOKEN_LENGTH } from "../../transport/http/secrets.ts";
import type { HostProcess } from "../context.ts";
import { withoutPasswords } from "../messages/secrets.ts";

const HIDDEN = "[hidden]";

/** @param command the job's words, which can set further variables, as in `env TOKEN=… backup` */
export function secretsHider(
  { env, cwd }: Pick<HostProcess, "env" | "cwd">,
  command: readonly string[],
): (output: string) => string {
  const variables = Object.entries(env).map(([name, value]) => `${name}=${value ?? ""}`);
  const secrets = [...variables, ...command].flatMap((each) => secretsIn(each, cwd));
  const withoutKnownValues = redactor(secrets);

  return (output) => {
    // Known values go first, because another rule could hide only a part of one.
    let text = withoutKnownValues(output);
    text = text.replace(UP_TO_AT, (part) => (isLogin(part) ? `${HIDDEN}@` : part));
    text = withoutValues(text, HEADER, headerValue);
    text = withoutValues(text, ASSIGNMENT, assignedValue);
    return withoutPasswords(text);
  };
}

function isSecretName(name: string): boolean {
  const isDirectory = name === "PWD" || name === "OLDPWD";
  // A variable whose value is a word such as `password` has already hidden that word in a name.
  const hasLostItsEnd = name.endsWith(HIDDEN);
  return hasLostItsEnd || (!isDirectory && SECRET_ENDING.test(name));
}

const SECRET_ENDING = /(?:key|token|secret|pwd|pass(?:wd|word|phrase)?)$/i;

/** Returns the ways in which the value of `NAME=value` can be printed, if it is a secret. */
function secretsIn(assignment: string, cwd: string): string[] {
  const [, name = "", value = ""] = /^([\w.-]+)=(.*)$/s.exec(assignment) ?? [];
  if (!isSecretName(name) || isPath(value, cwd)) return [];

  // A quote may have only some of its lines, and a shell's trace escapes its apostrophes.
  const parts = [value, ...value.split("\n")].map((part) => part.trim());
  const longEnough = parts.filter((part) => part.length >= TOKEN_LENGTH);
  return [...new Set(longEnough.flatMap((part) => [part, part.replaceAll("'", "'\\''")]))];
}

/** A random key can have slashes too, even at its start. */
function isPath(value: string, cwd: string): boolean {
  const isBase64 = /^[a-z\d+/=]{32,}$/i.test(value) && /[A-Z]/.test(value) && /[\d+]/.test(value);
  if (/^[~/]/.test(value)) return /^~?\//.test(value) && !isBase64;

  const [, first] = /^([\w.-]+)\/[\w./-]+$/.exec(value) ?? [];
  if (first === undefined) return false;
  const hasExtension = /\.[a-z]{2,5}$/.test(value);
  return first.startsWith(".") || hasExtension || tryStats(`${cwd}/${first}`) !== null;
}

/** What follows `://` up to an `@`, without reaching into the next URL. JSON may escape `/`. */
const UP_TO_AT = /(?<=:\/\/|:\\\/\\\/)(?:(?!:\\?\/\\?\/)[^\s@])+@(?:[^\s/@"']{0,200}@){0,9}/g;

/** People leave any character in a password unescaped, so only a port shows that it is none. */
function isLogin(upToAt: string): boolean {
  const isUserAlone = /^[^/?#"',|<>@]+@/.test(upToAt);
  const hasPassword = /^(?:[^/:["',]|\[hidden\])*:(?!\d{1,5}[/?#"',])/.test(upToAt);
  return isUserAlone || hasPassword;
}

/** A name and its separator, which may introduce a secret. */
interface Label {
  readonly name: string;
  readonly separator: string;
  /** The line up to the name. */
  readonly before: string;
  /** All text after the separator. */
  readonly after: string;
}

/** @param valueOf returns the secret with which `after` begins, or "" if there is none */
function withoutValues(text: string, labels: RegExp, valueOf: (label: Label) => string): string {
  let result = "";
  let copied = 0;
  for (const { 1: name = "", 2: separator = "", index } of text.matchAll(labels)) {
    if (index < copied) continue;

    const start = index + name.length + separator.length;
    const before = text.slice(text.lastIndexOf("\n", index) + 1, index);
    const value = valueOf({ name, separator, before, after: text.slice(start) });
    if (value === "") continue;

    result += text.slice(copied, start) + HIDDEN;
    copied = start + value.length;
  }
  return result + text.slice(copied);
}

/**
 * The separator has the closing quote of the name in JSON, and in the maps of other languages. A
 * name after a slash is that of a file, with which many errors begin.
 */
const HEADER = /(?<![\w/-])([\w-]{1,100})(\\?["']? ?(?::|=>) {0,30})/g;
/** The argument of curl, or a line of its `--verbose`. */
const BEFORE_CURL_HEADER = /(?:^[<>] |(?:-H ?|--header[ =])["']?)$/;
/** Where a field of an object begins, as Node prints it. */
const BEFORE_FIELD = /(?:^ {1,30}|[{,] )$/;

function headerValue({ name, separator, before, after }: Label): string {
  const isCredential = isCredentialHeader(name);
  if (!isCredential && !isSecretName(name)) return "";

  const quotedValue = quotedStart(after);
  const isQuotedName = /["']/.test(separator);
  const isField = isQuotedName || BEFORE_FIELD.test(before);
  if (isField && quotedValue !== "") return quotedValue;

  // A bare `token:` or `key:` is usually part of an error, unless it is known to be a header.
  const isHeader = BEFORE_CURL_HEADER.test(before) || (isCredential && !isErrorText(name, after));
  if (!isHeader) return "";
  return (isQuotedName ? null : restOfQuote(before, after)) ?? startOf(after, LINE);
}

/** A plain word or a line number with more text after it, which a generated secret rarely is. */
const SENTENCE_START = /^(?:[A-Za-z][a-z']{0,13}|[A-Z]{1,7}|\d{1,5})[:,]? \S/;
const TWO_PLAIN_WORDS = /^(?:[a-z]+|\d{3}) [a-z]+(?:[\s,.]|$)/i;
const COMMON_SCHEME = /^(?:bearer|basic|bot|token) /i;
/** Any other scheme shows by its credential: one last word that mixes letters and digits. */
const WORD_AND_CREDENTIAL = /^\S+ (?=\w[\w+/=-]{7})(?=\S*\d)(?=\S*[a-z])[\w+/=.-]+(?:\n|$)/i;

/** Errors begin with the name of a script or file, which can end like that of a header. */
function isErrorText(name: string, text: string): boolean {
  const hasScheme = COMMON_SCHEME.test(text) || WORD_AND_CREDENTIAL.test(text);
  if (hasScheme || !SENTENCE_START.test(text)) return false;

  // Any word can be the scheme of a real header, so `authorization: permission denied` needs two.
  const isHeaderName = /^(?:x-|(?:proxy-|http_)?authorization$)/i.test(name);
  return !isHeaderName || (name === name.toLowerCase() && TWO_PLAIN_WORDS.test(text));
}

/** A name such as `deploy-key` is more often that of a script, unless it is spelled like a header. */
function isCredentialHeader(name: string): boolean {
  if (/(?:authorization|cookie|api-?key|private-token)$/i.test(name)) return true;
  return /\w-(?:auth|key|token|secret|password)$/i.test(name) && /^x-|[A-Z]/.test(name);
}

const ASSIGNMENT = /(?<![\w.-])([\w.-]{1,200}(?:\[hidden\])?|\[hidden\])(=| {1,30}= )(?![=>])/g;

function assignedValue({ name, before, after }: Label): string {
  const isAuthorization = /authorization$/i.test(name);
  if (!isAuthorization && !isSecretName(name)) return "";

  const enclosed = restOfQuote(before, after);
  if (enclosed !== null) return enclosed;

  // Not every shell quotes a value with spaces. Where such a value is likely, more is hidden.
  const isTrace = /^\s{0,30}\+/.test(before);
  const isSetting = /^\s{0,30}(?:export )?$/.test(before) && /[A-Z]|pass/.test(name);
  const hasSpaces = isAuthorization || /PASS(?:WORD|PHRASE)$/.test(name);
  const unquoted = hasSpaces ? LINE : isTrace || isSetting ? UNTIL_NEXT_ASSIGNMENT : WORD;

  const quoted = quotedStart(after);
  return quoted + startOf(after.slice(quoted.length), unquoted);
}

const LINE = /^[^\n]*/;
const WORD = /^(?:"(?=\w))?[^\s"]*/;
const UNTIL_NEXT_ASSIGNMENT = /^[^\n]*?(?= \w{1,100}=.|\n|$)/;
/** A string of a shell or of JSON, also of JSON within JSON. A key can span several lines. */
const QUOTED = /^(?:\$?'[^']*'(?:\\''[^']*')*|"(?:[^"\\]|\\[^])*"|\\"[^"]*")/;

function startOf(text: string, pattern: RegExp): string {
  return pattern.exec(text)?.[0] ?? "";
}

/** Returns "" if the text begins with no quote, or with one that an unrelated later line closes. */
function quotedStart(text: string): string {
  const quoted = startOf(text, QUOTED);
  const endsWithinWord = /[^\s,;)}]/.test(text.charAt(quoted.length));
  return quoted.includes("\n") && endsWithinWord ? "" : quoted;
}

/** Returns the value in `'NAME=two words'`; null if the name does not open a quote that ends. */
function restOfQuote(before: string, after: string): string | null {
  const quote = before.at(-1);
  if (quote !== "'" && quote !== '"') return null;
  const whole = quotedStart(quote + after);
  return whole === "" ? null : whole.slice(1, -1);
}
