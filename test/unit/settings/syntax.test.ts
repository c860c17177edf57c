/** A typing error in the YAML is reported on its own line. */
import { expect } from "bun:test";
import { skeleton } from "../../../src/settings/skeleton.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { explained, problems } from "./scratch.ts";

const WRITTEN = `database: "queue.db"
defaults: { kind: note, to: me }

dispatch:
  # The phone.
  http:
    url: 'https://example.com/hook'
    headers:
      Title: "{title}"
      Priority: high
    success_statuses: [200, 202]

  # A weekend.
  retry_for: 3d
  routes:
    mail:
      notify_template:
        - sh
        - "-c"
        - 'cat > /dev/null'
      stdin: text
      backoff: { base: 15s, max: 5m }
    sms:
      notify_template: [
        send, "--to", me
      ]
      timeout: 10s
schedules:
  tea:
    cron: "0 16 * * *"
    text: |
      It's time: make tea.
    kind: mail
alerts:
  to: me
  on: [dead_letter]
`;

const TYPOS: Record<string, (line: string) => string> = {
  "one space more": (line) => ` ${line}`,
  "two spaces more": (line) => `  ${line}`,
  "one space less": (line) => line.replace(/^ /, ""),
  "two spaces less": (line) => line.replace(/^ {2}/, ""),
  "a tab": (line) => line.replace(/^(?: {2})?/, "\t"),
  "no colon": (line) => line.replace(":", ""),
  "no space after the colon": (line) => line.replace(": ", ":"),
  "an equals sign": (line) => line.replace(":", " ="),
  "an unclosed quote": (line) => line.replace(/["'](?=[^"']*$)/, ""),
  "a stray quote": (line) => line.replace(/: (?=\w)/, ': "'),
  "a stray apostrophe": (line) => line.replace(/: (?=\w)/, ": '"),
  "an unclosed bracket": (line) => line.replace(/(?<=[[{].*)[\]}]$/, ""),
  "a stray bracket": (line) => line.replace(/: (?=\w)/, ": ["),
};

/** Makes a typo in each line, and returns those that leave no YAML and are reported elsewhere. */
function misplaced(text: string, mistype: (line: string) => string): string[] {
  const lines = text.split("\n");
  return lines.flatMap((line, at) => {
    if (/^\s*(?:#|$)/.test(line) || mistype(line) === line) return [];
    const { wrong } = explained(lines.with(at, mistype(line)).join("\n"));
    const isSyntax = /invalid YAML|tab in/.test(wrong?.message ?? "");
    return isSyntax && wrong?.line !== at + 1 ? `line ${at + 1}: ${wrong?.message}` : [];
  });
}

test("a stray space after the comments of init is reported on its line", () => {
  const text = skeleton().replace("\n  retry_for:", "\n   retry_for:");
  const line = text.split("\n").indexOf("   retry_for: 3d") + 1;
  expect(problems(text)).toEqual([
    `F:${line}:4: invalid YAML: this line is indented by 3 instead of 2`,
  ]);
});

rareTest.each(Object.entries(TYPOS))("%s is reported on its line", (_, mistype) => {
  for (const text of [skeleton(), WRITTEN, WRITTEN.replace(/^ +/gm, "$&$&")]) {
    expect(problems(text)).toEqual([]);
    expect(misplaced(text, mistype)).toEqual([]);
  }
});

rareTest.each([
  ["run:\n  interval: '1s\n\n# It's later.\nlog: {}\n", /^F:2:13: .* ' that opens here has no/],
  ["alerts:\n  on: [\n    expired,\n\n  to: me\n", /^F:2:7: .* has no closing \]/],
  ['{\n  "run": {\n    "interval": "1s",\n  "log": {}\n}\n', /^F:2:10: .* has no closing \}/],
  ['{\n  "run": {},\n  "database": "a.db,\n  "log": {}\n}\n', /^F:3:15: .* has no closing "/],
  ["defaults:\n  kind note\n  to: me\n", /^F:2:3: .* needs a colon/],
  ["defaults:\n   kind: note\n  to: me\nlog: [\n", /^F:2:4: .* indented by 3 instead of 2/],
  ["defaults:\n  kind: note\n  # Who.\n   to: me\nlog: [\n", /^F:4:4: .* by 3 instead of 2/],
])("%j is reported as %p", (text, expected) => {
  expect(problems(text)).toEqual([expect.stringMatching(expected)]);
});
