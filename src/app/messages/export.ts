/** Turns stored messages back into the lines of a batch. */
import { DEFAULT_MAX_ATTEMPTS } from "../../core/backoff.ts";
import type { Dispatch } from "../../core/dispatch.ts";
import { rawBody } from "../../core/envelope.ts";
import { PENDING_FILTERS } from "../../core/filters.ts";
import { jsonText } from "../../core/format.ts";
import { compactJson, parseOrText } from "../../core/json.ts";
import { shortReason } from "../../core/lifecycle.ts";
import { alertStateOf } from "../../core/overdue_alert.ts";
import type { EnqueueRequest } from "../../core/request.ts";
import { RUNNER_KEY } from "../../core/stored_text.ts";
import { isWithdrawn } from "../../store/operations.ts";
import type { OriginalRequestFields } from "../../store/search/search.ts";
import { isLostWithKey } from "../../store/superseded.ts";
import {
  type Listing,
  type ListOptions,
  type ListSource,
  mergeLists,
  streamMessages,
} from "./messages.ts";

/**
 * A withdrawn message was cancelled or replaced. A superseded one was lost, and is outdated. An
 * overdue one is past its expiry, and pending only because no runner has ended it yet. An armed
 * one is the overdue alert of a job.
 */
type SkipReason = "withdrawn" | "superseded" | "overdue" | "armed";

export interface Exported extends Listing {
  /** The fields of the line, besides the body. */
  readonly request: EnqueueRequest;
  /** One JSON object, without a line break. */
  readonly line: string;
  /** Why no copy of it may be sent; null if it is exported. */
  readonly skipped: SkipReason | null;
}

/** The part of a source that is exported, by `seq`. */
interface Range {
  readonly first: number;
  readonly last: number;
  /** The most messages; 0 means all. */
  readonly limit: number;
}

/** Yields the messages that `streamMessages` would list, but always the oldest first. */
export async function* exportMessages(
  sources: readonly ListSource[],
  options: ListOptions,
): AsyncGenerator<Exported> {
  const lists = [];
  for (const [source, range] of await rangesOf(sources, options))
    lists.push(exportRange(source, range, options));
  yield* mergeLists(lists, { oldestFirst: true });
}

/**
 * Fixes the range of each source before the first line is exported. Otherwise an export that is
 * piped into `enqueue` could go on to export its own copies.
 */
async function rangesOf(
  sources: readonly ListSource[],
  options: ListOptions,
): Promise<Map<ListSource, Range>> {
  const ranges = new Map<ListSource, Range>();
  if (options.limit === 0 && options.after === null) {
    for (const source of sources)
      ranges.set(source, { first: 1, last: await (await source.store.searcher()).top(), limit: 0 });
    return ranges;
  }

  for await (const chunk of streamMessages(sources, options))
    for (const { row, naming } of chunk)
      for (const source of sources.filter((each) => each.naming === naming)) {
        const { first = row.seq, last = row.seq, limit = 0 } = ranges.get(source) ?? {};
        const ends = { first: Math.min(first, row.seq), last: Math.max(last, row.seq) };
        ranges.set(source, { ...ends, limit: limit + 1 });
      }
  return ranges;
}

async function* exportRange(
  source: ListSource,
  { first, last, limit }: Range,
  { selection }: ListOptions,
): AsyncGenerator<Exported, undefined> {
  const searcher = await source.store.searcher();
  const { status = [], reason = [] } = selection;
  const asked = new Set([...status, ...reason]);

  // `--status expired` also asks for overdue messages. With a limit, the list's own rows count.
  const addsOverdue = asked.has("expired") && !asked.has("pending") && limit === 0;
  const searched = addsOverdue
    ? { ...selection, status: [...status, "pending" as const] }
    : selection;
  const page = { selection: searched, limit, oldestFirst: true, after: { seq: first - 1 } };

  for await (const chunk of streamMessages([source], page)) {
    const now = await source.store.now();
    const listings = new Map(chunk.map((listing) => [listing.row.seq, listing]));
    const lost = chunk.flatMap(({ row }) => (isLostWithKey(row) ? row.seq : []));
    const superseded = await searcher.superseded(lost);

    const isUnwanted = ({ row }: Listing): boolean =>
      addsOverdue && row.status === "pending" && !isOverdue(row, now);
    const wanted = chunk.filter((each) => !isUnwanted(each)).map(({ row }) => row.seq);

    for await (const original of searcher.originals(wanted.filter((seq) => seq <= last))) {
      const listing = listings.get(original.seq);
      if (listing === undefined) continue;
      const request = requestOf(listing.row, original, now);
      const isNamed = source.only !== undefined;
      const skipped = isNamed
        ? null
        : skipReasonOf(listing.row, original, { asked, superseded, now });
      yield { ...listing, request, line: lineOf(request, original), skipped };
    }
    if (chunk.some(({ row }) => row.seq > last)) return;
  }
}

