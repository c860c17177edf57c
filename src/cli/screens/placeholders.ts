/** Lists what a command gets of its message. Help and the documentation print this list. */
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
  given("payload", null, "the whole message, one JSON object"),
  given("body", null, "its body alone"),
  given("text", null, "the text in its body, else the body"),
  given("deliver_to", "OUTBOX_DELIVER_TO", "the destination"),
  given("kind", "OUTBOX_KIND", "the kind"),
  given(
    "id",
    "OUTBOX_ID",
    "32 hex digits, the same at every attempt: a receiver knows a repetition",
  ),
  given("attempt", "OUTBOX_ATTEMPT", "1 for the first"),
  given(null, "OUTBOX_MAX_ATTEMPTS", "how many there may be"),
  given("ack_token", "OUTBOX_ACK_TOKEN", "what acknowledges it"),
  given("dedup_key", "OUTBOX_DEDUP_KEY", "its dedup key"),
  given(null, "OUTBOX_ORDERING_KEY", "its ordering key"),
  given("correlation_id", "OUTBOX_CORRELATION_ID", "what it is a part of, across programs"),
  given(null, "OUTBOX_TENANT_ID", "for which tenant it is sent"),
  given(null, "OUTBOX_USER_ID", "for which user"),
  given(null, "OUTBOX_USER_ROLES", "the roles of that user"),
  given(
    null,
    "OUTBOX_DB",
    "its database, without a password: an outbox within the command uses it too",
  ),
  given(null, "OUTBOX_CONFIG", "the path of the settings file"),
];
