/** Keeps tokens and passwords off the page. More people may see it than can open the database. */
import { escapeControls, firstLine, hidePasswords } from "../../core/text.ts";

const HIDDEN = "[hidden]";
/** A token has 32 hex digits, but an output may be cut within it. Nobody can guess 17 of them. */
const TOKEN_LIKE = /[0-9a-f]{16,}/g;

/**
 * Hides what may be a secret in the words of a command. The tokens are not at hand: lists
 * do not read them, and an error may be that of another message.
 * @param id the id of the message, which only looks like a token
 */
export function withoutSecrets(text: string, id?: string): string {
  return hidePasswords(text)
    .replace(/(?<=PGPASSWORD=)[^\n\\]+/g, HIDDEN)
    .replace(TOKEN_LIKE, (digits) =>
      digits === id || /^\d{1,20}$/.test(digits) ? digits : HIDDEN,
    );
}

/** Hides the token of an envelope, and of any envelope that its body quotes. */
export function withoutToken(payload: string): string {
  return payload.replace(/(ack_token\\*": ?\\*")[^"\\]+/g, `$1${HIDDEN}`);
}

/** Returns the first line of an error, ready to be shown. */
export function shownError(error: string | null, id?: string): string | null {
  return error === null ? null : escapeControls(firstLine(withoutSecrets(error, id)));
}

/** Returns an output with its line breaks, ready to be shown. */
export function shownOutput(output: string, id: string): string {
  return withoutSecrets(output, id).split(/\r?\n/).map(escapeControls).join("\n");
}
