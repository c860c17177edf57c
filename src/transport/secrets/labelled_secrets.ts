/**
 * Recognizes secrets in output by the text before them: the scheme of a URL, the name of a header,
 * the name in an assignment or in YAML, or an option. Output is kept to show an error, so each rule
 * ends where its value ends, and leaves sentences such as `Unexpected token: }` alone.
 */
import { secretParameters } from "../../core/text.ts";
import {
  isBareKey,
  isCredentialHeader,
  isIdentifier,
  isSecretKey,
  isSecretName,
  secretOf,
} from "./secret_names.ts";
import { decodedSmtpPasswords, smtpLogins } from "./smtp_logins.ts";
import type { LabelledSecret, Span } from "./spans.ts";

/** Stands for each character that an earlier rule has hidden. The text itself has no NUL. */
const MASK = "\0";

const RULES = [
  smtpLogins,
  decodedSmtpPasswords,
  logins,
  curlPasswords,
  mysqlPasswords,
  flags,
  headers,
  assignments,
  yaml,
  parameters,
];

export function labelledSecrets(text: string): LabelledSecret[] {
  const found: LabelledSecret[][] = [];
  let masked = text;
  for (const rule of RULES) {
    const secrets = rule(masked);
    found.push(secrets);
    masked = withMasks(masked, secrets);
  }
  return found.flat();
}

/** Keeps the positions, and keeps later rules from finding a label within a secret. */
function withMasks(text: string, spans: readonly Span[]): string {
  let result = "";
  for (const { start, end } of spans)
    result += text.slice(result.length, start) + MASK.repeat(end - start);
  return result + text.slice(result.length);
}

function logins(text: string): LabelledSecret[] {
  const matches = [...text.matchAll(UP_TO_AT)].filter(([upToAt]) => isLogin(upToAt));
  return matches.map(({ 0: upToAt, index }) => {
    const login = upToAt.slice(0, -1);
    const [user = "", ...rest] = login.split(":");
    // A user name without a password can be a token.
    return { start: index, end: index + login.length, values: [rest.join(":") || user] };
  });
}

