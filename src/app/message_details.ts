/** Describes one message, for `show` and the dashboard. */
import { errorLine } from "../core/error_line.ts";
import { relative } from "../core/format.ts";
import { indentJson, parseOrText } from "../core/json.ts";
import { escapeControls } from "../core/text.ts";
import { formatTime } from "../core/time.ts";
import type { View } from "../diagnostics/causes.ts";
import { explain, type Explained } from "../diagnostics/explain.ts";
import type { Found, Hold } from "../store/view.ts";
import type { StoredMessage } from "./message_ids.ts";
import { type Inspector, surroundingsOf } from "./surroundings.ts";

/** Returns why a message has its status, what happens next, and the commands that help. */
export async function explainMessage(
  { found, store, naming }: StoredMessage,
  inspector: Inspector,
): Promise<View & { readonly explained: Explained }> {
  const around = await surroundingsOf([found.row], store, naming, inspector);
  return { ...around, explained: explain(found.row, around) };
}

/** Returns the fields of a message that have a value. */
export function fieldsOf(
  row: Found["row"],
  hold: Hold | null,
  view: Pick<View, "now" | "zone">,
): readonly (readonly [label: string, value: string])[] {
  const at = (epochS: number): string =>
    `${formatTime(epochS, view.zone)}, ${relative(epochS, view.now)}`;
  const isOpen = row.status === "pending" || row.status === "delivering";
  const fields: Readonly<Record<string, string | null>> = {
    kind: row.kind,
    to: row.deliver_to,
    attempt: `${row.attempt}/${row.max_attempts}`,
    "on hold": hold === null ? null : holdText(hold, at),
    // The attempt shows every line.
    "last error": row.last_error?.includes("\n") ? errorLine(row.last_error) : row.last_error,
    created: at(row.created_at),
    updated: at(row.updated_at),
    [row.status === "delivering" ? "lease ends" : "due"]: isOpen ? at(row.next_attempt_at) : null,
    expires: row.expires_at === null ? null : at(row.expires_at),
    "dedup key": row.dedup_key,
    "ordering key": row.ordering_key,
    session: row.session_id,
    "schedule run": row.schedule_run_id,
    tenant: row.tenant_id,
    user: row.user_id,
    roles: row.user_roles,
    correlation: row.correlation_id,
    traceparent: row.traceparent ?? null,
    "ack token": row.ack_token,
    holder: row.holder,
  };
  return Object.entries(fields).flatMap(([label, value]) =>
    value === null ? [] : [[label, value] as const],
  );
}

function holdText(
  { created_at, ends_at, actor, note }: Hold,
  at: (epochS: number) => string,
): string {
  const end = ends_at === null ? "" : `, until ${at(ends_at)}`;
  return `since ${at(created_at)}${end}, by ${actor}${note === null ? "" : `: ${note}`}`;
}

/** Returns the envelope, indented. `--json` has the exact text. */
export function envelopeLines(payload: string): readonly string[] {
  const text = typeof parseOrText(payload) === "string" ? payload : indentJson(payload);
  return text.split("\n").map(escapeControls);
}
