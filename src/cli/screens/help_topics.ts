/** The help topics that belong to no command. */
import { nearest } from "../../core/text.ts";
import { type Setting, SETTINGS } from "../../settings/reference.ts";
import { MESSAGES } from "../../settings/skeleton.ts";
import { type HelpEntry, Page } from "./help_page.ts";
import { agents } from "./help_agents.ts";
import { schedules } from "./help_schedules.ts";
import { webhooks } from "./help_webhooks.ts";
import type { Terminal } from "../terminal/io.ts";
import { GIVEN } from "./placeholders.ts";

type Style = Pick<Terminal, "columns" | "color">;

/** The topics, by the word after `outbox help`. */
export const TOPICS: ReadonlyMap<string, (terminal: Style) => string> = new Map([
  ["transport", transport],
  ["webhooks", webhooks],
  ["schedules", schedules],
  ["agents", agents],
  ["settings", settings],
  ["time", time],
]);

/** Other words that lead to a topic. */
const NEAR_NAMES: Readonly<Record<string, string>> = {
  agents: "agent claude codex gemini",
  transport: "transports command delivery placeholders notify_template stdin",
  webhooks: "webhook hook hooks http https url slack discord sign signing route routes routing",
  schedules: "schedule scheduling cron crontab recurring every daily timer",
  settings: "setting configuration yaml options",
  time: "times duration durations date dates",
};

/** Returns the topic that a word leads to, also if it is misspelled; null if there is none. */
export function topicNear(word: string, commands: readonly string[]): string | null {
  const topics = new Map(
    Object.entries(NEAR_NAMES).flatMap(([topic, words]) =>
      [topic, ...words.split(" ")].map((name) => [name, topic] as const),
    ),
  );
  // A word that is nearer to a command gets the hint for that command.
  return (
    topics.get(word) ??
    topics.get(nearest(word, [...commands, ...TOPICS.keys(), "webhook"]) ?? "") ??
    null
  );
}

/** What the command gets on stdin, by the value of the setting `stdin`. */
const STDIN: readonly HelpEntry[] = [
  ["stdin: body", "The message body, as JSON"],
  ["stdin: text", "The body's text field, or the body if it has none"],
  ["(default)", "The full envelope, or nothing if an argument is {payload}, {body} or {text}"],
];

const ANSWERS: readonly HelpEntry[] = [
  ["exit 0", "The message is delivered"],
  ["any other exit", "The attempt failed and is retried; stderr is recorded as the error"],
  ["permanent_exit_codes", "These exit codes dead-letter the message immediately"],
  [
    "retry-after: 5m",
    "On failure, this last line of stdout sets the retry delay, for example after hitting a rate limit",
  ],
];

/** Settings for common routes. */
export const TRANSPORTS: readonly (readonly [about: string, yaml: string])[] = [
  [
    "Send the text by email",
    `dispatch:
  notify_template:
    [mail, -s, "{kind}", --, "{deliver_to}"]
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
  const placeholders = GIVEN.flatMap(({ placeholder, about }): readonly HelpEntry[] =>
    placeholder === null ? [] : [[`{${placeholder}}`, about]],
  );
  const variables = GIVEN.flatMap(({ variable, about }): readonly HelpEntry[] =>
    variable === null ? [] : [[variable, about]],
  );
  return page.text([
    page.paragraph(
      "outbox delivers each message by running the command in dispatch.notify_template, or by a request to the URL in dispatch.http (see `outbox help webhooks`). Try yours with `outbox test DEST`. Delivery is at least once, so make the command idempotent or wrap it in `outbox inbox run`.",
    ),
    page.paragraph(
      `The destination (--to) is a name that you choose. The command that \`outbox init\` writes ignores it, and appends the text of every message to ${MESSAGES}. Your own command can use it to choose a receiver. Rate limits, holds and circuit breakers apply to each destination separately.`,
    ),
    page.paragraph(
      "In a command, a placeholder must be a whole argument. dispatch.stdin selects the input.",
    ),
    page.section("Placeholders", placeholders),
    page.section("Environment", variables),
    page.section("Standard input", STDIN),
    page.section("Results", ANSWERS),
    page.examples(TRANSPORTS),
  ]);
}

export const DURATION_FORMATS: readonly HelpEntry[] = [
  ["250ms, 90s, 5m, 2h, 7d", "A number and a unit"],
  ["1h30m, 1.5h", "Combined units or fractions"],
  ["5 minutes, 2 weeks", "Units in words"],
  ["PT1H30M", "ISO 8601"],
];

export const TIME_FORMATS: readonly HelpEntry[] = [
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
  // Nested settings are listed under their top-level key. Of the top-level settings, all but
  // `schedules` name databases.
  const sections = Map.groupBy(
    SETTINGS.filter(
      ({ path, section }) => !path.includes("*") && (!section || hasUserChosenKeys(path)),
    ),
    ({ path: [first = "", ...rest] }) =>
      rest.length > 0 ? `${first}:` : first === "schedules" ? "Schedules" : "Databases",
  );
  return page.text([
    page.paragraph(
      "Settings are read from one YAML file. Create it with `outbox init`, locate it with `outbox config path` and validate it with `outbox config check`. For complete examples, see `outbox help transport`, `outbox help webhooks` and `outbox help schedules`.",
    ),
    ...[...sections].map(([heading, members]) => page.section(heading, members.map(settingLine))),
  ]);
}

/**
 * Whether the user chooses the keys of this mapping. Then the help lists the mapping as one
 * setting.
 */
function hasUserChosenKeys(path: readonly string[]): boolean {
  return SETTINGS.some((each) => Bun.deepEquals(each.path, [...path, "*"]));
}

/** Names a setting without its top-level section: `dispatch.timeout` is listed as `timeout`. */
function settingLine({ path, about, unset }: Setting): HelpEntry {
  const name = path.length === 1 ? path : path.slice(1);
  const isNothing = unset === null || unset === "[]" || unset === "{}";
  const byDefault = isNothing ? "" : ` Default: ${unset}.`;
  return [name.join("."), `${about}${byDefault}`];
}