/** What follows `://` up to an `@`, without reaching into the next URL. JSON may escape `/`. */
const UP_TO_AT = /(?<=:\/\/|:\\\/\\\/)(?:(?!:\\?\/\\?\/)[^\s@])+@(?:[^\s/@"']{0,200}@){0,9}/g;

/** People leave any character in a password unescaped, so only a port shows that it is none. */
function isLogin(upToAt: string): boolean {
  const isUserAlone = /^[^/?#"',|<>@]+@/.test(upToAt);
  const hasPassword = /^(?:[^/:["',]|\[hidden\])*:(?!\d{1,5}[/?#"',])/.test(upToAt);
  return isUserAlone || hasPassword;
}

/** The parameters of connection strings, whose names need not be secret names. */
function parameters(text: string): LabelledSecret[] {
  return secretParameters(text).map(({ 1: label = "", 2: value = "", index }) => {
    const start = index + label.length;
    return { start, end: start + value.length, values: readingsOf(value) };
  });
}

/** A name and its separator, which may introduce a secret. */
interface Label {
  readonly name: string;
  readonly separator: string;
  /** The line up to the name, without the middle if it is long. */
  readonly before: string;
  /** All text after the separator. */
  readonly after: string;
}

/** How much of each end of `before` a rule needs. Reading more would take quadratic time. */
const CONTEXT_LENGTH = 40;

/** @param valueOf returns the secret with which `after` begins, or "" if there is none */
function labelledValues(
  text: string,
  labels: RegExp,
  valueOf: (label: Label) => string,
): LabelledSecret[] {
  const secrets: LabelledSecret[] = [];
  let lineStart = 0;
  let lineEnd = text.indexOf("\n");
  for (const { 1: name = "", 2: separator = "", index } of text.matchAll(labels)) {
    if (index < (secrets.at(-1)?.end ?? 0)) continue;

    for (; lineEnd !== -1 && lineEnd < index; lineEnd = text.indexOf("\n", lineStart))
      lineStart = lineEnd + 1;
    const before = withoutMiddle(text.slice(lineStart, index));
    const start = index + name.length + separator.length;
    const after = text.slice(start);
    const value = isIdentifier(name, after) ? "" : valueOf({ name, separator, before, after });
    if (value === "") continue;

    // Source code passes on a variable with `password=password`, which is no value.
    const readings = AUTHORIZATION.test(name) ? credentialsIn(value) : readingsOf(value);
    const values = readings.filter((each) => each.toLowerCase() !== name.toLowerCase());
    secrets.push({ start, end: start + value.length, values });
  }
  return secrets;
}

function withoutMiddle(line: string): string {
  if (line.length <= 2 * CONTEXT_LENGTH) return line;
  return `${line.slice(0, CONTEXT_LENGTH)}…${line.slice(-CONTEXT_LENGTH)}`;
}

/** Only quotes show where a secret ends. In `PGPASSWORD=x pg_dump`, more than it is hidden. */
function readingsOf(value: string): string[] {
  const inQuotes = quotedStart(value).replace(/^[$\\]?["']|\\?["']$/g, "");
  const whole = (inQuotes || value).replaceAll("'\\''", "'");
  if (inQuotes !== "") return [whole];

  // The rest of a line or of a URL can have further secrets.
  const further = [...whole.matchAll(FURTHER_ASSIGNMENT)].flatMap(([, name = "", ...values]) =>
    secretOf(name, values.join("")),
  );
  return [whole, startOf(whole, /^\S*/), startOf(whole, /^[^\s&;,)\]}'"\\]*/), ...further];
}

const FURTHER_ASSIGNMENT = /[\s&;]([\w.-]{1,200})=(?:'([^']*)'|"([^"]*)"|([^\s&;]*))/g;

const AUTHORIZATION = /authorization$/i;

/** The scheme before a credential, such as `Negotiate`, is no secret. */
function credentialsIn(authorization: string): string[] {
  const [whole = ""] = readingsOf(authorization);
  return readingsOf(whole.replace(/^[\w-]+ /, ""));
}

function headers(text: string): LabelledSecret[] {
  return labelledValues(text, HEADER, headerValue).map((secret) => withinQuotes(text, secret));
}

/**
 * The separator has the closing quote of the name in JSON, and in the maps of other languages. A
 * name after a slash is that of a file, with which many errors begin.
 */
const HEADER = /(?<![\w/-])([\w-]{0,100}\[hidden\]|[\w-]{1,100})(\\?["']? ?(?::|=>) {0,30})/g;
/** The argument of curl, or a line of its `--verbose`. */
const BEFORE_CURL_HEADER = /(?:^[<>] |(?:-H ?|--header[ =])["']?)$/;
/** Where a field of an object begins, as Node prints it. */
const BEFORE_FIELD = /(?:^ {1,30}|[{,] )$/;
const JSON_LITERAL = /^(?:-?\d+|null|true|false)(?=[,}\n]|\\n)/;

function headerValue({ name, separator, before, after }: Label): string {
  const isCredential = isCredentialHeader(name);
  if (!isCredential && !isSecretName(name)) return "";

  const quotedValue = quotedStart(after);
  const isQuotedName = /["']/.test(separator);
  const isField = isQuotedName || BEFORE_FIELD.test(before);
  if (isField && quotedValue !== "") return quotedValue;

  // Under any other name, a number is more likely a count or a time, as in `"max_token": 4096`.
  const literal = isQuotedName ? startOf(after, JSON_LITERAL) : "";
  if (literal !== "") return isCredential && /\d/.test(literal) ? literal : "";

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

function assignments(text: string): LabelledSecret[] {
  return labelledValues(text, ASSIGNMENT, assignedValue);
}

const ASSIGNMENT = /(?<![\w.-])([\w.-]{1,200}(?:\[hidden\])?|\[hidden\])(=| {1,30}= )(?![=>])/g;

function assignedValue({ name, before, after }: Label): string {
  const isAuthorization = AUTHORIZATION.test(name);
  const isSecret = isBareKey(name) ? hasSecretKey(before, after) : isSecretName(name);
  if (!isAuthorization && !isSecret) return "";

  const enclosed = restOfQuote(before, after);
  if (enclosed !== null) return enclosed;

  // Not every shell quotes a value with spaces. Where such a value is likely, more is hidden.
  const isTrace = /^\s{0,30}\+/.test(before);
  const isSetting = /^\s{0,30}(?:export )?$/.test(before) && /[A-Z]|pass/.test(name);
  const hasSpaces = isAuthorization || /PASS(?:WORD|PHRASE)$/.test(name);
  const unquoted = hasSpaces ? LINE : isTrace || isSetting ? UNTIL_NEXT_ASSIGNMENT : WORD;

  return valueAt(after, unquoted);
}

function hasSecretKey(before: string, after: string): boolean {
  const isInUrl = /[?&]$/.test(before);
  const beginsLine = /^[-+<> \t]*(?:export )?$/.test(before);
  return isInUrl || isSecretKey(after, beginsLine ? "setting" : "mention");
}

function yaml(text: string): LabelledSecret[] {
  return labelledValues(text, YAML_KEY, yamlValue).map((secret) => withinQuotes(text, secret));
}

/** The marks of a diff or a line number can come first. A block's value is on the next line. */
const YAML_KEY =
  /(?<=^[-+<># \t]{0,40}(?:\d{1,6} ?[|:][- \t]{0,40})?)([a-z_[][\w.[\]-]{0,100})(: [|>]-?\n[-+ ]{1,40}|:[ \t]{1,30})/gim;
const PASSWORD_NAME = /(?:pwd|pass(?:wd|word|phrase)?|\[hidden\])$/i;
/** `is too short`, or a whole sentence such as `This field is required.` */
const COMPLAINT = /^(?:[A-Z][a-z ]{1,40} (?=.*\.$))?(?:is|must|cannot|can't|may not|should) /;
const GENERATED_WORD = /^(?=\S*\d)(?=\S*[a-z])\S{8,}$/i;

function yamlValue({ name, before, after }: Label): string {
  // Test runners print `PASS: name`.
  if (!isSecretName(name) || name === "PASS") return "";

  const value = quotedStart(after) || startOf(after, UNTIL_COMMENT);
  if (!PASSWORD_NAME.test(name)) return GENERATED_WORD.test(value) ? value : "";

  // An error also follows a field of a form, a prompt, or the name of a program such as `sshpass`.
  const isSetting = before !== "" || /(?:^|[_.])pass(?:word|phrase)$/.test(name);
  const isError = COMPLAINT.test(value) || (SENTENCE_START.test(value) && !isSetting);
  // A line that a parser refuses can have a quote within the password.
  return isError ? "" : valueAt(after, UNTIL_COMMENT);
}

/** Finds them in a command line, or in a list of arguments as Python prints it. */
export function optionPasswords(text: string): LabelledSecret[] {
  return [curlPasswords, mysqlPasswords, flags].flatMap((rule) => rule(text));
}

function flags(text: string): LabelledSecret[] {
  return labelledValues(text, FLAG, flagValue).map((secret) => {
    // `--primary-key` and `--default-key` take a name, which an error needs to repeat.
    const mayBeName = /key\W*$/i.test(text.slice(Math.max(0, secret.start - 9), secret.start));
    const values = secret.values.filter((each) => !mayBeName || GENERATED_WORD.test(each));
    return { ...secret, values };
  });
}

/** In a list, the separator includes the quote that opens the value. */
const FLAG =
  /(?<=(?<![\w-])--)(?!no-|ask-)([\w[\]-]{1,100})(\\?["'],?\s{0,30}\\?["']| {1,9}(?:\\\n\s{0,30})?)/g;
/** What follows a flag that has no value, or that a sentence mentions. */
const NO_VALUE =
  /^(?:[-<|]|(?:and|argument|can|cannot|expired|flag|for|if|instead|is|must|needs|not|on|option|or|required|requires|to|via|was|when|with)(?![^\s.,]))/;

function flagValue({ name, separator, after }: Label): string {
  const isUsage = startOf(after, /^\w*/) === name.toUpperCase().replaceAll("-", "_");
  const isHelp = /^ {2,}$/.test(separator) && TWO_PLAIN_WORDS.test(after);
  if (!isSecretName(name) || isUsage || isHelp) return "";
  return restOfQuote(separator, after) ?? (NO_VALUE.test(after) ? "" : valueAt(after, WORD));
}

function curlPasswords(text: string): LabelledSecret[] {
  return inMatches(text, CURL, (line) => labelledValues(line, CURL_USER, loginArgument)).flatMap(
    ({ start, end }) => {
      const login = text.slice(start, end);
      const colon = login.indexOf(":");
      if (colon === -1) return [];

      // A user name without a password is a token.
      const password = login.slice(colon + 1);
      if (/^\\?["']{0,2}$/.test(password))
        return [{ start, end: start + colon, values: readingsOf(login.slice(0, colon)) }];
      return [{ start: start + colon + 1, end, values: readingsOf(password) }];
    },
  );
}

function mysqlPasswords(text: string): LabelledSecret[] {
  return inMatches(text, MYSQL, (line) => labelledValues(line, MYSQL_PASSWORD, argument));
}

/** A client's options are on the rest of its line, which a backslash continues. */
const CURL = /\bcurl(?=\\?[\s"'])(?:\\\n|[^\n])*/g;
/** A path after a command is a directory, unless it is in `bin` or names one of the tools. */
const MYSQL =
  /\b(?:mysql|mariadb)(?:-?(?:admin|backup|check|dump|import)|(?<!\w \S{0,200}(?<!bin|\.)\/\w+)[\w-]{0,20})(?=\\?[\s"'])(?:\\\n|[^\n])*/g;

/** The separator includes the quote that opens the argument. */
const CURL_USER =
  /(?<![\w-])(-[fgiksvGILNOS#]{0,9}[uU]|--(?:proxy-)?user(?![\w-]))((?:\\?["'], ?|[ =]{0,9})(?:\\?["'])?)/g;
/** `find` can search for a client's name. */
const MYSQL_PASSWORD = /(?<![\w-])(-p)(?!(?:rint[0f]?|rune|ath|erm)(?![^\s"']))()/g;

function inMatches(
  text: string,
  pattern: RegExp,
  find: (match: string) => LabelledSecret[],
): LabelledSecret[] {
  return [...text.matchAll(pattern)].flatMap(({ 0: match, index }) =>
    find(match).map(({ start, end, values }) => ({
      start: index + start,
      end: index + end,
      values,
    })),
  );
}

/** In `"$user":"$password"`, the argument goes on after its first quotes. */
function loginArgument({ separator, before, after }: Label): string {
  const enclosed = restOfQuote(separator === "" ? before : separator, after);
  if (enclosed?.includes(":") === true) return enclosed;

  const user = startOf(after, /^[^\s:]{0,200}:/);
  return user && user + valueAt(after.slice(user.length), WORD);
}

function argument({ before, after }: Label): string {
  return restOfQuote(before, after) ?? valueAt(after, WORD);
}

/** Returns the string with which the text may begin, and what `unquoted` matches after it. */
function valueAt(text: string, unquoted: RegExp): string {
  const quoted = quotedStart(text);
  return quoted + startOf(text.slice(quoted.length), unquoted);
}

const LINE = /^[^\n]*/;
/** A backslash at its end escapes the quote of a string around it. */
const WORD = /^(?:"(?=\w))?[^\s"]*(?<!\\)/;
const UNTIL_COMMENT = /^[^\n]*?(?=,?(?: #|\n|$))/;
const UNTIL_NEXT_ASSIGNMENT = /^[^\n]*?(?= \w{1,100}=.|\n|$)/;

/** The rest of a string of a shell or of JSON, also of JSON within JSON, by its opening quote. */
const UP_TO_CLOSING_QUOTE: Readonly<Record<string, RegExp>> = {
  "'": /^[^']*'(?:\\''[^']*')*/,
  '"': /^(?:[^"\\]|\\[^])*"/,
  '\\"': /^(?:\\{3}[^]|(?!\\{3})[^"])*"/,
};

function startOf(text: string, pattern: RegExp): string {
  return pattern.exec(text)?.[0] ?? "";
}

/** Returns the string with which the text begins; "" if there is none. */
function quotedStart(text: string): string {
  const opening = startOf(text, /^(?:\$?'|\\?")/);
  const rest = upToClosingQuote(opening.replace("$", ""), text.slice(opening.length));
  return rest === "" ? "" : opening + rest;
}

/** Leaves the quotes of a field's value in place, so that JSON stays JSON. */
function withinQuotes(text: string, secret: LabelledSecret): LabelledSecret {
  const value = text.slice(secret.start, secret.end);
  const quoteLength = /^(\\?"|')[^]*\1$/.exec(value)?.[1]?.length ?? 0;
  const isOneString = quotedStart(value) === value;
  if (!isOneString) return secret;
  return { ...secret, start: secret.start + quoteLength, end: secret.end - quoteLength };
}

/** Returns the value in `'NAME=two words'`; null if the name does not open a quote that ends. */
function restOfQuote(before: string, after: string): string | null {
  const opening = startOf(before.slice(-2), /\\?"$|'$/);
  const rest = upToClosingQuote(opening, after);
  if (rest === "") return null;
  return rest.slice(0, rest.endsWith(opening) ? -opening.length : -1);
}

/** A key can span several lines. Returns "" if only an unrelated later line closes the quote. */
function upToClosingQuote(opening: string, text: string): string {
  const pattern = UP_TO_CLOSING_QUOTE[opening];
  const rest = pattern === undefined ? "" : startOf(text, pattern);
  const endsWithinWord = /[^\s,;)}]/.test(text.charAt(rest.length));
  return rest.includes("\n") && endsWithinWord ? "" : rest;
}
