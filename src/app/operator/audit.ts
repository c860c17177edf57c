/** Reads the audit log: who retried, cancelled, purged, moved, held or resumed. */
import type { MessageRef } from "../../core/dispatch.ts";
import { shortened } from "../../core/format.ts";
import { commandIn, type Naming, refOf } from "../../core/ref.ts";
import { formatTime } from "../../core/time.ts";
import { auditText, sweptMessages } from "../../diagnostics/audit_text.ts";
import type { Audited } from "../../store/search/search.ts";
import type { Store } from "../../store/store.ts";
import type { Context } from "../context.ts";
import { type FlagFilter, selectionIn } from "../messages/filters.ts";
import type { MessageId } from "../messages/message_ids.ts";
import type { OpenSource } from "../database/open.ts";
import { personOf } from "../status/surroundings.ts";

export interface AuditLine {
  readonly event: Audited;
  readonly source: OpenSource;
  /** The number of the message, as commands accept it. Null if it is not known. */
  readonly ref: string | null;
  readonly text: string;
}

export interface AuditOptions {
  /** The message may have been purged or moved. Null lists all entries. */
  readonly message: MessageRef | null;
  readonly filter: Pick<FlagFilter, "since" | "ago">;
  /** 0 means all. */
  readonly limit: number;
}

/** Returns the entries of all sources, newest first. */
export async function listAudit(
  sources: readonly OpenSource[],
  { message, filter, limit }: AuditOptions,
): Promise<readonly AuditLine[]> {
  const lists: AuditLine[][] = [];
  for (const source of sources) {
    const id = message === null ? null : await idOf(source.store, message);
    if (message !== null && id === null) continue;
    const { since = null } = selectionIn(filter, source.aheadS);
    const events = await (await source.store.searcher()).audit({ id, since, limit });
    lists.push(events.map((event) => ({ event, source, ...described(event, source.naming) })));
  }

  const timeOf = ({ event, source }: AuditLine): number => event.created_at - source.aheadS;
  // A single log keeps its order, even if the clock was set back.
  const lines = lists.flat();
  if (lists.length > 1) lines.sort((one, other) => timeOf(other) - timeOf(one));
  return lines.slice(0, limit || undefined);
}

/** Says that a message was not found, and what the audit log knows about that. */
export async function notFoundText(
  { text, ref, store, naming, sources }: MessageId,
  { zone }: Pick<Context, "zone">,
): Promise<string> {
  const notFound = `message ${shortened(text)} not found`;
  if (ref === null) return notFound;

  const places = sources.length > 0 ? sources : [{ store, naming }];
  const page = { id: null, since: null, limit: 1 };
  let hint = "";
  for (const place of places) {
    const searcher = await place.store.searcher();
    const id = await idOf(place.store, ref);
    const [last] = id === null ? [] : await searcher.audit({ ...page, id });
    if (last?.action === "dispatch.purge" || last?.action === "dispatch.move") {
      const what = described(last, place.naming).text;
      return `${notFound}: ${personOf(last.actor)} ${what} at ${formatTime(last.created_at, zone)}`;
    }

    if (hint === "" && (await searcher.audit({ ...page, isBulkDeletion: true })).length > 0)
      hint = `; it may have been purged: ${commandIn("audit", place.naming)}`;
  }
  return notFound + hint;
}

/** How many of the latest deletions `hasRetentionDeleted` reads. Most days add one at most. */
const RECENT_DELETIONS = 50;

/**
 * Whether the audit log shows that retention has deleted messages. The settings cannot tell,
 * because another runner or an earlier setting may have done so. Deletions before the filter's
 * `since` do not count, because their messages were older still.
 */
export async function hasRetentionDeleted(
  sources: readonly OpenSource[],
  filter: FlagFilter,
): Promise<boolean> {
  for (const { store, aheadS } of sources) {
    const { since = null } = selectionIn(filter, aheadS);
    const page = { id: null, since, limit: RECENT_DELETIONS, isBulkDeletion: true };
    const searcher = await store.searcher();
    // The answer is only for a hint, so a role that cannot read the log gets no error.
    const deletions = await searcher.audit(page).catch(() => []);
    if (deletions.some((event) => sweptMessages(event) > 0)) return true;
  }
  return false;
}

function described(event: Audited, naming: Naming): Pick<AuditLine, "ref" | "text"> {
  const ref = event.seq === null ? null : refOf(event.seq, naming);
  return { ref, text: auditText(event, ref ?? event.target_id ?? undefined) };
}

async function idOf(store: Store, ref: MessageRef): Promise<string | null> {
  if ("id" in ref) return ref.id;
  const searcher = await store.searcher();
  return (await searcher.listed([ref.seq]))[0]?.id ?? searcher.deletedId(ref.seq);
}
