/** Moves waiting messages between two open stores. */
import { realpathSync } from "node:fs";
import { OutboxError } from "../../core/errors.ts";
import { isConnectionUrl } from "../../core/text.ts";
import { hostName } from "../../platform/host.ts";
import { Transfer, type Moved, type MoveOptions, routeBetween } from "../../store/move.ts";
import type { Store } from "../../store/store.ts";
import { identityOf } from "../database/databases.ts";
import { type ApplyOptions, isBusy, PAUSE_MS, whenUnlocked } from "./operations.ts";

export interface MoveOperation extends Pick<MoveOptions, "which"> {
  readonly into: Store;
  /** The source name of `into`. */
  readonly name: string;
}

interface MoveResult extends Moved {
  /** Other databases of the same name to which another machine began to move messages. */
  readonly unfinished: readonly string[];
}

/** @param options `forceSignal` stops the move even in the middle of a batch */
export async function moveMessages(
  from: Store,
  { into, name, which }: MoveOperation,
  options: ApplyOptions & { readonly forceSignal: AbortSignal },
): Promise<MoveResult> {
  const { actor, clock, dryRun = false, signal, forceSignal } = options;
  const ends = { from: withoutLinks(from.path), into: withoutLinks(into.path) };
  const route = routeBetween({ ...ends, name }, hostName());
  if (identityOf(from.path) === identityOf(into.path))
    throw new OutboxError(
      "usage",
      `the messages are already in ${name}`,
      name === "default"
        ? "that is $OUTBOX_DB if it is set; unset it, or name another origin with --source or --db"
        : "choose a different source",
    );

  const move = new Transfer(from, into, { route, which, actor, dryRun });
  let step: Moved = { moved: 0, refused: new Map(), reserved: new Map(), done: false };
  options.onProgress?.(0);
  try {
    while (
      !step.done &&
      !(options.signal?.aborted === true && move.isBetween) &&
      !forceSignal.aborted
    ) {
      step = await whenUnlocked({ clock, signal: forceSignal }, () => move.next());
      options.onProgress?.(step.moved);
      if (move.isBetween && !step.done && !dryRun) await clock.sleep(PAUSE_MS, signal);
    }
  } catch (error) {
    if (!forceSignal.aborted || !isBusy(error)) throw error;
  }

  const holds = which === null && step.done && !dryRun ? await from.holds() : [];
  const unfinished = holds.flatMap(({ moving_to, note }) =>
    moving_to !== null && moving_to !== route.into && note === name ? [moving_to] : [],
  );
  return { ...step, unfinished };
}

function withoutLinks(path: string): string {
  return isConnectionUrl(path) ? path : realpathSync(path);
}
