/** Keeps tokens and passwords out of the dashboard and of search results. */
import { ALERT_KIND } from "../../core/alert.ts";
import type { Dispatch } from "../../core/dispatch.ts";
import { errorLine } from "../../core/error_line.ts";
import { escapeControls, HIDDEN, withoutPasswords } from "../../core/text.ts";

/**
 * A token has 32 hex digits, but output may be cut within it. A run of 15 or fewer is safe to show,
 * because nobody can guess the other 17.
 */
const TOKEN_LIKE = /[0-9a-f]{16,}/g;
/** SHA-1 and SHA-256, as Git and container registries print them. */
const HASH_DIGITS = [40, 64];
/**
 * Matches 64 digits of which one half is a message ID (a UUID of version 7). An ID beside its token
 * would otherwise pass as a SHA-256.
 */
const ID_AS_HALF = /^(?=.{64})(?:.{32})?0.{11}7.{3}[89ab]/;

/**
 * Hides possible secrets in the output of a command. Tokens are recognized by their shape, because
 * lists do not read the real ones, and an error may be that of another message.
 * @param id the ID of the message, which looks like a token but stays visible
 */
export function withoutSecrets(text: string, id?: string): string {
  return withoutPasswords(text).replace(TOKEN_LIKE, (digits) =>
    mayHoldToken(digits, id) ? HIDDEN : digits,
  );
}

function mayHoldToken(digits: string, id?: string): boolean {
  if (HASH_DIGITS.includes(digits.length)) return ID_AS_HALF.test(digits);
  return digits !== id && !/^\d{1,20}$/.test(digits);
}

/** Hides the token of an envelope, and of any envelope that its body quotes. */
function withoutToken(payload: string): string {
  return payload.replace(/(ack_token\\*": ?\\*")[^"\\]+/g, `$1${HIDDEN}`);
}

/**
 * Returns the function that hides secrets in the errors and output of a message. It looks for
 * tokens only if the command was given one, its own or a quoted one, and so could print it.
 */
export function secretsHiderOf(
  message: Pick<Dispatch, "id" | "kind" | "payload" | "ack_required">,
): (text: string) => string {
  const { id, kind, payload, ack_required } = message;
  const knowsToken = ack_required !== 0 || kind === ALERT_KIND || withoutToken(payload) !== payload;
  return knowsToken ? (text) => withoutSecrets(text, id) : withoutPasswords;
}

/** An alert quotes the last error of another message, so more is hidden in it. */
export function redactedPayload({
  id,
  kind,
  payload,
}: Pick<Dispatch, "id" | "kind" | "payload">): string {
  return withoutToken(kind === ALERT_KIND ? withoutSecrets(payload, id) : payload);
}

/**
 * Hides in a result or a progress what is hidden in a body, and also the message's own token, which
 * its handler knows.
 */
export function redactedResult(result: string, ackToken: string | null): string {
  return withoutToken(ackToken === null ? result : result.replaceAll(ackToken, HIDDEN));
}

/** Returns the line that names an error, ready to be shown. */
export function shownError(error: string | null, id?: string): string | null {
  return error === null ? null : escapeControls(errorLine(withoutSecrets(error, id)));
}
