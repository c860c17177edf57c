/** The words that distinguish a transient error from one that needs attention. */
import { squash } from "./screen.ts";

// These match squashed text in small letters, because a narrow pane may wrap inside a word.
const STATUS = /(?:apierror[:(]|status(?:code)?"?:?|"code":|http)([1-5]\d\d)/;
const TRANSIENT = [
  /overload|high(?:demand|load)|(?:at|no)capacity|servererror|internalerror|badgateway/,
  /(?:service|temporarily|currently)unavailable|timedout|(?:gateway|idle)timeout|deadline_exceeded/,
  /(?:connection|socket).{0,12}(?:error|failed|dropped|refused|reset|closed|lost|hangup|disconnected)/,
  /(?:unableto|can.?t)(?:connect|reach)|fetchfailed|errorsendingrequest|networkerror|wenttosleep/,
  /(?:stream|response)(?:disconnected|ended|stalled|stopped|neverarrived)|noresponsefrom/,
  /econn(?:reset|refused|aborted)|enotfound|eai_again|e(?:net|host)unreach|epipe/,
  /prematureclose|apierror:terminated|transientapiissue/,
];

/**
 * Whether an agent's own error is an overload, a 5xx or a lost connection, or calls itself
 * transient. If it names an HTTP status, that alone decides.
 */
export function isTransient(rows: readonly string[]): boolean {
  const text = squash(rows.join("")).toLowerCase();
  const status = STATUS.exec(text)?.[1];
  if (status !== undefined) return status.startsWith("5") || status === "408";
  return TRANSIENT.some((words) => words.test(text));
}
