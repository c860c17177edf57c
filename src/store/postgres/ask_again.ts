/** Finds out what became of a write whose connection broke. The server may have committed it. */
import { OutboxError } from "../../core/errors.ts";
import { endsConnection } from "./errors.ts";

/**
 * Runs a write, and once more on a new connection if the first one broke.
 * @param write must do no harm when it has been committed before
 * @param hint what to do if the second try fails too, and nobody knows what was written
 */
export async function askAgainIfCut<T>(
  write: (isRepeat: boolean) => Promise<T>,
  hint?: string,
): Promise<T> {
  try {
    return await write(false);
  } catch (error) {
    if (!isCut(error)) throw error;
  }
  try {
    return await write(true);
  } catch (error) {
    if (hint === undefined || !(error instanceof OutboxError)) throw error;
    throw new OutboxError(error.kind, error.message, hint, error);
  }
}

function isCut(error: unknown): boolean {
  return error instanceof OutboxError && error.kind === "busy" && endsConnection(error);
}
