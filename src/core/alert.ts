/**
 * Makes the alerts that report lost messages. `fault_alert.ts` makes the one for a faulty route,
 * and `agents/alerts.ts` those for agents.
 */
import { shownDestination } from "./destination.ts";
import type { Dispatch } from "./dispatch.ts";
import { rawBody, titleOf } from "./envelope.ts";
import { deadLetterReason, shortReason } from "./lifecycle.ts";
import type { MessageOrigin } from "./origin.ts";
import { commandFor, commandIn, type Naming, refOf } from "./ref.ts";
import { type AttemptLimit, type CheckedRequest, checkRequest, DEFAULT_LIMITS } from "./request.ts";
import { REVIVAL_KIND } from "./revival.ts";
import { isJobKey } from "./stored_text.ts";
import { firstLine } from "./text.ts";

/** The kind of these messages. It selects their route. */
export const ALERT_KIND = "dead_letter";

/**
 * The correlation ID of an alert that has a tenant or user. A fallback copy of the alert gets
 * another kind, but keeps this ID. A producer may use the same ID, so it does not identify an alert
 * by itself.
 */
export const ALERT_CORRELATION_ID = "outbox:alert";

/** The final statuses that can cause an alert. */
export const ALERT_EVENTS = ["dead_letter", "expired"] as const;
export type AlertEvent = (typeof ALERT_EVENTS)[number];

export interface AlertOptions extends AttemptLimit {
  /** The destination of alerts. */
  readonly to: string;
  /** Only dead letters by default. */
  readonly on?: readonly AlertEvent[];
  /** How to name the messages of this database to people. */
  readonly naming: Naming;
}

/** What an alert needs to know of the message that was dead-lettered or expired. */
export type AlertSubject = Pick<
  Dispatch,
  "seq" | "id" | "kind" | "deliver_to" | "attempt" | "reason_code" | "last_error"
> &
  Partial<Pick<Dispatch, "tenant_id" | "user_id" | "dedup_key" | "payload">>;

const HOUR_S = 3_600;

/**
 * How far the list of an hour's losses reaches beyond that hour. A loss and its alert read the
 * clock separately, so they can fall on different sides of the full hour.
 */
const LIST_MARGIN_S = 60;

/** How many characters of a lost message's title an alert quotes. */
const TITLE_LIMIT = 200;

/** Returns null for other endings, such as a cancelled or replaced message. */
export function alertEventOf({ reason_code: reason }: AlertSubject): AlertEvent | null {
  if (reason === "dispatch.expired.deadline") return "expired";
  return reason.startsWith("dispatch.dead_letter.") ? "dead_letter" : null;
}

/** Whether the expiry of this message needs attention: it is a revival ping, or it was tried. */
export function isMissed(row: Pick<Dispatch, "kind" | "attempt" | "last_error">): boolean {
  return row.kind === REVIVAL_KIND || row.attempt > 0 || row.last_error !== null;
}

/**
 * Whether the settings ask for an alert about this ending. Alerts never cause alerts. For an expiry
 * that is not `isMissed`, the store also checks the circumstances that keep it quiet.
 */
export function isAlerted(ended: AlertSubject, { on = ["dead_letter"] }: AlertOptions): boolean {
  const event = alertEventOf(ended);
  if (event === null || ended.kind === ALERT_KIND) return false;
  return on.includes(event);
}

/** Returns the origin for an alert about this message; null if it has no tenant or user. */
export function ownerOf({
  tenant_id = null,
  user_id = null,
}: AlertSubject): Partial<MessageOrigin> | null {
  return (tenant_id ?? user_id) === null
    ? null
    : { tenant_id, user_id, correlation_id: ALERT_CORRELATION_ID };
}

/**
 * Makes both alerts of the hour in which a message ended. `first` is due at once and reports this
 * message. `more` is due when the hour is over and says that others followed. The caller enqueues
 * `more` only if `first` exists already. Both have dedup keys of the hour, so an hour has two
 * alerts at most. Expiries have their own two, so that they cannot hide a dead letter.
 *
 * `first` quotes the message and has its owner, so that an erasure finds it. `more` stands for the
 * messages of every owner, so it has none, and quotes nothing that an erasure would have to delete.
 * @param now epoch seconds
 */
