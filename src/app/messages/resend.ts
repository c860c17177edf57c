/** Writes the command that sends delivered messages again, as copies. */
import { commandIn } from "../../core/ref.ts";
import type { View } from "../../diagnostics/causes.ts";
import { runnerFlags } from "../../diagnostics/fixes.ts";

/** Makes `enqueue` store a copy despite its dedup key. Unlike `replace`, it withdraws nothing. */
export const DESPITE_DEDUP = "--dedup-window 1ms";

/** Only a copy can be sent after these. */
export function isSent(status: string): boolean {
  return status === "delivered" || status === "acked";
}

/** @param list the `ls --export` that selects the messages */
export function resendCommand(
  list: string,
  view: Pick<View, "naming" | "configFlag">,
  hasDedupKey: boolean,
): string {
  const enqueue = commandIn("enqueue --batch -", { ...view.naming, flags: runnerFlags(view) });
  return `${list} | ${enqueue}${hasDedupKey ? ` ${DESPITE_DEDUP}` : ""}`;
}
