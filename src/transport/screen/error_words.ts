/** The words that tell an error which passes by itself from one that needs a person. */
import { squash } from "./screen.ts";

// These match squashed text in small letters, because a narrow pane may wrap inside a word.
const STATUS = /(?:apierror[:(]|status(?:code)?"?:?|"code":|http)([1-5]\d\d)/;
const TRANSIENT = [
  /overload|highdemand|atcapacity|internal(?:server)?error|servererror|badgateway/,
  /(?:service|temporarily|currently)unavailable|(?:request|gateway|connection)timed?out/,
  /connection(?:was)?(?:error|failed|dropped|refused|reset|closed|lost)|(?:unableto|can.?t)(?:connect|reach)/,
  /streamdisconnected|stream(?:idle)?timeout|fetchfailed|errorsendingrequest|networkerror|sockethangup/,
  /econn(?:reset|refused|aborted)|enotfound|etimedout|eai_again|e(?:net|host)unreach|apierror:terminated/,
];

/** Whether an agent's own error is an overload, a 5xx or a lost connection. A status decides. */
export function isTransient(rows: readonly string[]): boolean {
  const text = squash(rows.join("")).toLowerCase();
  const status = STATUS.exec(text)?.[1];
  if (status !== undefined) return status.startsWith("5") || status === "408";
  return TRANSIENT.some((words) => words.test(text));
}
