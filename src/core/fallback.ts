/** Makes the copy that reaches the user another way when a message is late or dead-lettered. */
import type { Dispatch } from "./dispatch.ts";
import { rawBody, titleOf } from "./envelope.ts";
import { members, parseOrText } from "./json.ts";
import { type AttemptLimit, type CheckedRequest, checkRequest, DEFAULT_LIMITS } from "./request.ts";
import { isLimit, REVIVAL_KIND } from "./revival.ts";
import { COPY_KEY_LENGTH, FALLBACK_OF, occurrenceOf } from "./stored_text.ts";

export interface Fallback extends AttemptLimit {
  /** The kind of the copy, which selects its route. */
  readonly kind: string;
  /** Null keeps the destination of the original. */
  readonly to: string | null;
  readonly afterS: number;
  /** Whether both kinds use the same command or URL, so that only `to` tells receivers apart. */
  readonly sharesTransport: boolean;
  /** Whether the route of the copy sends `{title}`. Other routes get the body unchanged. */
  readonly sendsTitle?: boolean;
}

/**
 * The copy keeps the body, origin, schedule and expiry. It has no ordering key, or it would wait
 * behind its original.
 * @returns null if the copy would reach the same receiver
 */
export function copyOf(original: Dispatch, fallback: Fallback): CheckedRequest | null {
  const to = fallback.to ?? original.deliver_to;
  if (fallback.sharesTransport && to === original.deliver_to) return null;

  const { expires_at, correlation_id, tenant_id, user_id, user_roles, traceparent } = original;
  const body = bodyFor(to, original);
  return {
    ...checkRequest(
      {
        kind: fallback.kind,
        deliver_to: fallback.to ?? fallback.kind,
        dedup_key: FALLBACK_OF + original.id,
      },
      { ...DEFAULT_LIMITS, ...fallback },
    ),
    // Stored values are not checked again: an earlier release may have had other limits.
    deliver_to: to,
    body: fallback.sendsTitle === true ? titled(body, original.kind) : body,
    expires_at,
    correlation_id,
    tenant_id,
    user_id,
    user_roles,
    ...(occurrenceOf(original) !== null && { schedule_run_id: original.schedule_run_id }),
    ...(traceparent != null && { traceparent }),
  };
}

/**
 * Returns the body of the copy. The `limit` field of a revival ping describes the ping's own seat,
 * so it is removed from a copy for another destination.
 */
function bodyFor(to: string, original: Dispatch): string {
  const body = rawBody(original.payload);
  if (body?.startsWith("{") !== true) return "{}";
  if (original.kind !== REVIVAL_KIND || to === original.deliver_to) return body;
  const { limit, ...rest }: { limit?: unknown } = Object(parseOrText(body));
  return isLimit(limit) ? JSON.stringify(rest) : body;
}

/**
 * Adds the title to a body that has none. Otherwise `{title}` would be the kind of the copy, such
 * as `sms`, which says only how it is sent.
 */
function titled(body: string, title: string): string {
  const fields = members(body);
  const own = fields.findLast(({ name }) => name === "title")?.value ?? "null";
  const isBlank = own === "null" || (own.startsWith('"') && titleOf(body) === null);
  if (!isBlank) return body;
  const others = fields
    .filter(({ name }) => name !== "title")
    .map(({ name, value }) => `${JSON.stringify(name)}:${value},`);
  return `{${others.join("")}"title":${JSON.stringify(title)}}`;
}

/** Returns the ID of the message that this one is the fallback copy of; null if it is no copy. */
export function originalOf({ dedup_key: key }: Pick<Dispatch, "dedup_key">): string | null {
  return key?.length === COPY_KEY_LENGTH && key.startsWith(FALLBACK_OF)
    ? key.slice(FALLBACK_OF.length)
    : null;
}
