/** The columns that readers get. They have the same names in every engine. */
import { fieldsWith, fieldsWithout } from "../core/fields.ts";
import { REASONS, shortReason } from "../core/lifecycle.ts";

/** The columns of a `Listed`. */
export const LISTED: string = fieldsWithout("unlisted").join(", ");

/** The columns of an `Explainable`, without those of its `Situation`. */
export const EXPLAINABLE: string = fieldsWith("explained").join(", ");

/** Returns the values of `reason_code` with these last words. An unknown word matches no row. */
export function reasonCodes(words: readonly string[] = []): string[] {
  return words.map((word) => REASONS.find((code) => shortReason(code) === word) ?? "");
}
