/** One message as a line of a list. */
import type { OpenSource } from "../../app/database/open.ts";
import { shownError } from "../../app/messages/secrets.ts";
import { refOf } from "../../core/ref.ts";
import { escapeControls } from "../../core/text.ts";
import type { Summary } from "../../diagnostics/explain.ts";
import type { Listed } from "../../store/view.ts";
import type { ShownMessageRow } from "../shapes.ts";

export function rowOf(
  row: Listed,
  summary: Summary,
  { naming, aheadS }: OpenSource,
): ShownMessageRow {
  return {
    ref: refOf(row.seq, naming),
    status: summary.status,
    tone: summary.tone,
    kind: escapeControls(row.kind),
    to: escapeControls(row.deliver_to),
    attempt: row.attempt,
    maxAttempts: row.max_attempts,
    createdAt: row.created_at - aheadS,
    updatedAt: row.updated_at - aheadS,
    brief: escapeControls(summary.brief),
    said: shownError(summary.errorOrNote, row.id),
    undated: escapeControls(summary.undated),
  };
}
