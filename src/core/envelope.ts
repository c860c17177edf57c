/**
 * Writes and reads the envelope, the JSON document that the command gets
 * (docs/internals/decisions.md#envelope). It is written once, at enqueue.
 */
import { parseOrText, stringEnd } from "./json.ts";
import type { CheckedRequest } from "./request.ts";
import { bytesOf } from "./text.ts";

/** Existing receivers use this name to choose the class that they parse the envelope into. */
const LION_CLASS = "lionagi.session.signal.DispatchSignal";

export interface EnvelopeParts {
  readonly signalId: string;
  /** Epoch seconds, rounded to milliseconds like the column `created_at`. */
  readonly createdAt: number;
  readonly emitterRole: string | null;
  readonly dispatchId: string;
  readonly kind: string;
  readonly deliverTo: string;
  readonly ackToken: string | null;
  /** The checked text of a JSON object. The envelope holds it unchanged. */
  readonly body: string;
}

/**
 * Writes the envelope. `body` is the last member, so that `hasBody` can compare it without a
 * parser.
 */
export function envelope(parts: EnvelopeParts): string {
  const head = JSON.stringify({
    id: parts.signalId,
    created_at: parts.createdAt,
    metadata: { lion_class: LION_CLASS },
    data: null,
    emitter_role: parts.emitterRole,
    schema_version: 1,
    dispatch_id: parts.dispatchId,
    kind: parts.kind,
    deliver_to: parts.deliverTo,
    attempt: 0, // the live number is in OUTBOX_ATTEMPT (docs/internals/decisions.md#envelope)
    ack_token: parts.ackToken,
  });
  return `${head.slice(0, -1)},"body":${parts.body}}`;
}

/**
 * Returns the length in bytes that the envelope of a request will have. Ids, tokens and times have
 * a fixed length, so samples stand in for them.
 */
export function envelopeBytes(request: CheckedRequest): number {
  const hex = "0".repeat(32);
  const sample = envelope({
    signalId: `${hex}----`,
    createdAt: 1_767_225_600.123,
    emitterRole: request.emitter_role,
    dispatchId: hex,
    kind: request.kind,
    deliverTo: request.deliver_to,
    ackToken: request.ack_required ? hex : null,
    body: request.body,
  });
  return bytesOf(sample);
}

/**
 * Whether an envelope has exactly this body. Comparing the end of the text is exact, because `body`
 * is the last member. After a nested `"body"` more brackets follow, and within a string its quotes
 * are escaped.
 */
export function hasBody(payload: string, body: string): boolean {
  return payload.endsWith(`"body":${body}}`);
}

/**
 * Returns the exact text of the member `body`, or null if the envelope has none. It uses no JSON
 * parser, so numbers, key order and repeated keys stay as they were written. If `body` is repeated,
 * the last one counts, as in every JSON parser.
 * @example rawBody('{"kind":"k","body":{"n":9007199254740993}}') === '{"n":9007199254740993}'
 */
export function rawBody(payload: string): string | null {
  let body: string | null = null;
  let depth = 0;
  let key = "";
  let string = "";
  let valueAt = 0;

  for (let at = 0; at < payload.length; at += 1) {
    switch (payload.charAt(at)) {
      case '"': {
        const end = stringEnd(payload, at);
        // Only a string at depth 1 can be a key of the envelope. Long strings in the body are
        // skipped without a copy.
        if (depth === 1) string = payload.slice(at, end);
        at = end - 1;
        break;
      }
      case ":":
        if (depth === 1) {
          key = string;
          valueAt = at + 1;
        }
        break;
      case "{":
      case "[":
        depth += 1;
        break;
      case "}":
      case "]":
      case ",":
        if (depth === 1 && key === '"body"') body = payload.slice(valueAt, at).trim();
        if (depth === 1) key = "";
        if (payload[at] !== ",") depth -= 1;
        break;
      default:
    }
  }

  return body;
}

/** Adds the parsed body to a row. It is null if another program has stored an invalid envelope. */
export function withBody<Row extends { readonly payload: string }>(
  row: Row,
): Row & { readonly body: unknown } {
  const { body = null } = Object(parseOrText(row.payload)) as { body?: unknown };
  return { ...row, body };
}

/**
 * Returns the value of `{text}`: the member `text` of the body if that is a string, else the whole
 * body.
 */
export function textOf(body: string): string {
  // A row that did not come through `enqueue` may have a body that is not JSON. The command gets
  // such a body unchanged.
  const { text } = Object(parseOrText(body)) as { text?: unknown };
  return typeof text === "string" ? text : body;
}

/** Returns the member `title` of the body on one line, or null if that is blank or no string. */
export function titleOf(body: string): string | null {
  const { title } = Object(parseOrText(body)) as { title?: unknown };
  return (typeof title === "string" && title.replace(/\p{Cc}+/gu, " ").trim()) || null;
}

/** Returns the body that `--text` and `--title` make. An empty title is left out. */
export function textBody(text: string, title = ""): string {
  return JSON.stringify(title === "" ? { text } : { text, title });
}
