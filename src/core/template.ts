/**
 * Makes the arguments, stdin and environment of a command from a message
 * (docs/internals/decisions.md#commands). Each value of the row becomes a whole argument, a whole
 * variable or all of stdin. No value is inserted into another text.
 */
import { withoutFiles } from "./connection_url.ts";
import { cutEnd } from "./cut.ts";
import { compactJson } from "./json.ts";
import type { Dispatch } from "./dispatch.ts";
import { envelopeBytes, rawBody, textOf, titleOf } from "./envelope.ts";
import { type MessageOrigin, originRecord } from "./origin.ts";
import { OutboxError } from "./errors.ts";
import type { CheckedRequest } from "./request.ts";
import { occurrenceOf } from "./stored_text.ts";
import { bytesOf, isConnectionUrl, splitPassword, withoutColours } from "./text.ts";
import { validTraceparent } from "./traceparent.ts";

/** The command that the settings name for a kind. */
export interface CommandTemplate {
  /** The arguments, with placeholders such as `{deliver_to}`. */
  readonly template: readonly string[];
  /**
   * The part of the message that the command reads on stdin. Null: the envelope, or nothing if an
   * argument already holds the message.
   */
  readonly stdin: StdinContent | null;
}

export const STDIN_CONTENTS = ["body", "text"] as const;
export type StdinContent = (typeof STDIN_CONTENTS)[number];

/** The settings and paths that decide, besides the row, what the command gets. */
export interface MessageSettings extends CommandTemplate {
  /** The environment of the runner. */
  readonly runnerEnv: Readonly<Record<string, string | undefined>>;
  /** The `env` setting, with the route's variables already merged over those of `dispatch`. */
  readonly settingsEnv: Readonly<Record<string, string>>;
  /** The database that holds the row: an absolute path, or a URL without its password. */
  readonly database: string;
  /** Absolute path of the settings file; null when there is none. */
  readonly config: string | null;
}

/** The fields of a message that its command can get. */
export type CommandFields = MessageOrigin &
  Pick<
    Dispatch,
    | "id"
    | "kind"
    | "deliver_to"
    | "payload"
    | "attempt"
    | "max_attempts"
    | "ack_token"
    | "dedup_key"
    | "ordering_key"
    | "traceparent"
    | "created_at"
    | "schedule_run_id"
  >;

/** Arguments, environment and stdin of one command. */
export interface CommandInput {
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly stdin: Uint8Array;
}

/**
 * Makes the message for the command from a claimed row. `dispatch.attempt` is the number of the
 * attempt that begins.
 * @throws OutboxError `data` if the ID is malformed. A program that shares the database can turn
 *   its checks off, and commands name files after an ID: `../../x` would lead them elsewhere.
 */
export function messageOf(dispatch: CommandFields, settings: MessageSettings): CommandInput {
  if (!/^[0-9a-f]{32}$/.test(dispatch.id))
    throw new OutboxError("data", "the ID must be 32 hex digits");
  return {
    argv: expand(settings.template, (name) => {
      const value = placeholderValue(dispatch, name);
      return name === "text" ? withoutNul(value) : value;
    }),
    env: environmentOf(dispatch, settings),
    stdin: new TextEncoder().encode(stdinOf(dispatch, settings)),
  };
}

/** Replaces NUL, which a text such as a log may contain, but a command's argument cannot. */
function withoutNul(text: string): string {
  return text.replaceAll("\0", "\ufffd");
}

function stdinOf(dispatch: CommandFields, { template, stdin }: CommandTemplate): string {
  if (stdin !== null) return placeholderValue(dispatch, stdin);
  // The line break lets a command append one message after the other to a file.
  return carriersIn(template).length > 0 ? "" : `${lineOf(dispatch.payload)}\n`;
}

/**
 * Returns the envelope on one line, so that a body with line breaks cannot forge more messages. A
 * row from the SQL view may have line breaks.
 */
function lineOf(payload: string): string {
  return /[\r\n]/.test(payload) ? compactJson(payload) : payload;
}

/**
 * Returns the value for `{name}`. A field that the row lacks becomes an empty argument, so that the
 * other arguments keep their positions.
 */
