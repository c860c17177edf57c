/** Describes one message, for `show` and the dashboard. */
import { errorLine } from "../../core/error_line.ts";
import { relative } from "../../core/format.ts";
import { indentJson, parseOrText } from "../../core/json.ts";
import { commandFor, refOf } from "../../core/ref.ts";
import { occurrenceOf } from "../../core/stored_text.ts";
import { escapeControls } from "../../core/text.ts";
import { formatTime } from "../../core/time.ts";
import type { View } from "../../diagnostics/causes.ts";
import { explain, type MessageExplanation } from "../../diagnostics/explain.ts";
import { inShell } from "../../diagnostics/fixes.ts";
import type { MessageWithHistory, Hold } from "../../store/view.ts";
import type { LocatedMessage } from "./message_ids.ts";
import { isSent, resendCommand } from "./resend.ts";
import { type Inspector, surroundingsOf } from "../status/surroundings.ts";

/** Returns why a message has its status, what happens next, and the commands that help. */
export async function explainMessage(
  { found, store, naming }: LocatedMessage,
  inspector: Inspector,
): Promise<View & { readonly explained: MessageExplanation }> {
  const { row } = found;
  const explainContext = await surroundingsOf([row], store, naming, inspector);
  const explained = explain(row, explainContext);
  if (!isSent(row.status)) return { ...explainContext, explained };
  const list = commandFor("ls --export", row.seq, naming);
  const resend = inShell("Send again", resendCommand(list, explainContext, row.dedup_key !== null));
  return { ...explainContext, explained: { ...explained, fixes: [resend] } };
}

interface Field {
  readonly label: string;
  readonly value: string;
  /** The filter of `ls` that finds messages with the same value. */
  readonly filter?: string | undefined;
  /** Whether the value begins with a time. */
  readonly isTime?: boolean;
  /** The message that the value names. */
  readonly ref?: string;
}

/** Returns the fields of a message that have a value. */
export function fieldsOf(
  found: MessageWithHistory,
  view: Pick<View, "now" | "zone" | "naming">,
): readonly Field[] {
  const { row, hold } = found;
  const at = (epochS: number): string =>
    `${formatTime(epochS, view.zone)}, ${relative(epochS, view.now)}`;
  const occurrence = occurrenceOf(row);
  const isOpen = row.status === "pending" || row.status === "delivering";

  const text = (label: string, value: string | null, filter?: string): Field[] =>
    value === null ? [] : [{ label, value, filter }];
  const time = (label: string, epochS: number | null): Field[] =>
    epochS === null ? [] : [{ label, value: at(epochS), isTime: true }];

  return [
    text("kind", row.kind, "kind"),
    text("to", row.deliver_to, "to"),
    text("attempt", `${row.attempt}/${row.max_attempts}`),
    text("on hold", hold === null ? null : holdText(hold, at)),
    // One line is enough here, because the list of attempts shows the whole error.
    text("last error", row.last_error?.includes("\n") ? errorLine(row.last_error) : row.last_error),
    text("progress", found.sequel.progress?.value ?? null),
    time("progress at", found.sequel.progress?.at ?? null),
    text("no result", found.sequel.result_error),
    time("created", row.created_at),
    time("updated", row.updated_at),
    time(row.status === "delivering" ? "lease ends" : "due", isOpen ? row.next_attempt_at : null),
    time("expires", row.expires_at),
    linksOf(found, view),
    text("dedup key", row.dedup_key, "dedup-key"),
    text("ordering key", row.ordering_key, "ordering-key"),
    text("session", row.session_id),
    occurrence === null
      ? text("schedule run", row.schedule_run_id)
      : [...text("schedule", occurrence.schedule), ...time("scheduled", occurrence.scheduled_at)],
    text("tenant", row.tenant_id, "tenant-id"),
    text("user", row.user_id, "user-id"),
    text("roles", row.user_roles),
    text("correlation", row.correlation_id, "correlation-id"),
    text("traceparent", row.traceparent ?? null),
    text("ack token", row.ack_token),
    text("holder", row.holder),
  ].flat();
}

/** Names a message's fallback copy, or the original of a copy. */
export function linksOf(
  { copy, original }: MessageWithHistory,
  { naming }: Pick<View, "naming">,
): Field[] {
  const links = [
    ["fallback", copy],
    ["fallback of", original],
  ] as const;
  return links.flatMap<Field>(([label, link]) => {
    if (link === undefined) return [];
    if (link.seq === null) return { label, value: `${link.id} (deleted or moved)` };
    const ref = refOf(link.seq, naming);
    return { label, value: `message ${ref}`, ref };
  });
}

function holdText(
  { created_at, ends_at, actor, note }: Hold,
  at: (epochS: number) => string,
): string {
  const end = ends_at === null ? "" : `, until ${at(ends_at)}`;
  return `since ${at(created_at)}${end}, by ${actor}${note === null ? "" : `: ${note}`}`;
}

/** Returns a body or an envelope, indented. `--json` has the exact text. */
export function indentedLines(json: string): readonly string[] {
  const text = typeof parseOrText(json) === "string" ? json : indentJson(json);
  return text.split("\n").map(escapeControls);
}
