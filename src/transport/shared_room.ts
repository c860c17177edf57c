/** Fits the pieces of an error's text into a limit, so that a long one displaces no other. */
import { prefix } from "../core/text.ts";
import { CONTEXT_LENGTH, type Excerpt } from "./hide_secrets.ts";

const ELLIPSIS = "…";
/** How much is searched behind all cuts together. An `AggregateError` can have over a hundred. */
const CONTEXT_LIMIT = 16 * CONTEXT_LENGTH;

/** Returns the starts of the pieces that `joinWithin` could keep. Only those are searched. */
export function startsWithin(pieces: readonly string[], limit: number): Excerpt[] {
  const share = largestShare(pieces, limit);
  const cuts = pieces.filter(({ length }) => length > share).length;
  const contextLength = Math.min(CONTEXT_LENGTH, Math.floor(CONTEXT_LIMIT / cuts));

  return pieces.map((piece) => {
    if (piece.length <= share) return { text: piece };
    const text = prefix(piece, share);
    return { text, after: piece.slice(text.length, share + contextLength) };
  });
}

/**
 * Joins the pieces to a text of at most `limit` characters. Short pieces stay whole, and the long
 * ones are cut to equal shares of the remaining room.
 */
export function joinWithin(pieces: readonly string[], limit: number): string {
  const share = largestShare(pieces, limit);
  return pieces
    .map((piece) => (piece.length <= share ? piece : asCut(prefix(piece, share - ELLIPSIS.length))))
    .join("");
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
 * Marks the end of a text that was cut. Ack tokens are recognized by their shape when a text is
 * shown, and the cut could have destroyed that shape, so the part of a token is dropped.
 */
export function asCut(start: string): string {
  return start.replace(/[\da-f]{16,64}$/, "") + ELLIPSIS;
}
