/** The placeholders and variables that a delivery command receives, for the help and the docs. */
import type { Placeholder } from "../../core/template.ts";

export interface Given {
  /** Null if there is no placeholder for it. */
  readonly placeholder: Placeholder | null;
  /** Null if it is in no variable. */
  readonly variable: string | null;
  /** A few words, without a full stop. */
  readonly about: string;
}

function given(placeholder: Placeholder | null, variable: string | null, about: string): Given {
  return { placeholder, variable, about };
}

export const GIVEN: readonly Given[] = [
  given("payload", null, "The full envelope, as JSON"),
  given("body", null, "The message body, as JSON"),
  given(
    "text",
    null,
    "The body's text field, or the body if it has none; the title if it is blank",
  ),
  given("title", null, "The body's title field on one line, or the kind if it has none"),
  given(
    "slack_summary",
    null,
    "The title and the start of the text on one line, escaped for Slack",
  ),
  given("deliver_to", "OUTBOX_DELIVER_TO", "Destination"),
  given("kind", "OUTBOX_KIND", "Message kind"),
  given(
    "id",
    "OUTBOX_ID",
    "Message ID (32 hex digits); stable across attempts, so usable as an idempotency key",
  ),
  given("attempt", "OUTBOX_ATTEMPT", "Attempt number, starting at 1"),
  given(null, "OUTBOX_MAX_ATTEMPTS", "Maximum number of attempts"),
  given("created_at", "OUTBOX_CREATED_AT", "When the message was enqueued (ISO 8601, UTC)"),
  given("schedule", "OUTBOX_SCHEDULE", "Name of the schedule that enqueued the message"),
  given(
    "scheduled_at",
    "OUTBOX_SCHEDULED_AT",
    "The scheduled time that it stands for (ISO 8601, UTC)",
  ),
  given("ack_token", "OUTBOX_ACK_TOKEN", "Token for `outbox ack`"),
  given("dedup_key", "OUTBOX_DEDUP_KEY", "Dedup key"),
  given(null, "OUTBOX_ORDERING_KEY", "Ordering key"),
  given("correlation_id", "OUTBOX_CORRELATION_ID", "Correlation ID"),
  given(null, "OUTBOX_TENANT_ID", "Tenant ID"),
  given(null, "OUTBOX_USER_ID", "User ID"),
  given(null, "OUTBOX_USER_ROLES", "User roles"),
  given(null, "OUTBOX_ORIGIN", "Tenant, user and roles as JSON; used by nested outbox commands"),
  given(null, "TRACEPARENT", "W3C trace context of the producer"),
  given(
    null,
    "OUTBOX_DB",
    "Database path or connection URL, without the password; used by nested outbox commands",
  ),
  given(null, "OUTBOX_CONFIG", "Path of the settings file"),
];
