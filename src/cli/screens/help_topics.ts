/** `outbox help transport` and `outbox help settings`: the help that belongs to no command. */
import { type Setting, SETTINGS } from "../../settings/reference.ts";
import { type Line, Page } from "./help_page.ts";
import type { Terminal } from "../terminal/io.ts";
import { GIVEN } from "./placeholders.ts";

type Style = Pick<Terminal, "columns" | "color">;

/** The topics, by the word after `outbox help`. */
export const TOPICS: ReadonlyMap<string, (terminal: Style) => string> = new Map([
  ["transport", transport],
  ["settings", settings],
]);

/** What the command gets on stdin, by the value of the setting `stdin`. */
const STDIN: readonly Line[] = [
  ["stdin: body", "Its body, a JSON object"],
  ["stdin: text", "The text in its body, else the body"],
  ["(left out)", "The whole message; nothing if {payload}, {body} or {text} is an argument"],
];

const ANSWERS: readonly Line[] = [
  ["exit 0", "It took the message"],
  ["any other exit", "It failed, and is started again later; its stderr is the reason"],
  ["permanent_exit_codes", "Trying again is pointless: the message is dead"],
  ["retry-after: 5m", "As the last line on stdout, and a failure: again after that time"],
];

/** Settings for common commands. */
export const TRANSPORTS: readonly (readonly [about: string, yaml: string])[] = [
  [
    "Post the body to a URL; only a 2xx response is a delivery",
    `dispatch:
  notify_template:
    - sh
    - -c
    - |
      code=$(curl -sSg --proto =http,https -o /dev/null -w '%{http_code}' \\
        -H 'Content-Type: application/json' --data-binary @- \\
        --url "$OUTBOX_DELIVER_TO") || exit 1
      case $code in 2??) ;; *) echo "HTTP $code" >&2; exit 1 ;; esac
  stdin: body`,
  ],
  [
    "Mail the text",
    `dispatch:
  notify_template: [mail, -s, "{kind}", --, "{deliver_to}"]
  stdin: text`,
  ],
  [
    "Show the text on the desktop",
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
      "outbox starts your command for each message: " +
        "dispatch.notify_template in the settings. `outbox test DEST` tries it.",
    ),
    page.paragraph(
      "An argument that is exactly a placeholder is replaced. " +
        "What comes on stdin is said beside notify_template.",
    ),
    page.section("Placeholders", placeholders),
    page.section("Environment", variables),
    page.section("On stdin", STDIN),
    page.section("What it answers", ANSWERS),
    page.examples(TRANSPORTS),
  ]);
}

function settings(terminal: Style): string {
  const page = new Page(terminal);
  const sections = Map.groupBy(
    SETTINGS.filter(({ path, section }) => !path.includes("*") && (!section || isNamed(path))),
    ({ path: [first = "", ...rest] }) => (rest.length === 0 ? "Databases" : `${first}:`),
  );
  return page.text([
    page.paragraph(
      "One YAML file. `outbox init` writes it, `outbox config path` says where it is, " +
        "`outbox config check` whether it is right.",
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
