/** Finds out what became of a write whose connection broke. The server may have committed it. */
import { OutboxError } from "../../../core/errors.ts";
import { endsConnection, isReadOnly } from "../errors.ts";

/**
 * Runs a write, and once more on a new connection if the first one broke or was read-only.
 * @param write must do no harm when it has been committed before. `isRepeat` says that it may have
 * been, so it is false after a read-only server refused the first try.
 * @param inDoubt rewords the error of the second try, after which nobody knows what was written
 */
export async function askAgainIfCut<T>(
  write: (isRepeat: boolean) => Promise<T>,
  inDoubt = (error: unknown): unknown => error,
): Promise<T> {
  let wasCut: boolean;
  try {
    return await write(false);
  } catch (error) {
    wasCut = isCut(error);
    if (!wasCut && !isReadOnly(error)) throw error;
  }

  try {
    return await write(wasCut);
  } catch (error) {
    throw wasCut || isCut(error) ? inDoubt(error) : error;
  }
}

/** Rewords the error of an enqueue that may have committed, as a retry could send it twice. */
export function mayBeStored(error: unknown): unknown {
  if (!(error instanceof OutboxError)) return error;
  const hint = "the message may have been stored; without a dedup key, check before retrying";
  return new OutboxError(error.kind, error.message, hint, error);
}

/**
 * Whether the connection broke, so that the write may have committed. `endsConnection` is also true
 * for a read-only server, but that has certainly written nothing.
 */
export function isCut(error: unknown): boolean {
  return (
    error instanceof OutboxError &&
    error.kind === "busy" &&
    endsConnection(error) &&
    !isReadOnly(error)
  );
}