function isOverdue({ status, expires_at }: Listing["row"], now: number): boolean {
  return status === "pending" && expires_at !== null && expires_at <= now;
}

interface SkipContext {
  /** The statuses and reasons that the filter names. */
  readonly asked: ReadonlySet<string>;
  /** The `seq` of each superseded message. */
  readonly superseded: ReadonlySet<number>;
  readonly now: number;
}

function skipReasonOf(
  row: Listing["row"],
  original: OriginalRequestFields,
  { asked, superseded, now }: SkipContext,
): SkipReason | null {
  if (isOverdue(row, now)) return asked.has("expired") ? null : "overdue";

  // The reason of a running message shows its withdrawal only when the attempt has ended.
  if (row.status === "delivering" && original.replaced_by !== null) return "withdrawn";

  const reason = shortReason(row.reason_code);
  if (isWithdrawn(reason) && !asked.has(reason)) return "withdrawn";

  // No run of the job would replace a copy of its alert, which would call a healthy job overdue.
  const alertState = alertStateOf(row, now);
  if (alertState !== null) return alertState === "armed" ? "armed" : "superseded";

  if (isWithdrawn(reason)) return null;
  return superseded.has(row.seq) ? "superseded" : null;
}

function requestOf(
  row: Listing["row"],
  original: OriginalRequestFields,
  now: number,
): EnqueueRequest {
  // After an attempt, the due time is that of a backoff or a lease, which nobody asked for.
  const isScheduled = PENDING_FILTERS.scheduled.some((it) => it === shortReason(row.reason_code));
  const ifAhead = (time: number | null): number | null => ((time ?? 0) > now ? time : null);

  return {
    kind: row.kind,
    deliver_to: row.deliver_to,
    // A released key is left out. If a newer message has taken it, importing both lines would drop
    // the newer message as a duplicate of the older.
    dedup_key: [0, RUNNER_KEY].includes(original.dedup_released) ? row.dedup_key : null,
    ordering_key: row.ordering_key,
    ack_required: row.ack_required === 0 ? null : true,
    ...limitOf(row, original),
    not_before: isScheduled ? ifAhead(row.next_attempt_at) : null,
    expires_at: ifAhead(row.expires_at),
    session_id: row.session_id,
    schedule_run_id: row.schedule_run_id,
    emitter_role: emitterRoleOf(original),
    tenant_id: row.tenant_id,
    user_id: row.user_id,
    user_roles: row.user_roles,
    correlation_id: row.correlation_id,
    traceparent: original.traceparent,
  };
}

/** A default limit that no route has raised is left out, so that an import gets the default too. */
function limitOf(
  { max_attempts }: Pick<Dispatch, "max_attempts">,
  { retry_limit, limit_is_default }: OriginalRequestFields,
): Pick<EnqueueRequest, "max_attempts" | "retry_limit"> {
  if (limit_is_default === 1 && max_attempts === DEFAULT_MAX_ATTEMPTS) return {};
  return { max_attempts, retry_limit: retry_limit === "count" ? null : (retry_limit ?? "unknown") };
}

/** The role has no column. It precedes the body in the envelope, so the first match is right. */
function emitterRoleOf({ payload }: Pick<Dispatch, "payload">): string | null {
  const text = /"emitter_role": ?(null|"(?:[^"\\]|\\.)*")/.exec(payload)?.[1];
  const role = parseOrText(text ?? "null");
  return typeof role === "string" ? role : null;
}

function lineOf(request: EnqueueRequest, { payload }: OriginalRequestFields): string {
  const fields = jsonText(JSON.stringify(request, (_, value: unknown) => value ?? undefined));
  const body = rawBody(payload) ?? "{}";
  return `${fields.slice(0, -1)},"body":${/[\r\n]/.test(body) ? compactJson(body) : body}}`;
}