export function placeholderValue(dispatch: CommandFields, name: Placeholder): string {
  switch (name) {
    case "payload":
      return lineOf(dispatch.payload);
    case "deliver_to":
    case "kind":
    case "id":
      return dispatch[name];
    case "attempt":
      return String(dispatch.attempt);
    case "created_at":
      // A row from SQL may have a time that no date can hold.
      return new Date(Math.round(dispatch.created_at * 1_000)).toJSON() ?? "";
    case "schedule":
      return occurrenceOf(dispatch)?.schedule ?? "";
    case "scheduled_at":
      return (
        new Date(Math.round((occurrenceOf(dispatch)?.scheduled_at ?? NaN) * 1_000)).toJSON() ?? ""
      );
    case "ack_token":
    case "dedup_key":
    case "correlation_id":
      return dispatch[name] ?? "";
    case "body":
      return rawBody(lineOf(dispatch.payload)) ?? "";
    case "text":
      return textOrTitle(rawBody(dispatch.payload) ?? "");
    case "title":
      return titleOf(rawBody(dispatch.payload) ?? "") ?? dispatch.kind;
    case "slack_summary":
      return escapedForSlack(summaryOf(rawBody(dispatch.payload) ?? "", dispatch.kind));
    default:
      return name satisfies never;
  }
}

/** A message with only a title would otherwise arrive as nothing on a route that sends the text. */
function textOrTitle(body: string): string {
  const text = textOf(body);
  return text.trim() === "" ? (titleOf(body) ?? text) : text;
}

/** About as much as a phone's notification shows. */
const SUMMARY_LIMIT = { size: 200, unit: "characters" } as const;

/** Returns the title and the start of the text, on one line. Without either, the kind is the title. */
function summaryOf(body: string, kind: string): string {
  const whole = textOf(body);
  const text = withoutColours(whole)
    .replace(/[\s\p{Cc}]+/gu, " ")
    .trim();
  const hasOwnText = whole !== body && text !== "";
  const title = titleOf(body) ?? (hasOwnText ? null : kind);

  // The report of a job begins with its title.
  const needsTitle = title !== null && !`${text} `.startsWith(`${title} `);
  if (!needsTitle) return cutEnd(text, SUMMARY_LIMIT);
  return cutEnd(text === "" ? title : `${title}: ${text}`, SUMMARY_LIMIT);
}

/** Slack reads `<!channel>` as a mention, and decodes no other entities than these three. */
function escapedForSlack(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;");
}

/**
 * Returns the whole environment of the command. Settings override the runner's variables, and the
 * row overrides both. A variable is removed if the row lacks its field. Otherwise the command would
 * see the field of the message that started its runner.
 */
export function environmentOf(
  dispatch: CommandFields,
  settings: Omit<MessageSettings, keyof CommandTemplate>,
): Record<string, string> {
  const ours: Record<string, string | null> = {
    OUTBOX_ID: dispatch.id,
    OUTBOX_KIND: dispatch.kind,
    OUTBOX_DELIVER_TO: dispatch.deliver_to,
    OUTBOX_ATTEMPT: String(dispatch.attempt),
    OUTBOX_MAX_ATTEMPTS: String(dispatch.max_attempts),
    OUTBOX_CREATED_AT: placeholderValue(dispatch, "created_at"),
    OUTBOX_SCHEDULE: placeholderValue(dispatch, "schedule") || null,
    OUTBOX_SCHEDULED_AT: placeholderValue(dispatch, "scheduled_at") || null,
    OUTBOX_ACK_TOKEN: dispatch.ack_token,
    OUTBOX_DEDUP_KEY: dispatch.dedup_key,
    OUTBOX_ORDERING_KEY: dispatch.ordering_key,
    OUTBOX_TENANT_ID: dispatch.tenant_id,
    OUTBOX_USER_ID: dispatch.user_id,
    OUTBOX_USER_ROLES: dispatch.user_roles,
    OUTBOX_ORIGIN: originRecord(dispatch),
    OUTBOX_CORRELATION_ID: dispatch.correlation_id,
    OUTBOX_DB: settings.database,
    OUTBOX_CONFIG: settings.config,
  };

  // The trace variables are not removed: a message without a traceparent joins the runner's trace.
  const traceparent = validTraceparent(dispatch.traceparent);
  if (traceparent !== undefined) {
    ours["TRACEPARENT"] = traceparent;
    if (traceparent !== settings.runnerEnv["TRACEPARENT"])
      ours["TRACESTATE"] = settings.settingsEnv["TRACESTATE"] ?? null;
  }

  const env: Record<string, string> = {};
  for (const [name, value] of Object.entries({
    ...inheritedEnv(settings.runnerEnv, settings.database),
    ...settings.settingsEnv,
    ...ours,
  }))
    if (typeof value === "string") env[name] = value;
  return env;
}

