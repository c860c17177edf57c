/** The help topics that belong to no command. */
import { type Setting, SETTINGS } from "../../settings/reference.ts";
import { type Line, Page } from "./help_page.ts";
import type { Terminal } from "../terminal/io.ts";
import { GIVEN } from "./placeholders.ts";

type Style = Pick<Terminal, "columns" | "color">;

/** The topics, by the word after `outbox help`. */
export const TOPICS: ReadonlyMap<string, (terminal: Style) => string> = new Map([
  ["transport", transport],
  ["settings", settings],
  ["time", time],
]);

/** What the command gets on stdin, by the value of the setting `stdin`. */
const STDIN: readonly Line[] = [
  ["stdin: body", "The message body, as JSON"],
  ["stdin: text", "The body's text field, or the body if it has none"],
  ["(default)", "The full envelope, or nothing if an argument is {payload}, {body} or {text}"],
];

const ANSWERS: readonly Line[] = [
  ["exit 0", "The message is delivered"],
  ["any other exit", "The attempt failed and is retried; stderr is recorded as the error"],
  ["permanent_exit_codes", "These exit codes dead-letter the message immediately"],
  [
    "retry-after: 5m",
    "On failure, this last line of stdout sets the retry delay, for example after hitting a rate limit",
  ],
];

const HTTP: readonly Line[] = [
  ["url", 'A URL, "${VAR}", { file: PATH } or "{deliver_to}"'],
  ["method", "POST (default), PUT or PATCH"],
  ["body", "body (default), text, payload, or a mapping to send as JSON"],
  ["form", "A mapping to send as a URL-encoded form, instead of body"],
  ["max_text", "Shorten values with {text} to this many characters (2000) or bytes (4KiB)"],
  ["headers", "Extra headers: text, variables, files or placeholders"],
  ["sign", "A Standard Webhooks key (whsec_...), or a list of keys"],
  ["to", "These settings by destination"],
  ["tls", "PEM files: ca, cert and key"],
  ["success_statuses", "Statuses besides 2xx that mean delivered, such as 302"],
  [
    "permanent_statuses",
    "Statuses that are not retried (default: 400, 410, 413, 415, 422). 429 pauses the destination",
  ],
  ["allow_private", "Let {deliver_to} be a private address"],
];

/** Settings for common routes. */
export const TRANSPORTS: readonly (readonly [about: string, yaml: string])[] = [
  [
    "POST the body to the URL in a file",
    `dispatch:
  http: { url: { file: webhook.url } }`,
  ],
  [
    "POST your own JSON, here to a Discord URL with /api/v10/ and ?wait=true",
    `dispatch:
  http:
    url: { file: discord.url }
    body: { content: "[{kind}] {text}", allowed_mentions: { parse: [] } }
    max_text: 2000`,
  ],
  [
    "Send the text by email",
    `dispatch:
  notify_template: [mail, -s, "{kind}", --, "{deliver_to}"]
  stdin: text`,
  ],
  [
    "Show a desktop notification",
    `dispatch:
  notify_template: [notify-send, --, "{text}"]`,
  ],
];

function transport(terminal: Style): string {
  const page = new Page(terminal);
  const placeholders = GIVEN.flatMap(({ placeholder, about }): readonly Line[] =>
    placeholder === null ? [] : [[`{${placeholder}}`, about]],
  );
  const variables = GIVEN.flatMap(({ variable, about }): readonly Line[] =>
    variable === null ? [] : [[variable, about]],
  );
  return page.text([
    page.paragraph(
      "outbox delivers each message by running the command in dispatch.notify_template, or by a request to the URL in dispatch.http. Try yours with `outbox test DEST`. Delivery is at least once, so make the command idempotent or wrap it in `outbox inbox run`.",
    ),
    page.paragraph(
      "In a command, a placeholder must be a whole argument. dispatch.stdin selects the input.",
    ),
    page.section("Placeholders", placeholders),
    page.section("Environment", variables),
    page.section("Standard input", STDIN),
    page.section("Results", ANSWERS),
    page.section("HTTP settings", HTTP),
    page.paragraph(
      'In HTTP values and in the path and query of a URL, placeholders can be mixed with text, as in "[{kind}] {text}", and {body.a.b} is a field of the body. A value in body or form can be { secret_file: PATH }.',
    ),
    page.examples(TRANSPORTS),
  ]);
}

export const DURATION_FORMATS: readonly Line[] = [
  ["250ms, 90s, 5m, 2h, 7d", "A number and a unit"],
  ["1h30m, 1.5h", "Combined units or fractions"],
  ["5 minutes, 2 weeks", "Units in words"],
  ["PT1H30M", "ISO 8601"],
];

export const TIME_FORMATS: readonly Line[] = [
  ["18:00, 6pm", "Time of day"],
  ["2026-12-24", "Midnight at the start of that date"],
  ["2026-12-24 18:00", "Date and time"],
  ["tomorrow 9am, Dec 24 6pm", "Date in words"],
  ["6pm (Europe/Berlin)", "With a time zone: a name, abbreviation or offset"],
  ["2026-12-24T18:00:00Z", "ISO 8601 or RFC 3339"],
  ["1798135200, @1798135200", "Unix time in seconds"],
  ["now, in 2h, 2h ago", "Relative to the current time"],
  ["resets 6pm", "The text of a rate limit notice"],
];

export const TIME_RULES =
  "Times are local unless they include a zone. A time of day means its next occurrence, unless it passed within the last hour. In --since and --before it means the most recent one, and a bare duration such as 2h means that long ago.";

function time(terminal: Style): string {
  const page = new Page(terminal);
  return page.text([
    page.paragraph("Flags accept these formats. Quote values that contain spaces."),
    page.section("DURATION", DURATION_FORMATS),
    page.section("TIME", TIME_FORMATS),
    page.paragraph(TIME_RULES),
  ]);
}

function settings(terminal: Style): string {
  const page = new Page(terminal);
  const sections = Map.groupBy(
    SETTINGS.filter(({ path, section }) => !path.includes("*") && (!section || isNamed(path))),
    ({ path: [first = "", ...rest] }) =>
      rest.length > 0 ? `${first}:` : first === "schedules" ? "Schedules" : "Databases",
  );
  return page.text([
    page.paragraph(
      "Settings are read from one YAML file. Create it with `outbox init`, locate it with `outbox config path` and validate it with `outbox config check`.",
    ),
    ...[...sections].map(([heading, members]) => page.section(heading, members.map(settingLine))),
  ]);
}

/**
 * Whether the user chooses the keys of this mapping. Then the help lists the mapping as one
 * setting.
 */
function isNamed(path: readonly string[]): boolean {
  return SETTINGS.some((each) => each.path.length === path.length + 1 && isBelow(each, path));
}

function isBelow({ path }: Setting, above: readonly string[]): boolean {
  return path.at(-1) === "*" && above.every((name, at) => path[at] === name);
}

/** @example settingLine(timeout)[0] === "timeout" */
function settingLine({ path, about, unset }: Setting): Line {
  const name = path.length === 1 ? path : path.slice(1);
  const isNothing = unset === null || unset === "[]" || unset === "{}";
  const byDefault = isNothing ? "" : ` Default: ${unset}.`;
  return [name.join("."), `${about}${byDefault}`];
}
