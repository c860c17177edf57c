/** Kinds that belong to an application's handlers. Only library workers claim their messages. */
import type { ClaimLimits } from "./delivery.ts";

export interface ForHandlers {
  handlerKinds(): Promise<readonly string[]>;
  reserveKinds(kinds: readonly string[]): Promise<void>;
  /** Gives a kind back to the other runners. Returns whether it was reserved. */
  releaseKind(kind: string): Promise<boolean>;
  /** Makes pending messages of these kinds due now: all of them, or those awaiting a retry. */
  skipWaits(kinds: readonly string[], which: "all" | "retries"): Promise<void>;
}

/** Returns limits under which these kinds are not claimed. */
export function withoutKinds<T extends Pick<ClaimLimits, "kinds">>(
  limits: T,
  kinds: readonly string[],
): T {
  if (kinds.length === 0) return limits;
  const excluded = kinds.map((kind) => [kind, null] as const);
  // A dry run treats all kinds alike unless `kindsDiffer` is set.
  return { ...limits, kinds: new Map([...limits.kinds, ...excluded]), kindsDiffer: true };
}
