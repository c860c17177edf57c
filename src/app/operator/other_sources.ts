/**
 * What a change owes to the other sources. A hold or its end covers all of them. A cancel or an
 * erasure changes one, because two applications may use one ID for different people, but it is not
 * complete while another source may have matches.
 */
import { isErasure } from "../../store/batches.ts";
import type { Operation } from "./operations.ts";

/** Whether a change by filter is meant to leave no match behind, unlike a retry or a cleanup. */
export function mustLeaveNoMatch(operation: Operation): boolean {
  if (!("filter" in operation)) return false;
  return operation.verb === "cancel" || (operation.verb === "purge" && isErasure(operation.filter));
}

/** The reason to give if `knowsSources` is false. */
export const HIDDEN_SOURCES =
  "a mistake in the settings may hide other sources; fix it, and repeat this";
