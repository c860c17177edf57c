/**
 * Formats dispatches as JSON. The keys are column names. Columns with JSON are nested, except the
 * payload: it stays text, so that no byte of it changes.
 */
import type { AdminEvent, Transition } from "../../core/dispatch.ts";
import type { Situation } from "../../diagnostics/explain.ts";
import { type Naming, refOf } from "../../core/ref.ts";
import type { Found, Listed } from "../../store/view.ts";

/** `ref` is the ID that commands accept. The column `source` says who moved the dispatch last. */
export function listedJson(row: Listed & Situation, naming: Naming): object {
  return { ...row, metadata: nested(row.metadata), ref: refOf(row.seq, naming) };
}

export function dispatchJson({ row, history, audit }: Found, naming: Naming): object {
  return {
    ...listedJson(row, naming),
    history: history.map(transitionJson),
    audit: audit.map(auditJson),
  };
}

function transitionJson(transition: Transition): object {
  return {
    ...transition,
    evidence_refs: nested(transition.evidence_refs),
    metadata: nested(transition.metadata),
  };
}

function auditJson(event: AdminEvent): object {
  return { ...event, details: nested(event.details) };
}

/**
 * Parses JSON. Invalid JSON stays text: it can occur if a program removed the checks from the
 * database.
 */
export function nested(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}