type Variables = MessageSettings["runnerEnv"];

/**
 * Returns the variables that a command inherits. The password is removed from `OUTBOX_DB`. If it is
 * the password of the command's database, it is passed as `PGPASSWORD` instead.
 */
export function inheritedEnv(env: Variables, database: string): Variables {
  const variable = env["OUTBOX_DB"] ?? "";
  if (!isConnectionUrl(variable)) return env;
  const password = inheritedPassword(env, database);
  const OUTBOX_DB = splitPassword(variable).address;
  return { ...env, OUTBOX_DB, ...(password === null ? {} : { PGPASSWORD: password }) };
}

/** Returns the password in `OUTBOX_DB`, if that names this database. */
export function inheritedPassword(env: Variables, database: string): string | null {
  if (!isConnectionUrl(database)) return null;
  const { address, password } = splitPassword(env["OUTBOX_DB"] ?? "");
  return withoutFiles(address) === withoutFiles(database) ? password : null;
}

/** All placeholders, in the order of the documentation. */
export const PLACEHOLDERS = [
  "payload",
  "deliver_to",
  "kind",
  "id",
  "attempt",
  "ack_token",
  "body",
  "text",
  "title",
  "slack_summary",
  "dedup_key",
  "correlation_id",
  "created_at",
  "schedule",
  "scheduled_at",
] as const;
export type Placeholder = (typeof PLACEHOLDERS)[number];

/**
 * The placeholders that hold the message. A command that uses none of them gets the message on
 * stdin.
 */
export const CARRIES_MESSAGE = [
  "payload",
  "body",
  "text",
] as const satisfies readonly Placeholder[];

/** Returns the placeholder if the whole element is one, else null. */
export function placeholderOf(element: string): Placeholder | null {
  const name = /^\{([a-z_]+)\}$/.exec(element)?.[1];
  return PLACEHOLDERS.find((known) => known === name) ?? null;
}

/** A wrong placeholder in the settings. It stops its own route, and leaves the file usable. */
export interface PlaceholderMistake {
  readonly path: readonly (string | number)[];
  /** A whole sentence, which starts with the setting's name and quotes only the placeholder. */
  readonly message: string;
}

/** Returns for each element the placeholder that it is, or null. */
export function placeholdersIn(template: readonly string[]): readonly (Placeholder | null)[] {
  return template.map((element, index) => (index === 0 ? null : placeholderOf(element)));
}

/** Returns the template's placeholders that pass the message itself as an argument. */
function carriersIn(template: readonly string[]): (typeof CARRIES_MESSAGE)[number][] {
  const names = placeholdersIn(template);
  return CARRIES_MESSAGE.filter((name) => names.includes(name));
}

/**
 * Replaces the placeholders. A placeholder counts only as a whole element, and never as element 0.
 * Placeholders within the inserted values are not replaced.
 */
export function expand(
  template: readonly string[],
  value: (name: Placeholder) => string,
): string[] {
  return template.map((element, index) => {
    const name = index === 0 ? null : placeholderOf(element);
    return name === null ? element : value(name);
  });
}

/**
 * Longest argument or `NAME=value`, in bytes. Linux allows 128 KiB with the final NUL. Other
 * systems may allow more, but one limit is easier to explain.
 */
export const ELEMENT_LIMIT = 131_071;

/** Returns the placeholder whose value would be too long for an argument, or null. */
export function overlongElement(
  template: readonly string[],
  request: CheckedRequest,
): "payload" | "body" | "text" | null {
  // The rest of an envelope is far shorter than the limit, so a short body needs no exact count.
  if (request.body.length < ELEMENT_LIMIT / 16) return null;
  const sizes = {
    payload: () => envelopeBytes(request),
    body: () => bytesOf(request.body),
    text: () => bytesOf(withoutNul(textOf(request.body))),
  } as const;
  return carriersIn(template).find((name) => sizes[name]() > ELEMENT_LIMIT) ?? null;
}
