/**
 * Finds the login in the debug output of a mail client. It is in Base64, and follows `AUTH PLAIN`
 * on the same line, or has a line of its own after each prompt of the server. Every client marks
 * and quotes those lines in another way, so a word counts if it decodes to a login.
 */
import type { LabelledSecret } from "./spans.ts";

const AUTH = String.raw`\bAUTH(?:ENTICATE)? (?:PLAIN|LOGIN|XOAUTH2|OAUTHBEARER)\b`;
/** `Username:` and `Password:`, which show a login also if its first line is cut off. */
const PROMPT = "VXNlcm5hbWU6|UGFzc3dvcmQ6";
const LOGIN_START = new RegExp(`${AUTH}|${PROMPT}`, "gi");
/** How far after its command or prompt an answer can begin. curl prints notes between them. */
const REACH = 500;

/** curl's `--trace-ascii` continues a long line after the next offset. */
const BASE64 = String.raw`(?!${PROMPT})[a-z\d+/]{2,}(?:\n0(?!000)[\da-f]{2}0: [a-z\d+/]*)*={0,2}`;
const AFTER_COMMAND = String.raw`(?<=${AUTH} )${BASE64}(?![\w-])`;
const ALONE = String.raw`(?<=^|\\n|["']|[>:\]-] {1,3})${BASE64}(?=\r?$|\\{1,4}[rn]|\\?["'])`;
const ANSWER = new RegExp(`${AFTER_COMMAND}|${ALONE}`, "gim");

/** swaks decodes both sides with `--auth-plaintext`. */
const DECODED_PASSWORD = /(?<=[-~]> (?:AUTH PLAIN )?\\0\S{1,200}\\0|334 Password:\n [-~]> ).+/g;

export function smtpLogins(text: string): LabelledSecret[] {
  const starts = [...text.matchAll(LOGIN_START)].map(({ index }) => index);
  if (starts.length === 0) return [];

  const answers: RegExpExecArray[] = [];
  let latest = -1;
  for (const answer of text.matchAll(ANSWER)) {
    while ((starts[latest + 1] ?? Infinity) < answer.index) latest += 1;
    const isWithinReach = answer.index - (starts[latest] ?? -Infinity) <= REACH;
    if (isWithinReach && isEncodedLogin(answer[0])) answers.push(answer);
  }
  return answers.map(secretAt);
}

export function decodedSmtpPasswords(text: string): LabelledSecret[] {
  return text.includes("> ") ? [...text.matchAll(DECODED_PASSWORD)].map(secretAt) : [];
}

function secretAt({ 0: value, index }: RegExpExecArray): LabelledSecret {
  return { start: index, end: index + value.length, values: [value] };
}

/** Base64 comes in groups of four, unless a log has cut it off. */
const SHORTEST_CUT_ANSWER = 12;

/** An ordinary word such as `failed` is Base64 too, but hardly ever decodes to text. */
function isEncodedLogin(answer: string): boolean {
  const base64 = answer.replace(/\n\w+: /g, "");
  const hasFittingLength = base64.length % 4 === 0 || base64.length >= SHORTEST_CUT_ANSWER;
  if (!hasFittingLength || /^[a-z]+$/.test(base64)) return false;

  // NUL separates the user from the password, and XOAUTH2 separates its fields with SOH.
  const decoded = Buffer.from(base64, "base64").toString();
  const isText = !/[\p{Cc}\ufffd]/u.test(decoded.replaceAll("\u0001", ""));
  return isText || /^[\w@.+-]*\0[ -~]+\0/.test(decoded) || base64.endsWith("=");
}
