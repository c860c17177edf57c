/** Fits the pieces of an error's text into a limit, so that a long one displaces no other. */
import { hidePasswords, prefix } from "../core/text.ts";

const ELLIPSIS = "…";
/** How far past a cut a password is looked for. `hidePasswords` finds none that is longer. */
const LOOK_AHEAD = 1_024;

/**
 * Joins the pieces to a text of at most `limit` characters. Short pieces stay whole, and the long
 * ones are cut to equal shares of the remaining room.
 */
export function joinWithin(pieces: readonly string[], limit: number): string {
  const share = largestShare(pieces, limit);
  return pieces.map((piece) => cutSafely(piece, share)).join("");
}

/** Returns the length to which the longest pieces must be cut; Infinity if all of them fit. */
function largestShare(pieces: readonly string[], limit: number): number {
  const lengths = pieces.map(({ length }) => length).toSorted((one, other) => one - other);
  let room = limit;
  for (const [index, length] of lengths.entries()) {
    const share = Math.floor(room / (lengths.length - index));
    if (length > share) return share;
    room -= length;
  }
  return Infinity;
}

/**
 * Cuts a text to at most `limit` characters, and marks the cut. Secrets are recognized by their
 * shape when a text is shown, and a cut could destroy that shape. So a text that is cut loses its
 * passwords, and the part of a token at its end.
 */
export function cutSafely(text: string, limit: number): string {
  if (text.length <= limit) return text;

  // The two differ from where a password begins that only the longer one shows to be a password.
  const start = hidePasswords(text.slice(0, limit));
  const longer = hidePasswords(text.slice(0, limit + LOOK_AHEAD));
  let length = 0;
  while (
    length < limit - ELLIPSIS.length &&
    length < start.length &&
    start[length] === longer[length]
  )
    length++;

  return prefix(start, length).replace(/[\da-f]{16,64}$/, "") + ELLIPSIS;
}