export function alertsOf(
  dead: AlertSubject,
  now: number,
  { to, maxAttempts, retryLimit, naming }: AlertOptions,
): { readonly first: CheckedRequest; readonly more: CheckedRequest } {
  const hour = Math.floor(now / HOUR_S) * HOUR_S;
  const ref = refOf(dead.seq, naming);
  const reason = shortReason(dead.reason_code);
  const owner = ownerOf(dead);
  const quoted = {
    deliver_to: dead.deliver_to.toWellFormed(),
    error: dead.last_error?.toWellFormed() ?? null,
  };

  const request = (
    { title, text }: Wording,
    key: string,
    { deliver_to, error }: typeof quoted,
  ): CheckedRequest =>
    checkRequest(
      {
        kind: ALERT_KIND,
        deliver_to: to,
        body: {
          title,
          text: text.toWellFormed(),
          ref,
          id: dead.id,
          kind: dead.kind.toWellFormed(),
          deliver_to,
          reason,
          error,
          attempts: dead.attempt,
        },
        dedup_key: key,
      },
      { ...DEFAULT_LIMITS, maxAttempts, retryLimit },
    );

  const both = (key: string, first: Wording, more: Wording): ReturnType<typeof alertsOf> => ({
    first: {
      ...request(first, key, quoted),
      ...owner,
    },
    more: {
      ...request(more, `${key}:more`, owner ? { deliver_to: "", error: null } : quoted),
      not_before: hour + HOUR_S,
    },
  });

  const kind = firstLine(dead.kind);
  const subject = quotedTitleOf(dead, to) ?? kind;
  const who = `Message ${ref} (${subject}) to ${firstLine(shownDestination(dead.deliver_to))}`;
  const startingWith = `starting with message ${ref} (${owner ? kind : subject})`;
  const details = commandFor("show", dead.seq, naming);
  // The second alert may be sent days late, and be read in another time zone.
  const when = `in the hour from ${isoTime(hour).slice(0, 16).replace("T", " ")} UTC`;

  if (alertEventOf(dead) === "expired") {
    const retry = `${commandFor("retry", dead.seq, naming)} --expires-in 1h`;
    const list = listCommand("expired", hour, naming);
    return both(
      `${ALERT_KIND}:expired:${hour}`,
      {
        title: "A message has expired",
        text: `${who} expired. Details: ${details}\nRetry: ${retry}`,
      },
      {
        title: "More messages have expired",
        text: `More messages were marked as expired ${when}, ${startingWith}. List them: ${list}`,
      },
    );
  }

  const all = listCommand("dead_letter", hour, naming);
  return both(
    `${ALERT_KIND}:${hour}`,
    {
      title: "A message was dead-lettered",
      text: `${who} was dead-lettered: ${deadLetterReason(reason)}. Details: ${details}`,
    },
    {
      title: "More messages were dead-lettered",
      text: `More messages were dead-lettered ${when}, ${startingWith}. List them: ${all}`,
    },
  );
}

/** Returns the command that lists the losses of the hour that begins at this time. */
function listCommand(status: AlertEvent, hour: number, naming: Naming): string {
  const since = isoTime(hour - LIST_MARGIN_S);
  const before = isoTime(hour + HOUR_S + LIST_MARGIN_S);
  return commandIn(`ls --status ${status} --since ${since} --before ${before}`, naming);
}

/** @example isoTime(1798131600) === "2026-12-24T17:00:00Z" */
function isoTime(epochS: number): string {
  return new Date(epochS * 1_000).toISOString().replace(".000", "");
}

interface Wording {
  readonly title: string;
  readonly text: string;
}

/**
 * Returns the title of a lost message in quotes; null if it has none, or if it may be private. The
 * reader of alerts may see the titles of their own messages, and those that `exec` has written.
 */
function quotedTitleOf(lost: AlertSubject, alertsTo: string): string | null {
  const mayBeShown = lost.deliver_to === alertsTo || isJobKey(lost.dedup_key ?? null);
  const title = mayBeShown ? titleOf(rawBody(lost.payload ?? "") ?? "") : null;
  if (title === null) return null;

  const characters = Array.from(title.slice(0, 2 * TITLE_LIMIT + 1));
  const ending = characters.length > TITLE_LIMIT ? "…" : "";
  return `"${characters.slice(0, TITLE_LIMIT).join("")}${ending}"`;
}
